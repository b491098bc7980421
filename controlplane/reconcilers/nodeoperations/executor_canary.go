// SPDX-License-Identifier: Apache-2.0

package nodeoperations

import (
	"context"
	"errors"
	"slices"
	"strings"

	"k8s.io/client-go/kubernetes"
	"sigs.k8s.io/cluster-api/util"

	"github.com/maesh-dev/ichor/internal/adapter/workload"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/steps"
)

// observeCanary reads the current run. Before the change, it first finds out whether there can be one, and with which volume.
func (o *operation) observeCanary(ctx context.Context) (err error) {
	if !o.machine.Status.NodeRef.IsDefined() {
		return errors.New("the Machine has no Node")
	}

	ctx, cancel := context.WithTimeout(ctx, 2*kubernetesTimeout)
	defer cancel()

	record, settings := &o.State.Record, o.Settings.Canary
	run := &o.canaryRun

	*run = workload.CanaryRun{
		Name: record.CanaryName(o.machine.Name), Namespace: settings.Namespace, Image: settings.Image, Node: o.nodeName(o.machine),
		Timeout: o.CanaryTimeout(), StorageClass: record.Canary.StorageClass,
	}

	run.Client, err = o.canaryClient(ctx)
	if err == nil && record.Step == nodeops.StepCanaryBefore {
		err = workload.CheckCanaryCanRun(ctx, run.Client, run.Node)
	}

	if err == nil && record.Step == nodeops.StepCanaryBefore && record.Work.Kind == nodeops.KindUpgrade {
		run.StorageClass, err = workload.CanaryStorageClass(ctx, run.Client, run.Node, settings.StorageClass)
	}

	if err == nil {
		o.Canary, err = run.Observe(ctx)
	}

	if err == nil && len(record.Work.Elected) > 0 && record.Canary.Result != nil {
		err = o.observeLeaders(ctx)
	}

	return err
}

// canaryClient goes through the node's own API server if the manager reaches it, so that no unchanged one covers for it.
func (o *operation) canaryClient(ctx context.Context) (kubernetes.Interface, error) {
	if own, _ := o.Disruption.APIServers.Split(o.machine.Name); !own.Responded {
		return o.clientset(ctx)
	}

	server, err := workload.NewAPIServer(ctx, o.Client, o.key, apiAddress(o.safety.controlPlanes[o.machine.Name]))
	if err != nil {
		return nil, err
	}

	return server.Clientset(), nil
}

// observeLeaders finds out whether the components that served the canary have the change.
func (o *operation) observeLeaders(ctx context.Context) error {
	machines, err := o.machines(ctx)
	if err != nil {
		return err
	}

	work := &o.State.Record.Work
	changedHosts := []string{o.safety.controlPlanes[o.machine.Name].Hostname}
	othersFollow := false

	for i := range machines {
		m := &machines[i]
		if m.Name == o.machine.Name || !util.IsControlPlaneMachine(m) {
			continue
		}

		state, _ := o.shared.stateOf(m) // the scheduler reports an unreadable state

		if passed := state.History.Canary == work.Signature; passed || state.History.Verified[work.Kind] == work.Signature {
			o.Canary.PassedElsewhere = o.Canary.PassedElsewhere || passed
			changedHosts = append(changedHosts, o.safety.controlPlanes[m.Name].Hostname)
		} else if o.shared.result(m.Name).Work.Signature == work.Signature {
			othersFollow = true
		}
	}

	if othersFollow || len(changedHosts) >= len(o.safety.controlPlanes) {
		return nil
	}

	for _, component := range work.Elected {
		leader, err := workload.LeaderHost(ctx, o.canaryRun.Client, component)
		if err != nil {
			return err
		}

		if !slices.ContainsFunc(changedHosts, func(host string) bool { return sameHost(host, leader) }) {
			o.Canary.Untested = append(o.Canary.Untested, component)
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

func (o *operation) startCanary(ctx context.Context, action steps.StartCanary) error {
	if action.WithoutPeer {
		return o.canaryRun.Start(ctx, "")
	}

	nodes, err := o.workloadNodes(ctx)
	if err != nil {
		return err
	}

	return o.canaryRun.Start(ctx, workload.PeerNode(nodes, o.canaryRun.Node))
}
