// SPDX-License-Identifier: Apache-2.0

package controlplane_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	admissionv1 "k8s.io/api/admissionregistration/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util/secret"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/test/framework/builder"
	play "github.com/maesh-dev/ichor/test/framework/scenario"
	"github.com/maesh-dev/ichor/test/framework/tier"
	infrav1 "github.com/maesh-dev/ichor/test/sim/infrastructure/api/v1alpha1"
)

// refuse is the label of the namespaces in which the test's admission policy rejects new Machines.
const refuse = "test.ichor.maesh.dev/no-machines"

// The manager runs with exactly its installed permissions and exercises each: cleanup after a rejected Machine,
// bootstrap, the kubeconfig, user-supplied CAs, adoption, in-place propagation and deletion. Requests from other
// scenarios also count as uses of a permission, but this test passes without them.
func TestRBACPermissionsAreNeitherMissingNorUnused(t *testing.T) {
	tier.OnlyReal(t)

	s := parallel(t)
	s.refuseMachines(true)
	// Set the config contract, so that the webhook uses its permission to read TalosConfigPatches when the control plane is created.
	tcp := replaced(infrav1.SimMachineSpec{}, 1).With(func(tcp *controlplanev1.TalosControlPlane) { tcp.Spec.TalosConfigSpec.ConfigContract = "v1.14" })
	s.Create(builder.Cluster(play.Cluster).On(builder.Sim{Fidelity: infrav1.FidelityLight}).ControlPlane(tcp))

	// The manager keeps retrying to create the Machine.
	s.Eventually(func(g Gomega) {
		g.Expect(s.ControlPlane().Status.Plan.Message).To(ContainSubstring("no Machine here"))
	}).Should(Succeed())
	s.Expect(s.ControlPlaneMachines()).To(BeEmpty())

	for _, list := range []client.ObjectList{&bootstrapv1.TalosConfigList{}, &infrav1.SimMachineList{}} {
		s.Eventually(func(g Gomega) {
			g.Expect(s.Client.List(s.Ctx, list, client.InNamespace(s.Namespace))).To(Succeed())
			g.Expect(list).To(HaveField("Items", Or(BeEmpty(), HaveLen(1))), "the rejected Machine's dependents are deleted, except those of the current attempt")
		}).Should(Succeed())
	}

	s.refuseMachines(false)
	s.bootstrappedOnce()
	s.renewKubeconfig()
	s.acceptOwnAuthority()

	s.change(func(tcp *controlplanev1.TalosControlPlane) {
		tcp.Spec.MachineTemplate.ObjectMeta.Labels = map[string]string{"tier": "gold"}
	})
	s.Eventually(func(g Gomega) { g.Expect(s.ControlPlaneMachines()[0].Labels).To(HaveKey("tier")) }).Should(Succeed())

	s.protectStorage()
	s.orphan()
	s.DeleteCluster()

	// Only a cluster with a Kubernetes API records its holder.
	served := newScenario(t)
	served.Create(clusterOf(infrav1.FidelityInMemory, 1))
	served.Settled(1)
	served.fillHistory()
	served.loseCluster()
	served.awaitPause()
	served.takeOver()

	served.Create(builder.Patch(play.Cluster, "sysctls", builder.Sysctl("vm.max_map_count", "262144")))
	served.AwaitCondition(&bootstrapv1.TalosConfigPatch{}, "sysctls", controlplanev1.RolledOutCondition, metav1.ConditionTrue)

	served.restoreRebootRequest()

	newScenario(t).scaleDuringAnUpgrade()

	unfit, err := s.MissingAndUnusedPermissions()
	s.Expect(err).NotTo(HaveOccurred())
	s.Expect(unfit).To(BeEmpty())
}

// fillHistory creates more pages than a Cluster keeps, so that the next entry makes the manager delete some.
func (s *scenario) fillHistory() {
	for page := range 30 {
		named := metav1.ObjectMeta{Namespace: s.Namespace, Name: fmt.Sprintf("%s-%06d", play.Cluster, page+1), Labels: map[string]string{clusterv1.ClusterNameLabel: play.Cluster}}
		entry := controlplanev1.HistoryEntry{ID: named.Name, Kind: "Reboot", StartTime: metav1.NewTime(time.Now().Add(-time.Hour))}

		s.Expect(s.Client.Create(s.Ctx, &controlplanev1.TalosHistory{
			ObjectMeta: named, Spec: controlplanev1.TalosHistorySpec{Entries: []controlplanev1.HistoryEntry{entry}},
		})).To(Succeed())
	}
}

// restoreRebootRequest gives a Machine a pending reboot that its TalosNode lacks, which the manager then fills in.
func (s *scenario) restoreRebootRequest() {
	name := s.ControlPlaneMachines()[0].Name
	machine := &clusterv1.Machine{}
	s.Patch(machine, name, func() {
		metav1.SetMetaDataAnnotation(&machine.ObjectMeta, controlplanev1.RequestsAnnotation, `{"rebootGoal":"restored"}`)
	})

	s.Eventually(func() string { return play.Get(s, name, &controlplanev1.TalosNode{}).Spec.Reboot }).ShouldNot(BeEmpty())
}

// scaleDuringAnUpgrade uses the permissions for a Cluster with a class: to report on it, and to unblock its workers
// while an upgrade waits.
func (s *scenario) scaleDuringAnUpgrade() {
	s.t.Helper()

	s.class("InMemory", nil)
	s.Create(ofClass(ladder[0], "v1.14.0"))
	s.AwaitCondition(&clusterv1.Cluster{}, play.Cluster, controlplanev1.RolledOutCondition, metav1.ConditionTrue)

	s.change(func(tcp *controlplanev1.TalosControlPlane) {
		tcp.Spec.NodeOperations.Windows = []controlplanev1.MaintenanceWindow{{Name: "leap-day", Cron: "0 4 29 2 *", DurationMinutes: 1}}
	})

	s.Expect(s.topology(func(topology *clusterv1.Topology) {
		topology.Version = ladder[1]
		topology.Workers.MachineDeployments[0].Replicas = new(int32(2))
	})).To(Succeed())
	s.Plans(controlplanev1.OutsideWindowReason)
	s.Machines(3)
}

// protectStorage creates a TalosStorage and deletes a worker that it selects. That makes the storage controllers use
// their RBAC permissions for status, deletion hooks, the MachineDrainRule and the disruption lease.
func (s *scenario) protectStorage() {
	s.t.Helper()

	storage := &bootstrapv1.TalosStorage{ObjectMeta: metav1.ObjectMeta{Name: "longhorn"}}
	storage.Spec.ClusterName = play.Cluster
	storage.Spec.Preset = bootstrapv1.StoragePresetLonghornV1
	storage.Spec.MachineSelector = &metav1.LabelSelector{MatchLabels: map[string]string{"pool": "storage"}}

	s.Create(builder.These{storage}, builder.Machine(play.Cluster, "worker").Label("pool", "storage"))
	s.AwaitCondition(storage, storage.Name, bootstrapv1.TalosStorageReadyCondition, metav1.ConditionFalse, "worker")
	s.Eventually(func() error {
		return s.Client.Get(s.Ctx, s.Key(play.Cluster+"-longhorn"), &clusterv1.MachineDrainRule{})
	}).Should(Succeed())
	s.Delete(&clusterv1.Machine{}, "worker")
}

// refuseMachines turns on or off an admission policy that rejects Machines in the namespace.
func (s *scenario) refuseMachines(on bool) {
	s.t.Helper()

	namespace := &corev1.Namespace{}
	s.Expect(s.Client.Get(s.Ctx, client.ObjectKey{Name: s.Namespace}, namespace)).To(Succeed())
	before := namespace.DeepCopy()

	if !on {
		delete(namespace.Labels, refuse)
		s.Expect(s.Client.Patch(s.Ctx, namespace, client.MergeFrom(before))).To(Succeed())

		return
	}

	metav1.SetMetaDataLabel(&namespace.ObjectMeta, refuse, "")
	s.Expect(s.Client.Patch(s.Ctx, namespace, client.MergeFrom(before))).To(Succeed())

	named := metav1.ObjectMeta{Name: "no-machines-" + s.Namespace}
	policy := &admissionv1.ValidatingAdmissionPolicy{ObjectMeta: named, Spec: admissionv1.ValidatingAdmissionPolicySpec{
		MatchConstraints: &admissionv1.MatchResources{
			NamespaceSelector: &metav1.LabelSelector{MatchLabels: map[string]string{refuse: "", corev1.LabelMetadataName: s.Namespace}},
			ResourceRules: []admissionv1.NamedRuleWithOperations{{RuleWithOperations: admissionv1.RuleWithOperations{
				Operations: []admissionv1.OperationType{admissionv1.Create},
				Rule: admissionv1.Rule{
					APIGroups: []string{clusterv1.GroupVersion.Group}, APIVersions: []string{"*"}, Resources: []string{"machines"},
				},
			}}},
		},
		Validations: []admissionv1.Validation{{Expression: "false", Message: "no Machine here"}},
	}}
	binding := &admissionv1.ValidatingAdmissionPolicyBinding{ObjectMeta: named, Spec: admissionv1.ValidatingAdmissionPolicyBindingSpec{
		PolicyName: named.Name, ValidationActions: []admissionv1.ValidationAction{admissionv1.Deny},
	}}

	for _, object := range []client.Object{policy, binding} {
		s.Expect(s.Client.Create(s.Ctx, object)).To(Succeed())
		s.t.Cleanup(func() { NewWithT(s.t).Expect(s.Client.Delete(context.Background(), object)).To(Succeed()) })
	}

	// Probe with a Machine until the change to the admission policy has taken effect.
	probe := &clusterv1.Machine{
		ObjectMeta: metav1.ObjectMeta{Namespace: s.Namespace, Name: "probe"},
		Spec: clusterv1.MachineSpec{
			ClusterName: "another", Bootstrap: clusterv1.Bootstrap{DataSecretName: new("none")},
			InfrastructureRef: clusterv1.ContractVersionedObjectReference{APIGroup: infrav1.GroupVersion.Group, Kind: "SimMachine", Name: "probe"},
		},
	}
	s.Eventually(func() error { return s.Client.Create(s.Ctx, probe.DeepCopy(), client.DryRunAll) }).Should(MatchError(ContainSubstring("no Machine here")))
}

// acceptOwnAuthority makes the nodes accept an extra CA from a user's Secret. It uses the cluster's Kubernetes CA,
// which signs no Talos node certificate.
func (s *scenario) acceptOwnAuthority() {
	s.t.Helper()

	authority := play.Get(s, secret.Name("c", secret.ClusterCA), &corev1.Secret{})
	s.Expect(s.Client.Create(s.Ctx, &corev1.Secret{
		ObjectMeta: metav1.ObjectMeta{Namespace: s.Namespace, Name: "accepted"},
		Data:       map[string][]byte{"talos.crt": authority.Data[secret.TLSCrtDataName]},
	})).To(Succeed())

	config := &bootstrapv1.TalosClusterConfig{}
	s.Patch(config, "c", func() { config.Spec.AcceptedCAsSecretRef = &corev1.LocalObjectReference{Name: "accepted"} })
}

// orphan removes the Machine's owner reference, and waits until the control plane adopts it.
func (s *scenario) orphan() {
	s.t.Helper()

	machine := &clusterv1.Machine{}
	s.Patch(machine, s.ControlPlaneMachines()[0].Name, func() { machine.OwnerReferences = nil })
	s.Eventually(func(g Gomega) {
		found := s.ControlPlaneMachines()[0]
		g.Expect(metav1.GetControllerOf(&found)).To(HaveValue(HaveField("Kind", "TalosControlPlane")))
	}).Should(Succeed())
}
