// SPDX-License-Identifier: Apache-2.0

package ui_test

import (
	"context"
	"net/http"
	"net/http/httptest"
	"testing"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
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
}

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
			{storage, "verdicts", `a Ready 1 .*Blocked Wait for the operation on Machine b to finish b Ready`},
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
			{cluster, "summary", `^Cluster demo Paused`}, {cluster, "nodes", `a v1.14.1 v1.36.1 Unknown`},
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
