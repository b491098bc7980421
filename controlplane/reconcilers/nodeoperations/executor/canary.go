// SPDX-License-Identifier: Apache-2.0

package executor

import (
	"context"
	"errors"
	"slices"
	"strings"

	"k8s.io/client-go/kubernetes"
	"sigs.k8s.io/cluster-api/util"

	"github.com/maesh-dev/ichor/controlplane/reconcilers/nodeoperations/scope"
	"github.com/maesh-dev/ichor/internal/adapter/workload"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/steps"
)

type canaryRunner struct{ *operation }

// observeCanary reads the canary's current run. Before the change, it first checks that the node can run one, and chooses its storage class.
func (o canaryRunner) observeCanary(ctx context.Context) (err error) {
	if !o.machine.Status.NodeRef.IsDefined() {
		return errors.New("the Machine has no Node")
	}

	ctx, cancel := context.WithTimeout(ctx, 2*scope.KubernetesTimeout)
	defer cancel()

	record, settings := &o.facts.State.Record, o.facts.Settings.Canary
	run := &o.canaryRun

	*run = workload.CanaryRun{
		Name: record.CanaryName(o.machine.Name), Namespace: settings.Namespace, Image: settings.Image, Node: o.nodeName(),
		Timeout: o.facts.CanaryTimeout(), StorageClass: record.Canary.StorageClass,
	}

	run.Client, err = o.canaryClient(ctx)
	if err == nil && record.Step == nodeops.StepCanaryBefore {
		err = workload.CheckCanaryCanRun(ctx, run.Client, run.Node)
	}

	if err == nil && record.Step == nodeops.StepCanaryBefore && record.Work.Kind == nodeops.KindUpgrade {
		run.StorageClass, err = workload.CanaryStorageClass(ctx, run.Client, run.Node, settings.StorageClass)
	}

	if err == nil {
		o.facts.Canary, err = run.Observe(ctx)
	}

	if err == nil && len(record.Work.Elected) > 0 && record.Canary.Result != nil {
		err = o.observeLeaders(ctx)
	}

	return err
}

// canaryClient returns a client for the node's own API server if it responds, so that another node's API server cannot hide a failure.
func (o canaryRunner) canaryClient(ctx context.Context) (kubernetes.Interface, error) {
	if own, _ := o.facts.Disruption.APIServers.Split(o.machine.Name); !own.Responded {
		return o.scope.Clientset(ctx)
	}

	server, err := workload.NewAPIServer(ctx, o.scope.Client, o.scope.Key, o.safety.ControlPlanes[o.machine.Name].APIServerAddress())
	if err != nil {
		return nil, err
	}

	return server.Clientset(), nil
}

// observeLeaders finds the leader-elected components that the canary could not test, because their leader runs on a node without the change. It
// reports none while another control-plane node is still to get the change.
func (o canaryRunner) observeLeaders(ctx context.Context) error {
	machines, err := o.scope.Machines(ctx)
	if err != nil {
		return err
	}

	work := &o.facts.State.Record.Work
	changedHosts := []string{o.safety.ControlPlanes[o.machine.Name].Hostname}
	othersFollow := false

	for i := range machines {
		m := &machines[i]
		if m.Name == o.machine.Name || !util.IsControlPlaneMachine(m) {
			continue
		}

		state, _ := o.scope.Memory.StateOf(m) // the scheduler reports an unreadable state

		if passed := state.History.Canary == work.Signature; passed || state.History.Verified[work.Kind] == work.Signature {
			o.facts.Canary.PassedElsewhere = o.facts.Canary.PassedElsewhere || passed
			changedHosts = append(changedHosts, o.safety.ControlPlanes[m.Name].Hostname)
		} else if o.scope.Memory.Result(m.Name).Work.Signature == work.Signature {
			othersFollow = true
		}
	}

	if othersFollow || len(changedHosts) >= len(o.safety.ControlPlanes) {
		return nil
	}

	for _, component := range work.Elected {
		leader, err := workload.LeaderHost(ctx, o.canaryRun.Client, component)
		if err != nil {
			return err
		}

		if !slices.ContainsFunc(changedHosts, func(host string) bool { return sameHost(host, leader) }) {
			o.facts.Canary.Untested = append(o.facts.Canary.Untested, component)
		}
	}

	return nil
}

// sameHost compares two host names without their domains.
func sameHost(a, b string) bool {
	a, _, _ = strings.Cut(a, ".")
	b, _, _ = strings.Cut(b, ".")

	return a != "" && strings.EqualFold(a, b)
}

func (o canaryRunner) startCanary(ctx context.Context, action steps.StartCanary) error {
	if action.WithoutPeer {
		return o.canaryRun.Start(ctx, "")
	}

	nodes, err := o.scope.WorkloadNodes(ctx)
	if err != nil {
		return err
	}

	return o.canaryRun.Start(ctx, workload.PeerNode(nodes, o.canaryRun.Node))
}
