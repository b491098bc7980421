// SPDX-License-Identifier: Apache-2.0

package shutdown

import (
	"context"
	"fmt"

	"golang.org/x/sync/errgroup"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util/conditions"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/maesh-dev/ichor/internal/controller/objects"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/power"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

const skipRemediation = clusterv1.MachineSkipRemediationAnnotation

// protect makes health checks skip each Machine.
func (r *Runner) protect(ctx context.Context) error {
	unprotected := func(m *clusterv1.Machine) bool { return !metav1.HasAnnotation(m.ObjectMeta, skipRemediation) }

	return r.annotate(ctx, r.Objects, unprotected, func(string) *string { return new(power.RemediationSuspended) })
}

// release undoes protect, once Cluster API has seen that the Nodes are back. A health check would otherwise count the
// whole time for which they were off.
func (r *Runner) release(ctx context.Context) (waitsFor string, _ error) {
	var unready []string

	for i := range r.Objects {
		m := &r.input.Machines[i]

		if m.Boot.Runs() && m.NodeName != "" && !m.Excused && !conditions.IsTrue(&r.Objects[i], clusterv1.MachineNodeReadyCondition) {
			unready = append(unready, m.Name)
		}
	}

	if len(unready) > 0 && r.input.Now.Sub(r.record.Since) <= r.input.RestartTimeout {
		return "waiting for Cluster API to see the Node of Machine " + prose.Names(unready), nil
	}

	// The cache may not show what protect has just written.
	live := &clusterv1.MachineList{}
	if err := r.Scope.APIReader.List(ctx, live, client.InNamespace(r.tcp.Namespace), client.MatchingLabels{clusterv1.ClusterNameLabel: r.Scope.Key.Name}); err != nil {
		return "", fmt.Errorf("list Machines: %w", err)
	}

	protected := func(m *clusterv1.Machine) bool { return m.Annotations[skipRemediation] == power.RemediationSuspended }

	return "", r.annotate(ctx, live.Items, protected, func(machine string) *string {
		if r.inMaintenance[machine] { // its request may not have reached the Machine yet
			return new(nodeops.RemediationSuspended)
		}

		return nil
	})
}

// annotate sets the skip-remediation annotation of the selected Machines, or removes it where the value is nil.
func (r *Runner) annotate(ctx context.Context, machines []clusterv1.Machine, selects func(*clusterv1.Machine) bool, valueOf func(machine string) *string) error {
	var patches errgroup.Group

	patches.SetLimit(parallelCalls)

	for i := range machines {
		if m := &machines[i]; selects(m) {
			patches.Go(func() error {
				return client.IgnoreNotFound(objects.Annotate(ctx, r.Scope.Client, m.DeepCopy(), map[string]*string{skipRemediation: valueOf(m.Name)}))
			})
		}
	}

	if err := patches.Wait(); err != nil {
		return fmt.Errorf("annotate a Machine: %w", err)
	}

	return nil
}
