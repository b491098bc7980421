// SPDX-License-Identifier: Apache-2.0

package executor

import (
	"context"
	"slices"
	"strings"
	"sync"
	"time"

	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/kubernetes"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util"

	"github.com/maesh-dev/ichor/internal/adapter/talos"
	"github.com/maesh-dev/ichor/internal/adapter/workload"
	"github.com/maesh-dev/ichor/internal/controller/nodeoperations/scope"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/steps"
)

// readCanary returns the current run of the canary pod and its progress. It reports any error in progress.Obstacle.
func readCanary(
	ctx context.Context, s *scope.Scope, machine *clusterv1.Machine, facts *steps.Operation, controlPlanes map[string]talos.Node,
) (run workload.CanaryRun, progress nodeops.Canary) {
	if !machine.Status.NodeRef.IsDefined() {
		return run, nodeops.Canary{Obstacle: "the Machine has no Node"}
	}

	ctx, cancel := context.WithTimeout(ctx, 2*scope.KubernetesTimeout)
	defer cancel()

	record := &facts.State.Record

	run, err := prepareCanary(ctx, s, machine, facts, controlPlanes[machine.Name])
	if err == nil {
		progress, err = run.Observe(ctx)
	}

	if runEnded := record.Canary.Result != nil; err == nil && runEnded && len(record.Work.LeaderElected) > 0 {
		progress.Untested, progress.PassedElsewhere, err = untestedLeaders(ctx, s, run.Client, machine.Name, &record.Work, controlPlanes)
	}

	if err != nil {
		return run, nodeops.Canary{Obstacle: err.Error()}
	}

	return run, progress
}

// prepareCanary returns the settings and the client for a run of the canary pod. For the run before the change, it also
// checks that the Node can run the pod, and before a Talos upgrade it chooses the class of the pod's test volume.
func prepareCanary(ctx context.Context, s *scope.Scope, machine *clusterv1.Machine, facts *steps.Operation, node talos.Node) (run workload.CanaryRun, err error) {
	record := &facts.State.Record
	settings := facts.Settings.Canary
	ownServer, _ := facts.Disruption.APIServers.Split(machine.Name)

	run = workload.CanaryRun{
		Name: record.CanaryName(machine.Name), Namespace: settings.Namespace, Image: settings.Image, Node: s.NodeName(machine),
		Timeout: facts.CanaryTimeout(), StorageClass: record.Canary.StorageClass,
	}

	run.Client, err = canaryClient(ctx, s, node, ownServer.Responded)
	if err != nil || (record.Step != nodeops.StepPull && record.Step != nodeops.StepCanaryBefore) {
		return run, err
	}

	err = workload.CheckCanaryCanRun(ctx, run.Client, run.Node)
	if err == nil && record.Work.Kind == nodeops.KindUpgrade {
		run.StorageClass, err = workload.CanaryStorageClass(ctx, run.Client, run.Node, settings.StorageClass)
	}

	return run, err
}

// canaryClient returns a client for the node's own API server if that responds, so that no other can hide its failure.
func canaryClient(ctx context.Context, s *scope.Scope, node talos.Node, ownServerResponds bool) (kubernetes.Interface, error) {
	if !ownServerResponds {
		return s.Clientset(ctx)
	}

	server, err := workload.NewAPIServer(ctx, s.Client, s.Key, node.APIServerAddress())
	if err != nil {
		return nil, err
	}

	return server.Clientset(), nil
}

// untestedLeaders returns the leader-elected components that the canary could not test, because their leader runs on a
// node without the change. passedElsewhere is true if the canary has already passed on another control-plane node.
func untestedLeaders(
	ctx context.Context, s *scope.Scope, clientset kubernetes.Interface, machine string, work *nodeops.Work, controlPlanes map[string]talos.Node,
) (untested []string, passedElsewhere bool, _ error) {
	machines, err := s.Machines(ctx)
	if err != nil {
		return nil, false, err
	}

	changedHosts := []string{controlPlanes[machine].Hostname}
	othersFollow := false

	for i := range machines {
		m := &machines[i]
		if m.Name == machine || !util.IsControlPlaneMachine(m) {
			continue
		}

		state, _ := s.Memory.StateOf(m) // the scheduler reports an unreadable state

		if passed := state.History.Canary == work.Signature; passed || state.History.Verified[work.Kind] == work.Signature {
			passedElsewhere = passedElsewhere || passed
			changedHosts = append(changedHosts, controlPlanes[m.Name].Hostname)
		} else if s.Memory.Result(m.Name).Work.Signature == work.Signature {
			othersFollow = true
		}
	}

	// Nothing stays untested if a later node's canary is still to run, or if all control-plane nodes have the change.
	if othersFollow || len(changedHosts) >= len(controlPlanes) {
		return nil, passedElsewhere, nil
	}

	for _, component := range work.LeaderElected {
		leader, err := workload.LeaderHost(ctx, clientset, component)
		if err != nil {
			return nil, false, err
		}

		if !slices.ContainsFunc(changedHosts, func(host string) bool { return sameHost(host, leader) }) {
			untested = append(untested, component)
		}
	}

	return untested, passedElsewhere, nil
}

// sameHost compares two host names without their domains.
func sameHost(a, b string) bool {
	a, _, _ = strings.Cut(a, ".")
	b, _, _ = strings.Cut(b, ".")

	return a != "" && strings.EqualFold(a, b)
}

// startCanary starts the canary pod, and its peer pod on another Node unless the action says to do without.
func startCanary(ctx context.Context, s *scope.Scope, run workload.CanaryRun, action steps.StartCanary) error {
	if action.WithoutPeer {
		return run.Start(ctx, "")
	}

	nodes, err := s.WorkloadNodes(ctx)
	if err != nil {
		return err
	}

	return run.Start(ctx, workload.PeerNode(nodes, run.Node))
}

// startCanaryMeanwhile starts the canary pod while the caller pulls images, and returns a function that stops the attempt.
// StepCanaryBefore completes the run, and reports any error.
func startCanaryMeanwhile(ctx context.Context, s *scope.Scope, run workload.CanaryRun) (stop func()) {
	ctx, cancel := context.WithTimeout(ctx, run.Timeout)

	var starting sync.WaitGroup

	starting.Go(func() {
		_ = wait.PollUntilContextCancel(ctx, time.Second, true, func(ctx context.Context) (bool, error) {
			if err := startCanary(ctx, s, run, steps.StartCanary{}); err != nil {
				return false, err
			}

			progress, err := run.Observe(ctx)

			return !progress.AwaitsPeerPod, err
		})
	})

	return func() {
		cancel()
		starting.Wait()
	}
}
