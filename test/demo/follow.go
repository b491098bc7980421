// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"fmt"
	"time"

	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/utils/ptr"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
)

const (
	// stepTimeout bounds each wait, with room for a busy machine.
	stepTimeout = 10 * time.Minute

	pollPeriod = 200 * time.Millisecond
)

// follow polls a status until it is done, and prints each distinct line once.
func (s *show) follow(status func(context.Context) (line string, done bool, err error)) error {
	begin := time.Now()
	last := ""
	printed := map[string]bool{"": true}

	fmt.Fprintln(out)
	defer fmt.Fprintln(out)

	err := wait.PollUntilContextTimeout(s.ctx, pollPeriod, stepTimeout, true, func(ctx context.Context) (done bool, err error) {
		if last, done, err = status(ctx); !printed[last] {
			printed[last] = true
			fmt.Fprintf(out, "%4.0f s  %s\n", time.Since(begin).Seconds(), last)
		}

		return done, err
	})
	if err != nil {
		return fmt.Errorf("%w; last status: %s", err, last)
	}

	return nil
}

// followPlan follows status.plan of the TalosControlPlane.
func (s *show) followPlan(done func(*controlplanev1.TalosControlPlane) bool) error {
	return s.follow(func(ctx context.Context) (string, bool, error) {
		tcp := &controlplanev1.TalosControlPlane{}
		if err := s.client.Get(ctx, client.ObjectKey{Namespace: namespace, Name: controlPlane}, tcp); err != nil {
			return "", false, err
		}

		// Just after a change, status.plan still reports the previous state.
		if tcp.Status.Plan.Reason == controlplanev1.PlanUpToDateReason {
			return "", done(tcp), nil
		}

		return tcp.Status.Plan.Message, done(tcp), nil
	})
}

func (s *show) upToDate(talos string) func(*controlplanev1.TalosControlPlane) bool {
	want := controlplanev1.NodesStatus{TalosVersion: talos, Progress: fmt.Sprintf("%d/%[1]d", s.controlPlanes+workers)}

	return func(tcp *controlplanev1.TalosControlPlane) bool {
		return tcp.Status.Nodes == want && tcp.Status.Plan.Reason == controlplanev1.PlanUpToDateReason &&
			int(ptr.Deref(tcp.Status.ReadyReplicas, 0)) == s.controlPlanes
	}
}

// machineNames returns the sorted names of the matching Machines. Their Nodes have the same names.
func machineNames(ctx context.Context, c client.Reader, labels client.MatchingLabels) ([]string, error) {
	list := &clusterv1.MachineList{}
	if err := c.List(ctx, list, client.InNamespace(namespace), labels); err != nil {
		return nil, err
	}

	names := make([]string, len(list.Items))
	for i := range list.Items {
		names[i] = list.Items[i].Name
	}

	return names, nil
}

func workerNames(ctx context.Context, c client.Reader) ([]string, error) {
	return machineNames(ctx, c, client.MatchingLabels{clusterv1.MachineDeploymentNameLabel: deployment})
}
