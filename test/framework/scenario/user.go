// SPDX-License-Identifier: Apache-2.0

package scenario

import (
	"fmt"
	"slices"
	"strings"

	. "github.com/onsi/gomega"
	talosclient "github.com/siderolabs/talos/pkg/machinery/client"
	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/cli-runtime/pkg/genericiooptions"
	"k8s.io/client-go/rest"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util/conditions"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/cli"
	"github.com/maesh-dev/ichor/test/framework/consenttest"
	"github.com/maesh-dev/ichor/test/framework/installation"
	"github.com/maesh-dev/ichor/test/framework/invariants"
	"github.com/maesh-dev/ichor/test/framework/stage"
	"github.com/maesh-dev/ichor/test/tools"
)

// This file has what a user does with kubectl, talosctl, clusterctl and clusterctl-ichor.

// Holder is a Scenario, or a type that embeds one.
type Holder interface{ scenario() *Scenario }

func (s *Scenario) scenario() *Scenario { return s }

// Get reads an object that must exist.
func Get[T client.Object](holder Holder, name string, object T) T {
	s := holder.scenario()
	s.t.Helper()
	s.Expect(s.Client.Get(s.Ctx, s.Key(name), object)).To(Succeed())

	return object
}

// List fills a list with the objects in the scenario's namespace.
func List[T client.ObjectList](holder Holder, list T) T {
	s := holder.scenario()
	s.t.Helper()
	s.Expect(s.Client.List(s.Ctx, list, client.InNamespace(s.Namespace))).To(Succeed())

	return list
}

// Annotate sets an annotation on an object.
func (s *Scenario) Annotate(object client.Object, name, key, value string) {
	s.t.Helper()
	s.Patch(object, name, func() {
		meta := metav1.ObjectMeta{Annotations: object.GetAnnotations()}
		metav1.SetMetaDataAnnotation(&meta, key, value)
		object.SetAnnotations(meta.Annotations)
	})
}

// Request sets a field in the spec of a Machine's TalosNode once that exists. An empty value removes the field.
func (s *Scenario) Request(machine, field, value string) {
	s.t.Helper()

	node := &controlplanev1.TalosNode{ObjectMeta: metav1.ObjectMeta{Namespace: s.Namespace, Name: machine}}
	patch := strings.Replace(fmt.Sprintf(`{"spec":{%q:%q}}`, field, value), `""`, "null", 1)

	s.Eventually(func() error { return s.Client.Patch(s.Ctx, node, client.RawPatch(types.MergePatchType, []byte(patch))) }).Should(Succeed())
}

// StartDeletion deletes an object without waiting.
func (s *Scenario) StartDeletion(object client.Object, name string) {
	s.t.Helper()
	object.SetNamespace(s.Namespace)
	object.SetName(name)
	s.Expect(s.Client.Delete(s.Ctx, object)).To(Succeed())
}

// Workload returns a client of the workload cluster.
func (s *Scenario) Workload() client.Client {
	s.t.Helper()

	kubernetes, err := client.New(s.WorkloadConfig(), client.Options{})
	s.Expect(err).NotTo(HaveOccurred())

	return kubernetes
}

// WorkloadConfig returns the admin REST config of the workload cluster.
func (s *Scenario) WorkloadConfig() *rest.Config {
	s.t.Helper()

	config, err := stage.KubernetesConfig(s.Ctx, s.Client, s.Key(Cluster))
	s.Expect(err).NotTo(HaveOccurred())

	config.UserAgent = invariants.UserAgent

	return config
}

// Talosctl calls a node as an administrator. The call must succeed.
func (s *Scenario) Talosctl(address string, call func(*talosclient.Client) error) {
	s.t.Helper()

	c, err := stage.Talos(s.Ctx, s.Client, s.Key(Cluster), address)
	s.Expect(err).NotTo(HaveOccurred())
	s.Expect(call(c)).To(Succeed())
	s.Expect(c.Close()).To(Succeed())
}

// Ichor runs a command of clusterctl-ichor against the scenario's namespace, and returns its messages and output, and
// its exit code.
func (s *Scenario) Ichor(args ...string) (string, int) {
	return s.IchorWith(s.KubeconfigPath(), args...)
}

// KubeconfigOf returns the kubeconfig of a user who has only one of the shipped roles, in the scenario's namespace.
func (s *Scenario) KubeconfigOf(role string) string {
	s.t.Helper()

	user := s.Namespace + "-" + role

	s.Expect(s.Client.Create(s.Ctx, &rbacv1.RoleBinding{
		ObjectMeta: metav1.ObjectMeta{Namespace: s.Namespace, Name: role},
		RoleRef:    rbacv1.RoleRef{Kind: "ClusterRole", Name: "ichor-controlplane-" + role},
		Subjects:   []rbacv1.Subject{{Kind: rbacv1.UserKind, Name: user}},
	})).To(Succeed())

	kubeconfig, err := s.UserKubeconfig(user)
	s.Expect(err).NotTo(HaveOccurred())

	return kubeconfig
}

// IchorWith is Ichor with the permissions of another kubeconfig.
func (s *Scenario) IchorWith(kubeconfig string, args ...string) (string, int) {
	streams, _, out, _ := genericiooptions.NewTestIOStreams()
	streams.ErrOut = out
	exit := cli.Main(slices.Concat([]string{"clusterctl-ichor"}, args, []string{"--kubeconfig", kubeconfig, "-n", s.Namespace}), "test", streams)

	return out.String(), exit
}

// Accept runs the accept command that a message offers.
func (s *Scenario) Accept(message string) {
	s.t.Helper()

	output, exit := s.Ichor("accept", consenttest.ID(message), "--cluster", Cluster, "--yes")
	s.Expect(exit).To(BeZero(), "%s\n%s", message, output)
}

// AcceptOn waits until a condition of a Machine offers a consent, and gives it.
func (s *Scenario) AcceptOn(name, condition string) {
	s.t.Helper()

	machine := &clusterv1.Machine{}
	s.AwaitCondition(machine, name, condition, metav1.ConditionFalse, "ichor accept ")
	s.Expect(s.Client.Get(s.Ctx, client.ObjectKey{Namespace: s.Namespace, Name: name}, machine)).To(Succeed())
	s.Accept(conditions.GetMessage(machine, condition))
}

// Move moves the namespace with clusterctl.
func (s *Scenario) Move(to *stage.Stage) {
	s.t.Helper()
	s.Expect(<-s.StartMove(to)).To(Succeed())
}

// StartMove starts clusterctl move, and returns a channel with its result.
func (s *Scenario) StartMove(to *stage.Stage) <-chan error {
	s.t.Helper()

	for _, each := range []*stage.Stage{s.Stage, to} {
		s.Expect(installation.LabelCRDs(s.Ctx, each.ManagementCluster.Client())).To(Succeed())
	}

	command, err := tools.ClusterctlCommand(s.Ctx, s.t.TempDir(), "move", "--namespace", s.Namespace,
		"--kubeconfig", s.KubeconfigPath(), "--to-kubeconfig", to.KubeconfigPath())
	s.Expect(err).NotTo(HaveOccurred())

	ended := make(chan error, 1)

	go func() {
		output, err := command.CombinedOutput()
		if err != nil {
			err = fmt.Errorf("clusterctl move: %w\n%s", err, output)
		}

		ended <- err
	}()

	return ended
}
