// SPDX-License-Identifier: Apache-2.0

package scope_test

import (
	"testing"

	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/controlplane/reconcilers/nodeoperations/scope"
	"github.com/maesh-dev/ichor/test/framework/scopetest"
)

func TestOnlyANewAssessmentOrHealthWakesTheScheduler(t *testing.T) {
	scopetest.Variants[bool]{
		"nothing is new": {Want: false},
		"key":            {Given: func(f *scopetest.Fixture) { f.Result.Key = "new" }, Want: true},
		"revision":       {Given: func(f *scopetest.Fixture) { f.Result.Basis = "new" }, Want: true},
		"operation":      {Given: func(f *scopetest.Fixture) { f.Result.LastOperation = "new" }, Want: true},
		"readiness":      {Given: func(f *scopetest.Fixture) { f.Result.Ready = true }, Want: true},
		"problem":        {Given: func(f *scopetest.Fixture) { f.Result.Unhealthy = "new" }, Want: true},
		"service error":  {Given: func(f *scopetest.Fixture) { f.Result.ServiceError = "new" }, Want: true},
	}.Check(t, scopetest.IdleWorker, func(f *scopetest.Fixture) (wakes bool) { return f.Memory.Remember("w1", f.Result) })
}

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

func TestNodeIsTheManagersSoleHostOnlyIfTheManagerRunsThereAndCannotMove(t *testing.T) {
	scopetest.Variants[bool]{
		"on w1, and cannot move": {Given: func(f *scopetest.Fixture) { f.Safety = scope.Safety{ManagerNode: "w1", SoleHost: true} }, Want: true},
		"on w1, but can move":    {Given: func(f *scopetest.Fixture) { f.Safety = scope.Safety{ManagerNode: "w1"} }, Want: false},
		"on another node":        {Given: func(f *scopetest.Fixture) { f.Safety = scope.Safety{ManagerNode: "w2", SoleHost: true} }, Want: false},
	}.Check(t, scopetest.IdleWorker, func(f *scopetest.Fixture) (soleHost bool) {
		return f.Safety.DisruptionOf(f.Scope, f.Machine, &scopetest.ServiceRestart, nil).SoleHost
	})
}
