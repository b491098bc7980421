// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"errors"
	"fmt"

	"golang.org/x/sync/errgroup"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/test/framework/stage"
)

const maxUpgradeGrowth = 1.5

// measureUpgrades measures a Talos upgrade of all workers, in a large cluster and in one a tenth of its size.
func measureUpgrades(ctx context.Context, s sizes) ([]result, error) {
	var used [2]usage

	for i, workers := range []int{s.fleet / 10, s.fleet} {
		err := withFleet(ctx, stage.Options{}, workers, s.profiles, func(m *meter) (err error) {
			used[i], err = m.measureUpgrade(ctx)

			return err
		})
		if err != nil {
			return nil, err
		}
	}

	growth := fmt.Sprintf("upgrade, %d to %d workers: ", s.fleet/10, s.fleet)
	small, large := used[0], used[1]

	return []result{
		limited(growth+"CPU time per node", float64(large.cpu)/float64(small.cpu), times, maxUpgradeGrowth, fmt.Sprintf("%v and %v", small.cpu, large.cpu)),
		limited(growth+"writes per node", large.writes/small.writes, times, maxUpgradeGrowth, fmt.Sprintf("%.1f and %.1f", small.writes, large.writes)),
		limited(fmt.Sprintf("upgrade of %d workers: peak memory", s.fleet), large.peakMegabytes, mega, maxFleetMegabytes, ""),
	}, nil
}

func (m *meter) measureUpgrade(ctx context.Context) (used usage, _ error) {
	controlPlane := &controlplanev1.TalosControlPlane{ObjectMeta: metav1.ObjectMeta{Namespace: m.key.Namespace, Name: "cp"}}
	budgetErr := m.Client.Patch(ctx, controlPlane, mergePatch(`{"spec":{"nodeOperations":{"maxUnavailableWorkers":"10%"}}}`))

	workload, err := stage.Kubernetes(ctx, m.Client, m.key)
	if err := errors.Join(budgetErr, err); err != nil {
		return usage{}, err
	}

	group, ctx := errgroup.WithContext(ctx)
	upgrading, stop := context.WithCancel(ctx)

	// Skip the first worker, whose own kubelet reports its boots.
	group.Go(func() error { return reportBoots(upgrading, workload, m.workers[1:]) })
	group.Go(func() (err error) {
		defer stop()

		used, err = m.measure(ctx, "upgrade", func() error {
			_, err := m.upgradeWorkers(ctx)

			return err
		})

		return err
	})

	err = group.Wait()

	return used, err
}
