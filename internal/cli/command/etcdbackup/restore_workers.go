// SPDX-License-Identifier: Apache-2.0

package etcdbackup

import (
	"context"
	"fmt"
	"slices"

	"github.com/siderolabs/gen/xslices"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/maesh-dev/ichor/internal/adapter/talos"
	"github.com/maesh-dev/ichor/internal/cli/inspect/analysis"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// skippedForRestore is the value of Cluster API's skip-remediation annotation that a restore sets.
const skippedForRestore = "ichor-etcd-restore"

// protectWorkers suspends the remediation of all workers. One that joined after the snapshot has no Node in it, so a
// MachineHealthCheck would delete it, and the storage hooks would agree, as Longhorn has forgotten its replicas too.
func (r *restoration) protectWorkers(ctx context.Context) error {
	workers, err := r.workers(ctx)
	if err != nil {
		return err
	}

	for i := range workers {
		worker := &workers[i]

		// Keep a value that someone else set. A node operation's value is replaced, because the operation would remove it.
		if value, set := worker.Annotations[clusterv1.MachineSkipRemediationAnnotation]; set && value != nodeops.RemediationSuspended {
			continue
		}

		if err := r.annotate(ctx, worker, clusterv1.MachineSkipRemediationAnnotation, skippedForRestore); client.IgnoreNotFound(err) != nil {
			return fmt.Errorf("suspend the remediation of Machine %s: %w", worker.Name, err)
		}
	}

	return nil
}

func (r *restoration) reportProtectedWorkers(ctx context.Context) error {
	workers, err := r.workers(ctx)

	protected := xslices.Filter(workers, func(m clusterv1.Machine) bool {
		return m.Annotations[clusterv1.MachineSkipRemediationAnnotation] == skippedForRestore
	})
	if len(protected) > 0 {
		names := xslices.Map(protected, func(m clusterv1.Machine) string { return m.Name })
		annotate := slices.Concat([]string{"kubectl", "annotate"}, r.etcd.Kubectl, []string{"-n", r.etcd.Cluster.Namespace, "machines." + clusterv1.GroupVersion.Group})
		r.etcd.report("Remediation of the workers is suspended. Once their Nodes and volumes are back, run in the management cluster: %s",
			prose.ShellWords(slices.Concat(annotate, names, []string{clusterv1.MachineSkipRemediationAnnotation + "-"})...))
	}

	return err
}

func (r *restoration) workers(ctx context.Context) ([]clusterv1.Machine, error) {
	machines, err := analysis.ListMachines(ctx, r.etcd.Client, r.etcd.Cluster)

	return slices.DeleteFunc(machines, func(m clusterv1.Machine) bool { return util.IsControlPlaneMachine(&m) }), err
}

// workerNodes returns the names of the Nodes that outlast the restore. A Machine that has adopted its host during the
// outage has no Node yet, so its node is queried.
func (r *restoration) workerNodes(ctx context.Context) (names []string, _ error) {
	workers, err := r.workers(ctx)
	if err != nil {
		return nil, err
	}

	var unlinked []clusterv1.Machine

	for _, m := range workers {
		switch {
		case !m.DeletionTimestamp.IsZero():
		case m.Status.NodeRef.IsDefined():
			names = append(names, m.Status.NodeRef.Name)
		default:
			unlinked = append(unlinked, m)
		}
	}

	names = append(names, xslices.Map(r.survivors, func(m talos.Machine) string { return m.NodeName })...)
	reported, err := r.nodeNames(ctx, analysis.Locate(ctx, r.etcd.Client, unlinked))

	return slices.DeleteFunc(append(names, reported...), func(name string) bool { return name == "" }), err
}
