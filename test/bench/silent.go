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
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/schedule"
	"github.com/maesh-dev/ichor/test/framework/scale"
	"github.com/maesh-dev/ichor/test/sim/talossim"
)

const (
	// maxSilentRatio limits the time until an operation starts beside silent namespaces, as a multiple of its usual time.
	maxSilentRatio = 2

	// The reboots of one measurement are spread over more than the manager's poll interval.
	silentRounds = 10
	silentPause  = 2 * time.Second

	silentWorkers = 2
)

// measureSilent times the start of a healthy cluster's reboots: alone, and beside namespaces whose nodes drop all packets.
func measureSilent(ctx context.Context, s sizes) ([]result, error) {
	return withOperations(ctx, 1, func(o *operations) (results []result, _ error) {
		// The first reboot of a new cluster also waits for caches and connections.
		if _, err := o.meanStart(ctx, 1); err != nil {
			return nil, err
		}

		usual, err := o.meanStart(ctx, silentRounds)
		if err != nil {
			return nil, err
		}

		silent := 0

		for _, count := range []int{s.silent / 3, s.silent} {
			if err := o.addSilent(ctx, silent, count); err != nil {
				return nil, err
			}

			silent = count

			took, err := o.meanStart(ctx, silentRounds)
			if err != nil {
				return nil, err
			}

			results = append(results, limited(fmt.Sprintf("start of a reboot beside %d silent namespaces", count), float64(took)/float64(usual), times, maxSilentRatio,
				fmt.Sprintf("%v against %v", took.Round(time.Millisecond), usual.Round(time.Millisecond))))
		}

		return results, nil
	})
}

// addSilent creates a cluster in each namespace of a range, silences its nodes, and waits until the manager has noticed.
func (o *operations) addSilent(ctx context.Context, from, to int) error {
	var added []*operations

	for i := from; i < to; i++ {
		other := &operations{Stage: o.Stage, key: client.ObjectKey{Namespace: fmt.Sprint("silent", i), Name: o.key.Name}}
		namespace := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: other.key.Namespace}}

		if err := errors.Join(o.Client.Create(ctx, namespace), other.create(ctx, clusterWith(other.key.Name, silentWorkers)...)); err != nil {
			return err
		}

		added = append(added, other)
	}

	for _, other := range added {
		if err := other.awaitPlan(ctx, func(s schedule.Summary) bool { return s.UpToDate == silentWorkers+1 }); err != nil {
			return err
		}
	}

	for _, other := range added {
		for _, node := range o.Farm.World(other.key).Nodes() {
			node.SetFaults(talossim.Faults{BlackHole: true})
		}
	}

	progress("%d namespaces are silent", to)

	return scale.Pause(ctx, healthInterval)
}

// meanStart reboots the worker several times, and returns the mean time from a request to the record of its operation.
func (o *operations) meanStart(ctx context.Context, rounds int) (time.Duration, error) {
	var total time.Duration

	worker := client.ObjectKey{Namespace: o.key.Namespace, Name: o.workers[0].Name()}

	for range rounds {
		begin := time.Now()
		if err := requestReboot(ctx, o.Client, worker); err != nil {
			return 0, err
		}

		if err := o.awaitOperation(ctx, worker, true); err != nil {
			return 0, err
		}

		total += time.Since(begin)

		if err := errors.Join(o.awaitOperation(ctx, worker, false), scale.Pause(ctx, silentPause)); err != nil {
			return 0, err
		}
	}

	return total / time.Duration(rounds), nil
}

// awaitOperation waits until a Machine has an operation, or has none.
func (o *operations) awaitOperation(ctx context.Context, key client.ObjectKey, running bool) error {
	return wait.PollUntilContextTimeout(ctx, 10*time.Millisecond, operationsTimeout, true, func(ctx context.Context) (bool, error) {
		machine := &clusterv1.Machine{}
		if err := o.Client.Get(ctx, key, machine); err != nil {
			return false, err
		}

		state, err := nodeops.StateOf(machine)

		return state.Running() == running, err
	})
}
