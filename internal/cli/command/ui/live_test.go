// SPDX-License-Identifier: Apache-2.0

package ui_test

import (
	"context"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/history"
	"github.com/maesh-dev/ichor/internal/cli/command/ui"
	"github.com/maesh-dev/ichor/internal/cli/command/ui/fleet"
	"github.com/maesh-dev/ichor/internal/cli/load/dump"
	"github.com/maesh-dev/ichor/internal/cli/load/input"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/schedule"
	"github.com/maesh-dev/ichor/internal/core/storage/longhorn"
	"github.com/maesh-dev/ichor/test/framework/plantest"
	"github.com/maesh-dev/ichor/test/framework/webui"
	"github.com/maesh-dev/ichor/test/sim/longhornsim"
)

// management is a Cluster with the workers a, b and c. All are up to date and healthy, and a volume has its replicas on a and b.
type management struct {
	cluster    *clusterv1.Cluster
	tcp        *controlplanev1.TalosControlPlane
	deployment *clusterv1.MachineDeployment
	machines   []*clusterv1.Machine
	plan       schedule.Plan
	volume     *longhornsim.VolumeBuilder
	history    []controlplanev1.HistoryEntry
}

// report gives a Machine a condition that is not true, and that changed some minutes ago.
func (m *management) report(machine int, conditionType string, status metav1.ConditionStatus, reason string, minutes int) {
	m.machines[machine].Status.Conditions = append(m.machines[machine].Status.Conditions, metav1.Condition{
		Type: conditionType, Status: status, Reason: reason, LastTransitionTime: metav1.NewTime(time.Now().Truncate(time.Minute).Add(-time.Duration(minutes) * time.Minute)),
	})
}

// block gives a row a reason, and makes that the plan's if it is the first.
func (m *management) block(row int, reason, message string) {
	m.plan.Nodes[row].Blocker = nodeops.Blocker{Reason: reason, Message: message}

	if m.plan.Reason == controlplanev1.PlanUpToDateReason {
		m.plan.Reason = reason
		m.plan.Message = m.plan.Nodes[row].Sentence()
	}
}

// freezeManager names a Lease that nobody holds.
func (m *management) freezeManager() { m.plan.Leader = "default/manager" }

func newManagement() *management {
	meta := metav1.ObjectMeta{Namespace: "default", Name: "demo"}
	m := &management{
		cluster: &clusterv1.Cluster{ObjectMeta: meta}, tcp: &controlplanev1.TalosControlPlane{ObjectMeta: meta},
		deployment: &clusterv1.MachineDeployment{ObjectMeta: meta}, volume: longhornsim.NewVolume("data").On("a", "b"),
	}

	m.cluster.Spec.ControlPlaneRef = clusterv1.ContractVersionedObjectReference{APIGroup: controlplanev1.GroupVersion.Group, Kind: fleet.KindControlPlane, Name: "demo"}
	m.tcp.Spec.Version = "v1.36.1"
	m.deployment.Spec.Template.Spec.Version = "v1.36.1"
	m.plan.Summary = schedule.Summary{Reason: controlplanev1.PlanUpToDateReason, Message: "All nodes are up to date", TalosVersion: "v1.14.1", UpToDate: 3, Total: 3}

	for _, name := range []string{"a", "b", "c"} {
		talos := nodeops.System{Version: "v1.14.1"}
		m.plan.Nodes = append(m.plan.Nodes, schedule.Row{Machine: name, Node: name, Current: talos, Target: talos, Blocker: nodeops.Blocker{Reason: m.plan.Reason}})
		m.machines = append(m.machines, &clusterv1.Machine{
			ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: name, Labels: map[string]string{clusterv1.MachineDeploymentNameLabel: "demo"}},
			Spec:       clusterv1.MachineSpec{ClusterName: "demo", Version: "v1.36.1"},
			Status:     clusterv1.MachineStatus{NodeRef: clusterv1.MachineNodeReference{Name: name}, NodeInfo: &corev1.NodeSystemInfo{KubeletVersion: "v1.36.1"}},
		})
	}

	return m
}

// withLonghorn replaces the connection to the workload cluster.
type withLonghorn struct {
	*fleet.Live

	state *longhorn.State
}

func (s withLonghorn) Storage(context.Context, *clusterv1.Cluster) fleet.Reading[fleet.Storage] {
	return fleet.Reading[fleet.Storage]{Known: true, Value: fleet.Storage{State: s.state, Overview: s.state.Overview}}
}

func (m *management) serve(t *testing.T) http.Handler {
	t.Helper()

	g := NewWithT(t)
	objects := []client.Object{m.cluster, m.tcp, m.deployment}
	for _, machine := range m.machines {
		objects = append(objects, machine)
	}

	c := fake.NewClientBuilder().WithScheme(input.NewScheme()).WithObjects(objects...).Build()
	g.Expect(plantest.Store(t.Context(), c, m.cluster, m.plan)).To(Succeed())
	g.Expect(history.Append(t.Context(), c, m.cluster, m.history...)).To(Succeed())

	volumes, err := longhornsim.Offline([]string{"a", "b", "c"}, m.volume)
	g.Expect(err).NotTo(HaveOccurred())

	data, err := longhornsim.Dump(volumes)
	g.Expect(err).NotTo(HaveOccurred())

	state, err := dump.Read(dump.Files{Names: []string{write(t, string(data))}, Note: func(string) {}})
	g.Expect(err).NotTo(HaveOccurred())

	return ui.NewHandler(ui.Options{Source: withLonghorn{fleet.Watch(t.Context(), c, "default"), state}})
}

// The UI must show a live cluster's actual state, and must not present it as healthy or safe if that is unknown. The
// fixture has the workers a, b and c on Talos v1.14.1 and Kubernetes v1.36.1, and a Longhorn volume with replicas on a
// and b. Each case changes it, and lists a page, a panel and a pattern for its text. A row of "verdicts" has a node,
// its state, its number of replicas, and the verdicts for a reboot and a deletion.
func TestPagesShowWhatRuns(t *testing.T) {
	const storage = cluster + "/storage"

	type shown struct{ path, panel, pattern string }

	for name, test := range map[string]struct {
		change func(*management)
		want   []shown
	}{
		"healthy": {func(*management) {}, []shown{
			{"/", "clusters", `v1.14.1 v1.36.1 3 of 3 Up to date All nodes are up to date`},
			{storage, "verdicts", `a Ready 1 Safe After eviction .* b Ready 1 Safe .* c Ready 0 Safe Safe$`},
		}},
		"unreachable node that Longhorn still trusts": {func(m *management) {
			m.plan.Nodes[1].Blocker = nodeops.Blocker{Reason: controlplanev1.NodesUnknownReason, Message: "the node is unreachable"}
		}, []shown{
			{storage, "verdicts", `a Ready 1 Unknown Relies on a node that is not known to be healthy: b .* b Unknown 1 Safe .* c Ready 0 Safe Safe$`},
			{storage, "volumes", `data Unknown 2 of 2, detached Healthy Unknown$`},
		}},
		"between two workers of a Kubernetes upgrade": {func(m *management) {
			m.deployment.Spec.Template.Spec.Version = "v1.36.2"
			m.machines[0].Spec.Version = "v1.36.2"
			m.machines[0].Status.NodeInfo.KubeletVersion = "v1.36.2"
		}, []shown{
			{"/", "clusters", `v1.36.1 → v1.36.2 1 of 3 Queued Waiting to change Kubernetes to v1.36.2 on Machine b`},
			{cluster, "nodes", `1 of 3 up to date 1 a v1.14.1 v1.36.2 Up to date 2 b v1.14.1 v1.36.1 → v1.36.2 Queued`},
		}},
		"Kubernetes upgrade that was taken back": {func(m *management) {
			m.deployment.Spec.Template.Spec.Version = "v1.36.2"
			m.machines[0].Spec.Version = "v1.36.2"
			m.plan.Nodes[0].Reason = controlplanev1.OperationFailedReason
		}, []shown{
			{cluster, "nodes", `a v1.14.1 v1.36.1 → v1.36.2 Failed`},
			{cluster + "/machines/a", "summary", `Kubernetes v1.36.1 → v1.36.2`},
		}},
		"ignored check": {func(m *management) {
			m.tcp.Spec.NodeOperations.StorageChecks.LocalVolumes = controlplanev1.StorageCheckIgnore
		}, []shown{{storage, "verdicts", `c Ready 0( Not checked storageChecks.localVolumes is Ignore){2}$`}}},
		"storage safety off": {func(m *management) {
			m.tcp.Spec.NodeOperations.StorageSafety = controlplanev1.StorageSafetyOff
		}, []shown{{storage, "verdicts", `Deletion( \w Ready \d( Not checked storageSafety is Off){2}){3}$`}}},
		"warning": {func(m *management) { m.plan.Warnings = []string{"1 local volume is unprotected"} }, []shown{
			{"/", "clusters", `1 warning`}, {cluster, "summary", `Warning 1 local volume is unprotected`},
		}},
		"running operation": {func(m *management) {
			m.plan.Nodes[1].Step = nodeops.StepDrain
			m.volume = longhornsim.NewVolume("data").On("a", "b", "c")
		}, []shown{
			{storage, "verdicts", `a Ready 1 Blocked Wait for the operation on Machine b to finish Blocked 1 volume blocks node a: data: has no other node to move to`},
		}},
		"node that is not ready": {func(m *management) { m.plan.Nodes[2].Message = "its Node is not ready" }, []shown{
			{"/", "clusters", `3 of 3 Unhealthy`},
			{cluster, "nodes", `c v1.14.1 v1.36.1 Unhealthy its Node is not ready`},
			{cluster + "/machines/c", "summary", `^Machine c Unhealthy`},
		}},
		"lost quorum": {func(m *management) {
			m.tcp.Status.Plan.Reason = controlplanev1.PlanEtcdQuorumLostReason
			m.tcp.Status.Plan.Message = "etcd has lost quorum"
		}, []shown{{cluster, "summary", `^Cluster demo Needs you .* etcd has lost quorum`}}},
		"paused": {func(m *management) { m.cluster.Spec.Paused = new(true) }, []shown{
			{cluster, "summary", `^Cluster demo Paused`},
			{cluster, "nodes", `a v1.14.1 v1.36.1 Unknown`},
			{cluster + "/machines/a", "summary", `Stale The Cluster is paused`},
			{storage, "verdicts", `Stale The Cluster is paused.* a Ready 1 Safe`},
		}},
		"frozen manager and a dead worker": {func(m *management) {
			m.freezeManager()
			m.report(1, clusterv1.MachineNodeReadyCondition, metav1.ConditionUnknown, clusterv1.MachineNodeReadyUnknownReason, 1)
		}, []shown{
			{cluster, "nodes", `a v1.14.1 v1.36.1 Unknown 2 b v1.14.1 v1.36.1 Unhealthy its Node is not ready`},
			{cluster + "/machines/a", "summary", `^Machine a Unknown .*Stale No manager`},
			{storage, "verdicts", `Stale No manager.* a Ready 1 Unknown Relies on a node .* b Unknown`},
		}},
		"dead worker that the plan has not noticed": {func(m *management) {
			m.report(1, clusterv1.MachineNodeReadyCondition, metav1.ConditionUnknown, clusterv1.MachineNodeReadyUnknownReason, 1)
		}, []shown{{"/", "clusters", `Unhealthy All nodes are up to date. Machine b: its Node is not ready`}}},
		"new workers that have been ready, and are unreachable or queued": {func(m *management) {
			m.block(0, controlplanev1.NodesUnknownReason, "the node is unreachable")
			m.block(1, controlplanev1.OperationQueuedReason, "")

			for i := range 2 {
				m.machines[i].CreationTimestamp = metav1.Now()
				m.report(i, clusterv1.MachineReadyCondition, metav1.ConditionFalse, clusterv1.MachineNotReadyReason, 1)
				m.report(i, clusterv1.MachineNodeReadyCondition, metav1.ConditionFalse, clusterv1.MachineNodeNotReadyReason, 1)
			}
		}, []shown{
			{cluster, "nodes", `a \S+ \S+ Unhealthy the node is unreachable; its Node is not ready 2 b \S+ \S+ Unhealthy its Node is not ready`},
			{cluster + "/machines/a", "conditions", `Failed Ready=False`},
		}},
		"node that reboots": {func(m *management) {
			m.plan.Nodes[1].Step = nodeops.StepReboot
			m.block(1, controlplanev1.PlanOperationRunningReason, "")
			m.report(1, clusterv1.MachineNodeReadyCondition, metav1.ConditionFalse, clusterv1.MachineNodeNotReadyReason, 1)
			m.report(1, controlplanev1.NodeOperationsCondition, metav1.ConditionFalse, controlplanev1.PlanOperationRunningReason, 1)
		}, []shown{{cluster, "summary", `^Cluster demo In progress`}, {cluster + "/machines/b", "conditions", `In progress NodeOperations=False`}}},
		"joining workers": {func(m *management) {
			m.block(1, controlplanev1.NodesUnknownReason, nodeops.NoNodeYet)
			m.machines[1].Status = clusterv1.MachineStatus{}
			m.machines[1].CreationTimestamp = metav1.Now()
			m.plan.Nodes[2].Message = "its Node is not ready"
			m.machines[2].CreationTimestamp = metav1.Now()
			m.report(2, clusterv1.MachineReadyCondition, metav1.ConditionFalse, clusterv1.MachineNotReadyReason, 3)
			m.report(2, clusterv1.MachineNodeReadyCondition, metav1.ConditionFalse, clusterv1.MachineNodeNotReadyReason, 1)
		}, []shown{
			{cluster, "summary", `^Cluster demo Joining`},
			{cluster, "nodes", ` b .* Joining the Machine has no Node yet 3 c \S+ \S+ Joining`},
			{cluster + "/machines/c", "conditions", `Joining Ready=False .* Joining NodeReady=False`},
		}},
		"worker that has not joined for long": {func(m *management) {
			m.machines[2].CreationTimestamp = metav1.NewTime(time.Now().Add(-time.Hour))
			m.report(2, clusterv1.MachineReadyCondition, metav1.ConditionFalse, clusterv1.MachineNotReadyReason, 60)
			m.report(2, clusterv1.MachineNodeReadyCondition, metav1.ConditionFalse, clusterv1.MachineNodeNotReadyReason, 50)
		}, []shown{{cluster, "nodes", `c \S+ \S+ Unhealthy`}}},
		"evacuations": {func(m *management) {
			for i, reason := range []string{controlplanev1.StorageEvacuatingReason, controlplanev1.StorageEvacuationBlockedReason} {
				m.machines[i].Finalizers = []string{clusterv1.MachineFinalizer}
				m.machines[i].DeletionTimestamp = new(metav1.Now())
				m.block(i, reason, "")
				m.report(i, clusterv1.MachineReadyCondition, metav1.ConditionFalse, clusterv1.MachineNotReadyReason, 1)
				m.report(i, controlplanev1.MachineStorageEvacuatedCondition, metav1.ConditionFalse, reason, 1)
			}
		}, []shown{
			{cluster + "/machines/a", "conditions", `Deleting Ready=False .* In progress StorageEvacuated=False`},
			{cluster + "/machines/b", "conditions", `Needs you StorageEvacuated=False`},
		}},
		"lasting storage blocker during an operation": {func(m *management) {
			m.plan.Nodes[1].Step = nodeops.StepDrain
			m.volume = longhornsim.NewVolume("data").On("a").Claim("shop", "cache")
		}, []shown{{storage, "verdicts", `a Ready 1 Blocked 1 volume blocks node a: claim shop/cache .*has its only replica`}}},
		"node that needs the user during an operation": {func(m *management) {
			m.plan.Nodes[0].Step = nodeops.StepDrain
			m.block(0, controlplanev1.PlanOperationRunningReason, "")
			m.block(1, controlplanev1.OperationQueuedReason, "")
			m.block(2, controlplanev1.VolumeLostReason, "volume data is lost")
		}, []shown{
			{"/", "clusters", `Needs you .* Machine c needs you: volume data is lost`},
			{cluster, "summary", `^Cluster demo Needs you .* c : volume data is lost Now a In progress`},
		}},
		"maintenance and shutdown": {func(m *management) {
			m.plan.Nodes[0].Step = nodeops.StepOutOfService
			m.block(0, controlplanev1.InMaintenanceReason, "new memory")
			m.history = []controlplanev1.HistoryEntry{{ID: "1", Kind: "Shutdown", StartTime: metav1.NewTime(time.Now().Add(-time.Hour)), Result: "Succeeded"}}
		}, []shown{{cluster, "nodes", `OutOfService.*new memory`}, {cluster, "history", `Shutdown Succeeded`}}},
		"history": {func(m *management) {
			start := metav1.NewTime(time.Now().Add(-3 * time.Hour).Truncate(time.Second))
			m.history = []controlplanev1.HistoryEntry{
				{
					ID: "1", Kind: "Upgrade", Machine: "a", StartTime: start, EndTime: metav1.NewTime(start.Add(5 * time.Minute)), DownSeconds: 90,
					Cause: "TalosClusterConfig demo", Result: "Failed", Message: "it was rolled back",
				},
				{ID: "2", Kind: "Delete", Machine: "gone", HostName: "rack1", StartTime: metav1.NewTime(start.Add(time.Hour)), Result: "Succeeded"},
			}
		}, []shown{
			{cluster, "history", `Details 2h ago gone Delete Succeeded 3h ago a Upgrade Failed 5m0s 1m30s Cause: TalosClusterConfig demo Result: it was rolled back$`},
			{cluster + "?q=rack1", "history", `Details 2h ago gone Delete Succeeded$`},
			{cluster + "/machines/a", "history", `Details 3h ago a Upgrade Failed`},
			{cluster + "/machines/b", "history", `no matching entry`},
		}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			m := newManagement()
			test.change(m)
			handler := m.serve(t)

			for _, want := range test.want {
				response := httptest.NewRecorder()
				handler.ServeHTTP(response, httptest.NewRequest(http.MethodGet, want.path, nil))
				NewWithT(t).Expect(webui.Page(response.Body.String()).Panel(want.panel)).To(MatchRegexp(want.pattern), want.path)
			}
		})
	}
}
