// SPDX-License-Identifier: Apache-2.0

package controlplane_test

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	. "github.com/onsi/gomega"
	"github.com/onsi/gomega/types"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util/conditions"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	play "github.com/maesh-dev/ichor/test/framework/scenario"
	"github.com/maesh-dev/ichor/test/sim/talossim"
)

var update = flag.Bool("update", false, "regenerate the golden files")

// machineCondition returns the text of a Machine's condition.
func (s *scenario) machineCondition(name, condition string) string {
	machine := &clusterv1.Machine{}
	if err := s.Client.Get(s.Ctx, s.Key(name), machine); err != nil {
		return err.Error()
	}

	return conditionText(machine, condition)
}

func conditionText(object conditions.Getter, condition string) string {
	c := conditions.Get(object, condition)
	if c == nil {
		return "is not there"
	}

	return strings.TrimSuffix(fmt.Sprintf("%s %s: %s", c.Status, c.Reason, c.Message), ": ")
}

// awaitReport waits until the conditions and the plan report a stuck control plane with the expected text.
func (s *scenario) awaitReport(of situation) {
	s.t.Helper()

	about := odd
	if of.alone {
		about = s.first()
	}

	s.Eventually(func() string { return s.machineCondition(about, of.condition) }).Should(And(HavePrefix(string(of.status)), containing(of.message)))
	s.Eventually(func() string { return s.ControlPlane().Status.Plan.Message }).Should(containing(of.plan))
}

func containing(words []string) types.GomegaMatcher {
	all := make([]types.GomegaMatcher, 0, len(words))
	for _, word := range words {
		all = append(all, ContainSubstring(word))
	}

	return And(all...)
}

// golden compares all condition and plan messages with a golden file, using stable machine names.
func (s *scenario) golden(path string, plan bool) {
	s.t.Helper()

	current := func() string { return s.allMessages(plan) }

	if *update {
		var last string

		s.Eventually(func() bool { // messages keep changing while machines start
			before := last
			last = current()

			return before == last
		}).WithPolling(5 * time.Second).Should(BeTrue())
		s.Expect(os.MkdirAll(filepath.Dir(path), 0o755)).To(Succeed())
		s.Expect(os.WriteFile(path, []byte(last), 0o600)).To(Succeed())

		return
	}

	want, err := os.ReadFile(path)
	s.Expect(err).NotTo(HaveOccurred())
	s.Eventually(current).Should(Equal(string(want)), "%s differs (go test -update regenerates it)", path)
}

// allMessages returns the conditions of the Machines and the control plane, and optionally the plan.
func (s *scenario) allMessages(plan bool) string {
	var out strings.Builder

	list, anonymous := s.ControlPlaneMachines(), s.anonymizer()
	slices.SortFunc(list, func(a, b clusterv1.Machine) int {
		return strings.Compare(anonymous.Replace(a.Name), anonymous.Replace(b.Name))
	})

	for i := range list {
		fmt.Fprintf(&out, "Machine %s\n", list[i].Name)

		for _, condition := range []string{
			controlplanev1.MachineAPIServerPodHealthyCondition, controlplanev1.MachineControllerManagerPodHealthyCondition,
			controlplanev1.MachineSchedulerPodHealthyCondition, controlplanev1.MachineEtcdMemberHealthyCondition, controlplanev1.MachineTalosHealthyCondition,
		} {
			fmt.Fprintf(&out, "  %s %s\n", condition, conditionText(&list[i], condition))
		}
	}

	tcp := s.ControlPlane()
	fmt.Fprintf(&out, "TalosControlPlane\n")

	for _, condition := range []string{
		controlplanev1.AvailableCondition, controlplanev1.EtcdClusterHealthyCondition, controlplanev1.ControlPlaneComponentsHealthyCondition,
	} {
		fmt.Fprintf(&out, "  %s %s\n", condition, conditionText(tcp, condition))
	}

	if plan {
		fmt.Fprintf(&out, "  plan %s %s: %s\n", tcp.Status.Plan.Action, tcp.Status.Plan.Reason, tcp.Status.Plan.Message)
	}

	return anonymous.Replace(out.String())
}

// anonymizer replaces names, addresses and member IDs with stable ones.
func (s *scenario) anonymizer() *strings.Replacer {
	cluster := play.Get(s, "c", &clusterv1.Cluster{})

	first, pairs := s.first(), []string{cluster.Spec.ControlPlaneEndpoint.String(), "ENDPOINT"}

	for _, machine := range s.Stage.Machines(s.Key("c")) {
		name := machine.Node.Name()
		if name == first {
			pairs = append(pairs, name, "first")
			name = "first"
		}

		if id := memberOf(machine.Node); id != "" {
			pairs = append(pairs, id, "MEMBER-"+name)
		}

		pairs = append(pairs, machine.Node.Address()+":50000", "ADDRESS-"+name, machine.Node.Address(), "ADDRESS-"+name)
	}

	return strings.NewReplacer(pairs...)
}

func memberOf(node *talossim.Node) string {
	if id := node.EtcdMemberID(); id != 0 {
		return strconv.FormatUint(id, 16)
	}

	return ""
}
