// SPDX-License-Identifier: Apache-2.0

package scope_test

import (
	"errors"
	"testing"

	"k8s.io/apimachinery/pkg/util/intstr"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/disruption"
	"github.com/maesh-dev/ichor/internal/controller/nodeoperations/scope"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/safety"
	"github.com/maesh-dev/ichor/test/framework/nodeopstest"
	"github.com/maesh-dev/ichor/test/framework/scopetest"
)

// Remember stores a node's latest assessment, and returns whether the scheduler must run again (Want). Each case
// changes one field that the plan depends on; an unchanged result must not wake it.
func TestOnlyANewAssessmentOrHealthWakesTheScheduler(t *testing.T) {
	scopetest.Variants[bool]{
		"nothing is new": {Want: false},
		"key":            {Given: func(f *scopetest.Fixture) { f.Result.Key = "new" }, Want: true},
		"revision":       {Given: func(f *scopetest.Fixture) { f.Result.Basis.Revision = "new" }, Want: true},
		"operation":      {Given: func(f *scopetest.Fixture) { f.Result.LastOperation = "new" }, Want: true},
		"readiness":      {Given: func(f *scopetest.Fixture) { f.Result.Ready = true }, Want: true},
		"problem":        {Given: func(f *scopetest.Fixture) { f.Result.Unhealthy = "new" }, Want: true},
		"service error":  {Given: func(f *scopetest.Fixture) { f.Result.ServiceError = "new" }, Want: true},
	}.Check(t, scopetest.IdleWorker, func(f *scopetest.Fixture) (wakes bool) { return f.Memory.Remember("w1", f.Result) })
}

// Safety checks are relaxed for a cluster whose API has never served, so NeverServed (Want) must be false on any sign
// that it has, and on an unreadable bootstrap record. A bootstrap that has only begun is no such sign.
func TestClusterHasNeverServedUnlessAnythingShowsIt(t *testing.T) {
	marked := func(key, value string) func(*scopetest.Fixture) {
		return func(f *scopetest.Fixture) { f.TCP.Annotations[key] = value }
	}

	scopetest.Variants[bool]{
		"new":              {Want: true},
		"bootstrapping":    {Given: marked(controlplanev1.BootstrapAnnotation, `{"machine": "cp1"}`), Want: true},
		"bootstrapped":     {Given: marked(controlplanev1.BootstrapAnnotation, `{"machine": "cp1", "done": true}`), Want: false},
		"invalid record":   {Given: marked(controlplanev1.BootstrapAnnotation, "?"), Want: false},
		"served elsewhere": {Given: marked(controlplanev1.ServedElsewhereAnnotation, ""), Want: false},
		"initialized":      {Given: func(f *scopetest.Fixture) { f.TCP.Status.Initialization.ControlPlaneInitialized = new(true) }, Want: false},
		"has a Node":       {Given: func(f *scopetest.Fixture) { f.Machine.Status.NodeRef.Name = "w1" }, Want: false},
	}.Check(t, scopetest.WithoutNode, func(f *scopetest.Fixture) (neverServed bool) { return f.NeverServed([]clusterv1.Machine{*f.Machine}) })
}

func TestAPIServersAreThoseOfJoinedControlPlaneMachines(t *testing.T) {
	scopetest.Variants[int]{
		"joined":     {Given: scopetest.OnControlPlane, Want: 1},
		"not joined": {Given: scopetest.All(scopetest.OnControlPlane, scopetest.WithoutNode), Want: 0},
		"deleted":    {Given: scopetest.All(scopetest.OnControlPlane, scopetest.Deleted), Want: 0},
		"worker":     {Want: 0},
	}.Check(t, scopetest.IdleWorker, func(f *scopetest.Fixture) (apiServers int) {
		scopetest.ConnectToRefusingNodes(t, f, f.Machine)
		f.Safety.ReadControlPlane(t.Context(), f.Scope, []clusterv1.Machine{*f.Machine})

		return len(f.Safety.APIServers)
	})
}

// The workload cluster is disconnected, which blocks a reboot. The message must name the unreachable API server, not a
// failed storage check that results from it, and turning storage safety off must not lift the block.
func TestUnreachableClusterIsReportedAsThatWhetherOrNotLonghornIsChecked(t *testing.T) {
	const unreachable = "the workload cluster's API server is unreachable"

	scopetest.Variants[string]{
		"checked": {Want: unreachable},
		"off":     {Given: func(f *scopetest.Fixture) { f.TCP.Spec.NodeOperations.StorageSafety = controlplanev1.StorageSafetyOff }, Want: unreachable},
	}.Check(t, scopetest.Disconnected, func(f *scopetest.Fixture) string { return checkReboot(t, f).Message })
}

// By default one worker may be unavailable. Each case describes w2 while w1 is about to reboot, and Want is the reason
// that blocks the reboot, if any. If w1 is already down too, rebooting it takes nothing more away.
func TestBudgetCountsTheWorkersThatAreDownOrDisrupted(t *testing.T) {
	const free, down, busy = "", controlplanev1.NodesUnavailableReason, controlplanev1.OperationQueuedReason

	withoutNode := func(f *scopetest.Fixture) { f.ClusterCache = scopetest.WorkloadWith(scopetest.ReadyNode("w1")) }
	leasedFor := func(work nodeops.Work) func(*scopetest.Fixture) {
		return func(f *scopetest.Fixture) {
			f.Lease.Entries["w2"] = disruption.Entry{Operation: scopetest.NextID}
			f.Memory.Remember("w2", scope.Result{Assessment: nodeops.Assessment{Work: work}})
		}
	}

	scopetest.Variants[string]{
		"available":              {Want: free},
		"its Node is missing":    {Given: withoutNode, Want: down},
		"Talos is unreachable":   {Given: func(f *scopetest.Fixture) { f.Memory.Remember("w2", scope.Result{Unhealthy: "unreachable"}) }, Want: down},
		"both are down":          {Given: func(f *scopetest.Fixture) { f.ClusterCache = scopetest.WorkloadWith() }, Want: free},
		"it reboots":             {Given: leasedFor(nodeopstest.Upgrade), Want: busy},
		"it gets a light change": {Given: leasedFor(scopetest.LightWork), Want: free},
		"two may be down":        {Given: scopetest.All(withoutNode, func(f *scopetest.Fixture) { f.TCP.Spec.NodeOperations.MaxUnavailableWorkers = new(intstr.FromInt32(2)) }), Want: free},
	}.Check(t, func(f *scopetest.Fixture) {
		f.TCP.Spec.NodeOperations.StorageSafety = controlplanev1.StorageSafetyOff
		f.ClusterCache = scopetest.WorkloadWith(scopetest.ReadyNode("w1"), scopetest.ReadyNode("w2"))
		scopetest.Must(errors.Join(f.Client.Create(t.Context(), f.Machine), f.Client.Create(t.Context(), scopetest.NewMachine("w2"))))
	}, func(f *scopetest.Fixture) string { return checkReboot(t, f).Reason })
}

// checkReboot reads the facts for an upgrade of the Fixture's worker, and checks it.
func checkReboot(t *testing.T, f *scopetest.Fixture) nodeops.Blocker {
	t.Helper()

	f.Safety.Lease = f.Lease
	f.Safety.Machine = f.Machine
	scopetest.Must(f.Safety.Read(t.Context(), f.Scope, safety.Needs(false, &nodeopstest.Upgrade)...))

	return f.Safety.DisruptionOf(f.Scope, f.Machine, &nodeopstest.Upgrade, nil).Check()
}
