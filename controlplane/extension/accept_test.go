// SPDX-License-Identifier: Apache-2.0

package extension

import (
	"errors"
	"testing"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	hooksv1 "sigs.k8s.io/cluster-api/api/runtime/hooks/v1alpha1"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/disruption"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/schedule"
)

// situation is a Cluster with one worker that is being upgraded to Kubernetes 1.36.
type situation struct {
	tcp     controlplanev1.TalosControlPlane
	machine clusterv1.Machine
	row     schedule.Row
}

func newSituation() *situation {
	s := &situation{row: schedule.Row{Machine: "w", Current: nodeops.System{Version: "v1.14.1"}, Target: nodeops.System{Version: "v1.14.1"}}}
	s.tcp.ObjectMeta = metav1.ObjectMeta{
		Namespace: "team", Name: "cp", Annotations: map[string]string{controlplanev1.NodeOperationsAnnotation: controlplanev1.NodeOperationsEnabledValue},
	}
	s.machine.ObjectMeta = metav1.ObjectMeta{
		Namespace: "team", Name: "w", Labels: map[string]string{clusterv1.ClusterNameLabel: "c", "name": "w"},
		OwnerReferences: []metav1.OwnerReference{{Kind: "MachineSet", Name: "old", Controller: new(true)}},
	}
	s.machine.Spec = clusterv1.MachineSpec{ClusterName: "c", Version: "v1.36.1"}
	s.machine.Spec.Bootstrap.ConfigRef.APIGroup = bootstrapv1.GroupVersion.Group

	return s
}

func (s *situation) setPool(pool controlplanev1.NodeOperationsPool) {
	pool.MachineSelector = &metav1.LabelSelector{MatchLabels: map[string]string{"name": "w"}}
	s.tcp.Spec.NodeOperations.Pools = []controlplanev1.NodeOperationsPool{pool}
}

func (s *situation) extension(t *testing.T) *Extension {
	t.Helper()

	g, scheme := NewWithT(t), runtime.NewScheme()
	g.Expect(errors.Join(corev1.AddToScheme(scheme), clusterv1.AddToScheme(scheme), controlplanev1.AddToScheme(scheme))).To(Succeed())

	cluster := &clusterv1.Cluster{ObjectMeta: metav1.ObjectMeta{Namespace: "team", Name: "c"}}
	cluster.Spec.ControlPlaneRef = clusterv1.ContractVersionedObjectReference{APIGroup: controlplanev1.GroupVersion.Group, Name: "cp"}

	c := fake.NewClientBuilder().WithScheme(scheme).WithObjects(cluster, &s.tcp, &s.machine).Build()
	g.Expect(disruption.WritePlan(t.Context(), c, cluster, schedule.Plan{Nodes: []schedule.Row{s.row}})).To(Succeed())

	return &Extension{Client: c}
}

func TestExtensionAcceptsInPlaceUpdatesOnlyIfNodeOperationsWillApplyThem(t *testing.T) {
	const report, planOnly, oldTalos = controlplanev1.ReportConfigChanges, controlplanev1.PlanOnlyMode, "v1.12.11"

	for name, test := range map[string]struct {
		change   func(*situation)
		accepted bool
	}{
		"the defaults":       {func(*situation) {}, true},
		"a locked Machine":   {func(s *situation) { s.machine.Labels[controlplanev1.LockLabel] = "" }, true},
		"a closed window":    {func(s *situation) { s.row.Reason = controlplanev1.OutsideWindowReason }, true},
		"an unassessed node": {func(s *situation) { s.row = schedule.Row{} }, true},
		"an outdated plan":   {func(s *situation) { s.row.Current.Version, s.row.Target.Version = oldTalos, oldTalos }, true},
		"another Machine is blocked": {func(s *situation) {
			s.row.Machine, s.row.Reason = "other", controlplanev1.ConfigNotApplicableReason
		}, true},

		"another bootstrap provider": {func(s *situation) { s.machine.Spec.Bootstrap.ConfigRef.APIGroup = "example.com" }, false},
		"not activated":              {func(s *situation) { s.tcp.Annotations = nil }, false},
		"Report":                     {func(s *situation) { s.tcp.Spec.NodeOperations.ConfigChanges = report }, false},
		"PlanOnly":                   {func(s *situation) { s.tcp.Spec.NodeOperations.Mode = planOnly }, false},
		"a pool with Report":         {func(s *situation) { s.setPool(controlplanev1.NodeOperationsPool{ConfigChanges: report}) }, false},
		"a pool with PlanOnly":       {func(s *situation) { s.setPool(controlplanev1.NodeOperationsPool{Mode: planOnly}) }, false},
		"a pool with Replace":        {func(s *situation) { s.setPool(controlplanev1.NodeOperationsPool{Strategy: controlplanev1.ReplacePool}) }, false},
		"an impossible change":       {func(s *situation) { s.row.Reason = controlplanev1.ConfigNotApplicableReason }, false},
	} {
		t.Run(name, func(t *testing.T) {
			g, s := NewWithT(t), newSituation()
			test.change(s)

			e, config := s.extension(t), runtime.RawExtension{Raw: []byte("{}")}

			machine := hooksv1.CanUpdateMachineRequestObjects{Machine: s.machine, BootstrapConfig: config}
			forMachine := &hooksv1.CanUpdateMachineResponse{}
			e.CanUpdateMachine(t.Context(), &hooksv1.CanUpdateMachineRequest{Current: machine, Desired: machine}, forMachine)
			g.Expect(forMachine.Status).To(Equal(hooksv1.ResponseStatusSuccess), forMachine.Message)
			g.Expect(forMachine.MachinePatch.IsDefined()).To(Equal(test.accepted), "CanUpdateMachine")

			// A MachineSet's template lacks the labels that are specific to one Machine.
			set := hooksv1.CanUpdateMachineSetRequestObjects{BootstrapConfigTemplate: config}
			set.MachineSet.Namespace, set.MachineSet.Name, set.MachineSet.Spec.Template.Spec = "team", "old", s.machine.Spec
			forSet := &hooksv1.CanUpdateMachineSetResponse{}
			e.CanUpdateMachineSet(t.Context(), &hooksv1.CanUpdateMachineSetRequest{Current: set, Desired: set}, forSet)
			g.Expect(forSet.Status).To(Equal(hooksv1.ResponseStatusSuccess), forSet.Message)
			g.Expect(forSet.MachineSetPatch.IsDefined()).To(Equal(test.accepted), "CanUpdateMachineSet")
		})
	}
}
