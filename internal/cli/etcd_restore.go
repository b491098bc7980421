// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"io"
	"os"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/rollout"
	"github.com/maesh-dev/ichor/internal/secrets"
	"github.com/maesh-dev/ichor/internal/snapshot"
	"github.com/maesh-dev/ichor/internal/workload"
)

// restore declares etcd lost. The controller then creates a Machine and runs all its checks for a bootstrap, but leaves the call to this
// command. The restore counts as done only when an API server serves the data.
func (e *etcdCommand) restore(ctx context.Context, name string) error {
	file, err := os.Open(name)
	if err != nil {
		return err
	}
	defer file.Close() //nolint:errcheck // It is only read.

	hash := sha256.New()

	size, err := io.Copy(hash, snapshot.Verified(file))
	if err != nil {
		return fmt.Errorf("%s: %w; use another snapshot", name, err)
	}

	if err := e.beginRestore(ctx, hex.EncodeToString(hash.Sum(nil))); err != nil {
		return &findingError{err}
	}

	var uploadedInBoot string

	err = wait.PollUntilContextCancel(ctx, time.Second, true, func(ctx context.Context) (bool, error) {
		done, err := e.advanceRestore(ctx, io.NewSectionReader(file, 0, size), &uploadedInBoot)
		if err != nil {
			e.report("Retrying: %v", err)
		}

		return done, nil
	})
	if err != nil {
		return fmt.Errorf("the restore has not finished; check talosctl logs etcd, and run the command again: %w", err)
	}

	before := e.tcp.DeepCopy()
	delete(e.tcp.Annotations, controlplanev1.EtcdRestoreAnnotation)
	e.report("Restored etcd of Cluster %s. Delete the Node objects of the lost Machines", e.cluster.Name)

	return e.client.Patch(ctx, e.tcp, client.MergeFrom(before))
}

// beginRestore changes nothing unless etcd is lost, or the restore of the same snapshot was interrupted.
func (e *etcdCommand) beginRestore(ctx context.Context, checksum string) error {
	record, err := e.bootstrapRecord(ctx)
	if err != nil {
		return err
	}

	machines := &clusterv1.MachineList{}
	if err := e.client.List(ctx, machines, client.InNamespace(e.cluster.Namespace),
		client.MatchingLabels{clusterv1.ClusterNameLabel: e.cluster.Name}, client.HasLabels{clusterv1.MachineControlPlaneLabel}); err != nil {
		return err
	}

	switch {
	case len(machines.Items) > 0 && e.tcp.Annotations[controlplanev1.EtcdRestoreAnnotation] == checksum:
		return nil
	case workload.Answers(ctx, e.client, client.ObjectKeyFromObject(e.cluster)) == nil:
		return fmt.Errorf("etcd of Cluster %s is alive: its API server responds. Nothing was changed", e.cluster.Name)
	case len(machines.Items) > 0:
		return fmt.Errorf("the snapshot is intact, but control-plane Machine %s may still hold etcd data. If etcd is beyond repair, delete all control-plane Machines first", machines.Items[0].Name)
	}

	before := e.tcp.DeepCopy()
	metav1.SetMetaDataAnnotation(&e.tcp.ObjectMeta, controlplanev1.EtcdLostAnnotation, cmp.Or(record.Machine, e.tcp.Name))
	metav1.SetMetaDataAnnotation(&e.tcp.ObjectMeta, controlplanev1.EtcdRestoreAnnotation, checksum)

	return e.client.Patch(ctx, e.tcp, client.MergeFrom(before))
}

// bootstrapRecord reads the copy on the secrets bundle, which the controller writes first.
func (e *etcdCommand) bootstrapRecord(ctx context.Context) (rollout.BootstrapRecord, error) {
	secret := &corev1.Secret{}
	if err := e.client.Get(ctx, client.ObjectKey{Namespace: e.cluster.Namespace, Name: secrets.BundleName(e.cluster.Name)}, secret); err != nil {
		return rollout.BootstrapRecord{}, fmt.Errorf("read the secrets bundle, without which a snapshot cannot be used: %w", err)
	}

	value := cmp.Or(secret.Annotations[controlplanev1.BootstrapAnnotation], e.tcp.Annotations[controlplanev1.BootstrapAnnotation])

	return rollout.ParseBootstrapMark(value, value != "").Record, nil
}

// advanceRestore uploads the snapshot once in each boot of the node, because a reboot loses an acknowledged request.
func (e *etcdCommand) advanceRestore(ctx context.Context, content io.Reader, uploadedInBoot *string) (done bool, err error) {
	if err := e.client.Get(ctx, client.ObjectKeyFromObject(e.tcp), e.tcp); err != nil {
		return false, err
	}

	record, err := e.bootstrapRecord(ctx)

	switch {
	case err != nil:
		return false, err
	case record.Done && record.Machine != e.tcp.Annotations[controlplanev1.EtcdLostAnnotation]:
		return true, nil
	case e.tcp.Status.Plan.Reason == controlplanev1.PlanControlPlaneLostReason:
		return false, nil
	case e.tcp.Status.Plan.Reason != controlplanev1.PlanWaitingForRestoreReason:
		e.report("%s", e.tcp.Status.Plan.Message)

		return false, nil
	}

	nodes, err := connectNodes(ctx, e.client, e.pool, e.cluster)
	if err != nil {
		return false, err
	}

	node, err := nodes.Probe(ctx, record.Machine)
	if err != nil || node.BootID == *uploadedInBoot {
		return false, err
	}

	if err := nodes.Recover(ctx, record.Machine, content); err != nil {
		return false, err
	}

	*uploadedInBoot = node.BootID

	e.report("Uploaded the snapshot to Machine %s", record.Machine)

	return false, nil
}
