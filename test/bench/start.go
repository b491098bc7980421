// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"

	"github.com/maesh-dev/ichor/internal/core/secrets"
	"github.com/maesh-dev/ichor/test/framework/scale"
)

const (
	startGrowth    = 10
	maxStartGrowth = 12
)

// measureStart compares the start of the bootstrap manager for two sizes of a cluster that has no secrets bundle.
func measureStart(ctx context.Context, world *scale.World, s sizes) ([]result, error) {
	machines := max(s.machines*3/startGrowth, 1)
	small, smallErr := timeStart(ctx, world, machines)
	large, largeErr := timeStart(ctx, world, startGrowth*machines)

	name := fmt.Sprintf("start without a secrets bundle, %d Machines against %d", startGrowth*machines, machines)

	return []result{limited(name, float64(large)/float64(small), times, maxStartGrowth, fmt.Sprintf("%v against %v", large, small))}, errors.Join(smallErr, largeErr)
}

// timeStart returns the time from the launch until a TalosConfig has been reconciled.
func timeStart(ctx context.Context, world *scale.World, machines int) (time.Duration, error) {
	fleet, err := world.NewFleet(ctx, fmt.Sprint("start-", machines))
	if err != nil {
		return 0, err
	}

	// No new bundle is generated for a Cluster that is initialized.
	bundle := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: fleet.Namespace, Name: secrets.BundleName(fleet.Cluster.Name)}}
	initialized := mergePatch(`{"status":{"initialization":{"controlPlaneInitialized":true}}}`)

	if err := errors.Join(world.AddMachines(ctx, fleet, machines), world.Admin.Delete(ctx, bundle), world.Admin.Status().Patch(ctx, fleet.Cluster, initialized)); err != nil {
		return 0, err
	}

	launched := time.Now()

	process, err := world.StartManager(ctx, fleet.Namespace, "--namespace="+fleet.Namespace)
	if err != nil {
		return 0, err
	}

	err = wait.PollUntilContextTimeout(ctx, 50*time.Millisecond, roundTimeout, true, func(ctx context.Context) (bool, error) {
		ended, err := world.Reconciles(ctx, process)

		return ended["talosconfig"] > 0, err
	})

	return time.Since(launched).Round(time.Millisecond), errors.Join(err, process.Stop())
}
