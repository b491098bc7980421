// SPDX-License-Identifier: Apache-2.0

package hosts_test

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	. "github.com/onsi/gomega"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	machineconfigv1alpha1 "github.com/maesh-dev/ichor/api/machineconfig/v1alpha1"
	"github.com/maesh-dev/ichor/test/framework/builder"
	"github.com/maesh-dev/ichor/test/framework/installation"
	"github.com/maesh-dev/ichor/test/sim/talossim"
)

// The patches of a sequence. The first applies live, the second needs a reboot, and the third stops the kubelet.
const livePatch, rebootPatch, harmfulPatch = "live", "reboot", "harmful"

func (s *sequence) edit() {
	number := fmt.Sprint(300_000 + s.IntN(100_000))

	pick(s,
		func() { s.setPatch(livePatch, number, `{sysctls: {vm.max_map_count: "%s"}}`) },
		func() { s.setPatch(rebootPatch, number, `{env: {SITE: "%s"}}`) },
		func() { s.setPatch(harmfulPatch, "fastest", `{kubelet: {extraConfig: {cpuManagerPolicy: %s}}}`) },
		func() { s.deletePatch(pick(s, livePatch, rebootPatch, harmfulPatch)) },
		func() { s.ichor("reboot", s.anyHost()) },
		s.upgradeTalos,
		s.replaceMachine,
		s.resizeWorkers,
		s.pause,
	)()
}

func (s *sequence) anyHost() string { return pick(s, slices.Sorted(maps.Keys(s.nodes))...) }

// setPatch creates or changes a patch. format is the content of its field machine.
func (s *sequence) setPatch(name, value, format string) {
	s.log("set the patch %s to %s", name, value)

	documents := make([]machineconfigv1alpha1.Document, 1)
	s.Expect(yaml.UnmarshalStrict(fmt.Appendf(nil, "{kind: Config, config: {machine: "+format+"}}", value), &documents[0])).To(Succeed())

	if patch := (&bootstrapv1.TalosConfigPatch{}); s.patches[name] != "" {
		s.Patch(patch, name, func() { patch.Spec.Documents = documents })
	} else {
		s.Create(builder.Patch(cluster, name, documents...).With(func(patch *bootstrapv1.TalosConfigPatch) {
			metav1.SetMetaDataAnnotation(&patch.ObjectMeta, bootstrapv1.AllowAnnotation, "component-config")
		}))
	}

	s.patches[name] = value
}

func (s *sequence) deletePatch(name string) {
	if s.patches[name] == "" {
		return
	}

	s.log("delete the patch %s", name)
	s.Delete(&bootstrapv1.TalosConfigPatch{}, name)
	delete(s.patches, name)
}

func (s *sequence) upgradeTalos() {
	s.talos = "v1.13.10"
	s.log("upgrade Talos to %s", s.talos)

	config := &bootstrapv1.TalosClusterConfig{}
	s.Patch(config, cluster, func() { config.Spec.Talos.Version = s.talos })
}

// replaceMachine deletes a Machine, unless it is the only one of the control plane.
func (s *sequence) replaceMachine() {
	host := s.anyHost()
	machine := s.MachineOn(host)
	isControlPlane := strings.Contains(host, "-cp-")

	if machine == "" || (isControlPlane && s.controlPlanes == 1) {
		return
	}

	// No replacement is created while a Machine is being deleted, so the user who deletes a second one causes a second vacancy.
	if isControlPlane && s.hasVacancyBesides(machine) {
		s.Watch.Allow(2)
	}

	s.log("delete Machine %s on %s", machine, host)
	s.removals++
	s.Expect(client.IgnoreNotFound(s.Client.Delete(s.Ctx, &clusterv1.Machine{ObjectMeta: metav1.ObjectMeta{Namespace: s.Namespace, Name: machine}}))).To(Succeed())
}

// hasVacancyBesides reports whether another control-plane Machine is being deleted, or has no replacement with a Node yet.
func (s *sequence) hasVacancyBesides(name string) bool {
	others := slices.DeleteFunc(s.ControlPlaneMachines(), func(machine clusterv1.Machine) bool {
		return machine.Name == name || !machine.DeletionTimestamp.IsZero() || !machine.Status.NodeRef.IsDefined()
	})

	return len(others) < s.controlPlanes-1
}

// resizeWorkers scales the workers from three to two, or back.
func (s *sequence) resizeWorkers() {
	if s.workers == 3 {
		s.workers = 2
		s.removals = s.removals + 1
	} else {
		s.workers = 3
	}

	s.log("scale the workers to %d", s.workers)
	s.scaleWorkers(int32(s.workers)) //nolint:gosec // It is small.
}

func (s *sequence) pause() {
	s.log("pause the Cluster")

	object := &clusterv1.Cluster{}
	s.Patch(object, cluster, func() { object.Spec.Paused = new(true) })
	s.wait(pick(s, 2, 10, 20))
	s.Patch(object, cluster, func() { object.Spec.Paused = nil })
}

const powerCut = "power cut"

var nodeFaults = map[string]talossim.Faults{
	"unreachable": {Unreachable: true}, "silent": {BlackHole: true}, "not ready": {NodeNotReady: true},
	"pulls fail": {PullFails: "no route to host"}, "installs fail": {InstallExitCode: 1},
}

// breakNode gives a node a fault for a while. Half of the time, the user makes an edit meanwhile.
func (s *sequence) breakNode() {
	host := s.anyHost()
	seconds := pick(s, 2, 8, 30)
	edits := s.IntN(2) == 0
	name := pick(s, powerCut, powerCut, "unreachable", "silent", "not ready", "pulls fail", "installs fail")

	// Prefer a node that is already disrupted. Losing another one could cost the quorum or a volume, whatever Ichor does.
	busy := s.disruptedHosts()
	if len(busy) > 0 {
		host = busy[0]
	}

	node := s.nodes[host]
	degraded := s.longhorn != nil && s.volumeCopies() < 2
	cutsPower := name == powerCut

	if cutsPower && (len(busy) > 1 || degraded) {
		return
	}

	// The node with the fault may be down beside the one that Ichor disrupts.
	s.Watch.Allow(2)

	if cutsPower {
		s.log("cut the power of %s for %d s", host, seconds)
		node.PowerOff()
	} else {
		s.log("break %s for %d s: %s", host, seconds, name)
		node.SetFaults(nodeFaults[name])
	}

	began := time.Now()

	if edits {
		s.edit()
	}

	s.wait(seconds)
	s.longFaults[host] = s.longFaults[host] || time.Since(began) >= installation.HostTiming.ReleaseTimeout
	s.log("repair %s", host)
	node.SetFaults(talossim.Faults{})

	if cutsPower {
		s.Expect(node.PowerOn(s.Ctx)).To(Succeed())
	}
}

// disruptedHosts returns the claimed hosts that hold the disruption lease or are not ready.
func (s *sequence) disruptedHosts() (names []string) {
	leases := s.Leases(s)

	for _, host := range s.Hosts() {
		_, leased := leases[host.Status.Claim.MachineName]

		if leased || (host.Status.Phase != available && s.nodes[host.Name].State() != talossim.NodeReady) {
			names = append(names, host.Name)
		}
	}

	return names
}
