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
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/schedule"
	"github.com/maesh-dev/ichor/test/framework/plantest"
)

// situation is a Cluster with one worker that is being upgraded to Kubernetes 1.36.
type situation struct {
	tcp     controlplanev1.TalosControlPlane
	machine clusterv1.Machine
	row     schedule.Row

	// desired is the spec of the new TalosConfig. The current one is empty.
	desired string
}

func newSituation() *situation {
	s := &situation{desired: "{}", row: schedule.Row{Machine: "w", Current: nodeops.System{Version: "v1.14.1"}, Target: nodeops.System{Version: "v1.14.1"}}}
	s.tcp.ObjectMeta = metav1.ObjectMeta{
		Namespace: "team", Name: "cp", Annotations: map[string]string{controlplanev1.NodeOperationsAnnotation: controlplanev1.NodeOperationsEnabledValue},
	}
	s.machine.ObjectMeta = metav1.ObjectMeta{
		Namespace: "team", Name: "w", Labels: map[string]string{clusterv1.ClusterNameLabel: "c", "name": "w"},
		OwnerReferences: []metav1.OwnerReference{{Kind: "MachineSet", Name: "old", Controller: new(true)}},
	}
	s.machine.Spec = clusterv1.MachineSpec{ClusterName: "c", Version: "v1.36.1"}
	s.machine.Spec.Bootstrap.ConfigRef = clusterv1.ContractVersionedObjectReference{APIGroup: bootstrapv1.GroupVersion.Group, Name: "w"}

	return s
}

func (s *situation) setPool(pool controlplanev1.NodeOperationsPool) {
	pool.MachineSelector = &metav1.LabelSelector{MatchLabels: map[string]string{"name": "w"}}
	s.tcp.Spec.NodeOperations.Pools = []controlplanev1.NodeOperationsPool{pool}
}

func (s *situation) extension(t *testing.T) *Extension {
	t.Helper()

	g := NewWithT(t)
	scheme := runtime.NewScheme()
	g.Expect(errors.Join(corev1.AddToScheme(scheme), clusterv1.AddToScheme(scheme), controlplanev1.AddToScheme(scheme), bootstrapv1.AddToScheme(scheme))).To(Succeed())

	cluster := &clusterv1.Cluster{ObjectMeta: metav1.ObjectMeta{Namespace: "team", Name: "c"}}
	cluster.Spec.ControlPlaneRef = clusterv1.ContractVersionedObjectReference{APIGroup: controlplanev1.GroupVersion.Group, Name: "cp"}

	config := &bootstrapv1.TalosConfig{ObjectMeta: metav1.ObjectMeta{Namespace: "team", Name: "w"}}
	c := fake.NewClientBuilder().WithScheme(scheme).WithObjects(cluster, &s.tcp, &s.machine, config).Build()
	g.Expect(plantest.Store(t.Context(), c, cluster, schedule.Plan{Nodes: []schedule.Row{s.row}})).To(Succeed())

	return &Extension{Client: c}
}

// Cluster API replaces a worker if the extension declines to update it in place. The extension must therefore accept,
// by returning a patch, even if the update has to wait or is only reported. It declines only what cannot or must not be
// done in place. s.row is the worker's row in the plan, and s.desired is the new TalosConfig spec.
func TestExtensionDeclinesOnlyUpdatesThatNeedNewMachines(t *testing.T) {
	const report, planOnly, oldTalos = controlplanev1.ReportConfigChanges, controlplanev1.PlanOnlyMode, "v1.12.11"

	for name, test := range map[string]struct {
		change   func(*situation)
		accepted bool
	}{
		"the defaults":       {func(*situation) {}, true},
		"a locked Machine":   {func(s *situation) { s.machine.Labels[controlplanev1.LockLabel] = "" }, true},
		"a closed window":    {func(s *situation) { s.row.Reason = controlplanev1.OutsideWindowReason }, true},
		"an unassessed node": {func(s *situation) { s.row = schedule.Row{Machine: "w"} }, true},
		"an outdated plan": {func(s *situation) {
			s.row.Current.Version = oldTalos
			s.row.Target.Version = oldTalos
		}, true},
		"another Machine is blocked": {func(s *situation) {
			s.row.Machine = "other"
			s.row.Reason = controlplanev1.ConfigNotApplicableReason
		}, true},
		"not activated":        {func(s *situation) { s.tcp.Annotations = nil }, true},
		"Report":               {func(s *situation) { s.tcp.Spec.NodeOperations.ConfigChanges = report }, true},
		"PlanOnly":             {func(s *situation) { s.tcp.Spec.NodeOperations.Mode = planOnly }, true},
		"a pool with Report":   {func(s *situation) { s.setPool(controlplanev1.NodeOperationsPool{ConfigChanges: report}) }, true},
		"a pool with PlanOnly": {func(s *situation) { s.setPool(controlplanev1.NodeOperationsPool{Mode: planOnly}) }, true},
		"an impossible change under Report": {func(s *situation) {
			s.row.Reason = controlplanev1.ConfigNotApplicableReason
			s.tcp.Spec.NodeOperations.ConfigChanges = report
		}, true},

		"another bootstrap provider": {func(s *situation) { s.machine.Spec.Bootstrap.ConfigRef.APIGroup = "example.com" }, false},
		"a pool with Replace":        {func(s *situation) { s.setPool(controlplanev1.NodeOperationsPool{Strategy: controlplanev1.ReplacePool}) }, false},
		"an impossible change":       {func(s *situation) { s.row.Reason = controlplanev1.ConfigNotApplicableReason }, false},
		"an install section":         {func(s *situation) { s.desired = `{"install": {"disk": "/dev/sdb"}}` }, false},
	} {
		t.Run(name, func(t *testing.T) {
			g := NewWithT(t)
			s := newSituation()
			test.change(s)

			e := s.extension(t)
			config := runtime.RawExtension{Raw: []byte("{}")}

			machine := hooksv1.CanUpdateMachineRequestObjects{Machine: s.machine, BootstrapConfig: config}
			newMachine := machine
			forMachine := &hooksv1.CanUpdateMachineResponse{}
			newMachine.BootstrapConfig.Raw = []byte(`{"spec": ` + s.desired + `}`)
			e.CanUpdateMachine(t.Context(), &hooksv1.CanUpdateMachineRequest{Current: machine, Desired: newMachine}, forMachine)
			g.Expect(forMachine.Status).To(Equal(hooksv1.ResponseStatusSuccess), forMachine.Message)
			g.Expect(forMachine.MachinePatch.IsDefined()).To(Equal(test.accepted), "CanUpdateMachine")

			// A MachineSet's template lacks the labels that are specific to one Machine.
			set := hooksv1.CanUpdateMachineSetRequestObjects{BootstrapConfigTemplate: config}
			set.MachineSet.Namespace = "team"
			set.MachineSet.Name = "old"
			set.MachineSet.Spec.Template.Spec = s.machine.Spec
			newSet := set
			forSet := &hooksv1.CanUpdateMachineSetResponse{}
			newSet.BootstrapConfigTemplate.Raw = []byte(`{"spec": {"template": {"spec": ` + s.desired + `}}}`)
			e.CanUpdateMachineSet(t.Context(), &hooksv1.CanUpdateMachineSetRequest{Current: set, Desired: newSet}, forSet)
			g.Expect(forSet.Status).To(Equal(hooksv1.ResponseStatusSuccess), forSet.Message)
			g.Expect(forSet.MachineSetPatch.IsDefined()).To(Equal(test.accepted), "CanUpdateMachineSet")
		})
	}
}

// In PlanOnly mode an in-place update is never applied, so the UpdateMachine hook keeps waiting. It stops only when the
// Machine's current status shows that a newer spec has superseded the update, which is the base case. The field wait is
// part of the expected message, or empty if the hook must not ask for a retry.
func TestUpdateThatIsOnlyReportedWaitsUntilItIsSuperseded(t *testing.T) {
	const reported, pending = "only report the changes", "Waiting for the node"

	for name, test := range map[string]struct {
		change func(*situation)
		wait   string
	}{
		"superseded":         {change: func(*situation) {}},
		"still desired":      {change: func(s *situation) { s.machine.Status.Conditions[1].Reason = clusterv1.MachineUpToDateUpdatingReason }, wait: reported},
		"status before move": {change: func(s *situation) { s.machine.Status.Conditions[0].Status = metav1.ConditionFalse }, wait: reported},
		"status of old spec": {change: func(s *situation) { s.machine.Generation++ }, wait: reported},
		"no status":          {change: func(s *situation) { s.machine.Status.Conditions = nil }, wait: reported},
		"being applied":      {change: func(s *situation) { s.tcp.Spec.NodeOperations.Mode = "" }, wait: pending},
	} {
		t.Run(name, func(t *testing.T) {
			g := NewWithT(t)
			s := newSituation()
			s.tcp.Spec.NodeOperations.Mode = controlplanev1.PlanOnlyMode
			s.machine.Generation = 2
			s.machine.Status.Conditions = []metav1.Condition{
				{Type: clusterv1.MachineUpdatingCondition, Status: metav1.ConditionTrue},
				{Type: clusterv1.MachineUpToDateCondition, Status: metav1.ConditionFalse, Reason: clusterv1.MachineNotUpToDateReason, ObservedGeneration: 2},
			}
			test.change(s)

			desired := hooksv1.UpdateMachineRequestObjects{Machine: s.machine, BootstrapConfig: runtime.RawExtension{Raw: []byte("{}")}}
			response := &hooksv1.UpdateMachineResponse{}
			s.extension(t).UpdateMachine(t.Context(), &hooksv1.UpdateMachineRequest{Desired: desired}, response)

			g.Expect(response.Status).To(Equal(hooksv1.ResponseStatusSuccess), name)
			g.Expect(response.RetryAfterSeconds > 0).To(Equal(test.wait != ""), name)
			g.Expect(response.Message).To(ContainSubstring(test.wait), name)
		})
	}
}

// While a worker's maintenance window is closed, the UpdateMachine hook ends the update instead of asking for a retry
// (updating). A pool's windows override the cluster's. The hook still asks for a retry if the cache lacks the Machine's
// new spec.
func TestWorkerThatWaitsForItsWindowIsNotKeptUpdating(t *testing.T) {
	never := []controlplanev1.MaintenanceWindow{{Name: "never", Cron: "0 0 30 2 *", DurationMinutes: 1}}
	always := []controlplanev1.MaintenanceWindow{{Name: "always", Cron: "* * * * *", DurationMinutes: 60}}

	for name, test := range map[string]struct {
		cluster, pool []controlplanev1.MaintenanceWindow
		staleCache    bool
		updating      bool
	}{
		"a closed window":          {cluster: never},
		"its pool's is closed":     {cluster: always, pool: never},
		"its pool's is open":       {cluster: never, pool: always, updating: true},
		"the spec is not seen yet": {cluster: never, staleCache: true, updating: true},
	} {
		t.Run(name, func(t *testing.T) {
			g := NewWithT(t)
			s := newSituation()
			s.tcp.Spec.NodeOperations.Windows = test.cluster
			s.setPool(controlplanev1.NodeOperationsPool{Windows: test.pool})

			desired := hooksv1.UpdateMachineRequestObjects{Machine: s.machine, BootstrapConfig: runtime.RawExtension{Raw: []byte("{}")}}
			if test.staleCache {
				desired.Machine.Spec.Version = "v1.37.0"
			}

			response := &hooksv1.UpdateMachineResponse{}
			s.extension(t).UpdateMachine(t.Context(), &hooksv1.UpdateMachineRequest{Desired: desired}, response)

			g.Expect(response.Status).To(Equal(hooksv1.ResponseStatusSuccess), name)
			g.Expect(response.RetryAfterSeconds > 0).To(Equal(test.updating), name)
		})
	}
}
