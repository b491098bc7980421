// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/util/retry"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util/conditions"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/nodeops/schedule"
	"github.com/maesh-dev/ichor/test/framework/builder"
	"github.com/maesh-dev/ichor/test/framework/scale"
	"github.com/maesh-dev/ichor/test/framework/stage"
)

// storageBench is a cluster of three nodes with a real API server, and the control-plane manager as a process with its
// default flags.
type storageBench struct {
	*operations

	storage *bootstrapv1.TalosStorage
	volumes *volumeCluster
}

// measureStorageReads measures the cost of reading Longhorn's objects. The controllers must read them from the API
// server before they permit a disruption, but only from their cache while they wait.
func measureStorageReads(ctx context.Context, s sizes) ([]result, error) {
	return withManager(ctx, stage.Options{}, func(o *operations) ([]result, error) {
		b := &storageBench{operations: o}

		if err := b.createCluster(ctx); err != nil {
			return nil, err
		}

		check, err := b.volumes.measureChecks(ctx, s)
		if err != nil {
			return nil, err
		}

		controllers, err := b.measureControllers(ctx, s)

		return append(check, controllers...), err
	})
}

func (b *storageBench) createCluster(ctx context.Context) error {
	b.storage = &bootstrapv1.TalosStorage{ObjectMeta: b.meta()}
	b.storage.Spec.ClusterName = b.key.Name
	b.storage.Spec.Preset = bootstrapv1.StoragePresetLonghornV1
	b.storage.Spec.Volume.Type = bootstrapv1.StorageVolumeDirectory

	cluster := builder.Cluster(b.key.Name).On(builder.Sim{Fidelity: "Full"}).ControlPlane(builder.ControlPlane(b.key.Name, "cp", 1))
	if err := b.create(ctx, builder.Objects(builder.These{b.storage}, cluster, builder.Machine(b.key.Name, "w1"), builder.Machine(b.key.Name, "w2"))...); err != nil {
		return err
	}

	if err := b.awaitPlan(ctx, func(s schedule.Summary) bool { return s.UpToDate == storageReplicas }); err != nil {
		return err
	}

	config, err := stage.KubernetesConfig(ctx, b.Client, b.key)
	if err != nil {
		return err
	}

	// The endpoint of a cluster that has just started can still drop connections.
	return retry.OnError(wait.Backoff{Steps: 5, Duration: 2 * time.Second}, func(error) bool { return true }, func() (err error) {
		b.volumes, err = newVolumeCluster(ctx, config)

		return err
	})
}

// measureControllers makes Longhorn block a node reboot and a Machine deletion. It counts the controllers' list
// requests for Longhorn objects while both wait, and when the deletion is finally permitted.
func (b *storageBench) measureControllers(ctx context.Context, s sizes) ([]result, error) {
	progress("blocking a reboot and a deletion")

	if err := b.block(ctx); err != nil {
		return nil, err
	}

	waiting, err := b.countLists(ctx, func() error {
		period, cancel := context.WithTimeout(ctx, s.storageWait)
		defer cancel()

		return b.volumes.write(period)
	})
	if err != nil {
		return nil, err
	}

	permitting, err := b.countLists(ctx, func() error {
		if err := b.Client.Patch(ctx, b.storage, mergePatch(`{"spec":{"delete":{"strategy":"WaitHealthy"}}}`)); err != nil {
			return err
		}

		return b.awaitEvacuation(ctx, controlplanev1.StorageEvacuatedReason)
	})
	memory, memoryErr := scale.MemoryOf(b.ControlPlane.PID())
	prefix := fmt.Sprintf("%d volumes: ", s.volumes)

	return []result{
		limited(prefix+"lists while waiting", waiting, units, 0, "a reboot, a deletion and the TalosStorage status, for "+s.storageWait.String()),
		informational(prefix+"lists to permit a deletion", permitting, units, "pages of volumes, engines and replicas"),
		limited(prefix+"peak memory", float64(memory.Peak)/megabyte, mega, maxResident, "the manager with its cache and a fresh check"),
	}, errors.Join(err, memoryErr)
}

// block marks one replica on w2 as failed, so that a reboot of w1 is unsafe. Deleting w2 is blocked too, because no
// node can take its other replicas.
func (b *storageBench) block(ctx context.Context) error {
	if err := errors.Join(
		b.volumes.patch(ctx, "replicas/"+volumeName(0)+"-r-2", `{"spec":{"failedAt":"2026-01-02T00:00:00Z"}}`),
		requestReboot(ctx, b.Client, client.ObjectKeyFromObject(b.machine("w1"))),
	); err != nil {
		return err
	}

	if err := b.awaitPlan(ctx, func(s schedule.Summary) bool { return s.Reason == controlplanev1.StorageUnsafeReason }); err != nil {
		return err
	}

	if err := b.Client.Delete(ctx, b.machine("w2")); err != nil {
		return err
	}

	return b.awaitEvacuation(ctx, controlplanev1.StorageWaitingForCapacityReason)
}

func (b *storageBench) countLists(ctx context.Context, during func() error) (float64, error) {
	before, beforeErr := b.volumes.listRequests(ctx)
	duringErr := during()
	after, err := b.volumes.listRequests(ctx)

	return after - before, errors.Join(beforeErr, duringErr, err)
}

func (b *storageBench) machine(name string) *clusterv1.Machine {
	return &clusterv1.Machine{ObjectMeta: metav1.ObjectMeta{Namespace: b.key.Namespace, Name: name}}
}

func (b *storageBench) awaitEvacuation(ctx context.Context, reason string) error {
	machine := b.machine("w2")

	err := wait.PollUntilContextTimeout(ctx, clusterPoll, operationsTimeout, true, func(ctx context.Context) (bool, error) {
		err := b.Client.Get(ctx, client.ObjectKeyFromObject(machine), machine)

		return conditions.GetReason(machine, controlplanev1.MachineStorageEvacuatedCondition) == reason, err
	})
	if err != nil {
		return fmt.Errorf("wait for %s instead of %q: %w", reason, conditions.GetMessage(machine, controlplanev1.MachineStorageEvacuatedCondition), err)
	}

	return nil
}
