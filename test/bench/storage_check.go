// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/longhornapi"
	"github.com/maesh-dev/ichor/internal/adapter/workload"
	"github.com/maesh-dev/ichor/internal/core/storage"
	"github.com/maesh-dev/ichor/internal/core/storage/checks"
	"github.com/maesh-dev/ichor/internal/core/storage/longhorn"
)

const (
	// freshCheckGoal is in seconds. A check misses it if it awaits a bookmark, which takes the API server up to 2.25.
	freshCheckGoal  = 1
	freshCheckLimit = 3.5

	// maxCheckGrowth limits the time for ten times the volumes. The wait for a bookmark varies widely.
	maxCheckGrowth = 4

	// maxCheckRatio limits a check without a cache, relative to the bare lists.
	maxCheckRatio = 1.3
)

// rebootCheck is the storage check that permits the reboot of a node which has a replica of every volume.
type rebootCheck struct {
	cluster *volumeCluster
	source  longhornapi.Source
	cache   *longhornapi.Cache
	request storage.Request

	// writes counts the changes that the checks had to see.
	writes int

	// otherSystems are the times that the systems other than Longhorn have taken.
	otherSystems []time.Duration
}

// measureChecks creates the volumes. It times the managers' check with a tenth of them and with all, and then the
// check of the CLI, which has no cache.
func (c *volumeCluster) measureChecks(ctx context.Context, s sizes) ([]result, error) {
	ctx, stop := context.WithCancel(ctx)
	defer stop()

	check := &rebootCheck{
		cluster: c, source: longhornapi.Source{Reader: c.client, Config: c.config}, cache: longhornapi.NewCache(time.Hour),
		request: storage.Request{Node: "w1", Policy: storage.PolicyOf(nil)},
	}

	go check.cache.Start(ctx) //nolint:errcheck // It never fails.

	var (
		results []result
		elapsed []time.Duration
	)

	for _, count := range []int{max(s.volumes/10, 1), s.volumes} {
		if err := c.growTo(ctx, count); err != nil {
			return nil, err
		}

		took, figures, err := check.measureCached(ctx, s.storageRounds)
		if err != nil {
			return nil, err
		}

		results = append(results, figures...)
		elapsed = append(elapsed, took)
	}

	uncached, err := check.measureUncached(ctx, s.storageRounds)
	growth := ratio("fresh check: 10x the volumes", float64(elapsed[1])/float64(elapsed[0]), maxCheckGrowth, "")

	return append(results, growth, uncached), err
}

// measureCached times the check of a manager, which watches Longhorn, against bare lists of Longhorn's objects.
func (r *rebootCheck) measureCached(ctx context.Context, rounds int) (time.Duration, []result, error) {
	progress("comparing the fresh check with bare lists")

	key := client.ObjectKey{}
	namespace := r.request.Policy.Namespace

	cached := r.cache.State(ctx, key, namespace, func() (longhornapi.Source, error) { return r.source, nil })
	if _, problem := cached.Unavailable(); problem != "" {
		return 0, nil, errors.New(problem)
	}

	r.otherSystems = nil

	check, bare, err := comparison{
		subject: func() error {
			return r.run(ctx, func() *longhorn.State { return r.cache.Fresh(ctx, key, namespace, r.source) })
		},
		baseline: func() error {
			_, err := r.cluster.bareLists(ctx)

			return err
		},
	}.measure(rounds, 1)
	if err != nil {
		return 0, nil, err
	}

	name := fmt.Sprintf("%d volumes: fresh check", r.cluster.count)

	return check.time, []result{
		limited(name, check.time.Seconds(), second, freshCheckGoal, "all storage systems, after a write").failsAbove(freshCheckLimit),
		informational(name+", other systems", median(r.otherSystems).Seconds(), second, "the part that lists the PersistentVolumes and looks for Ceph"),
		informational(name+" to bare lists", float64(check.time)/float64(bare.time), times, fmt.Sprint("bare lists ", bare.time.Round(time.Millisecond))),
	}, nil
}

// measureUncached times the check of the CLI against bare lists of Longhorn's objects.
func (r *rebootCheck) measureUncached(ctx context.Context, rounds int) (result, error) {
	progress("comparing the check without a cache with bare lists")

	size := 0

	check, bare, err := comparison{
		subject: func() error {
			return r.run(ctx, func() *longhorn.State { return r.source.Read(ctx, r.request.Policy.Namespace) })
		},
		baseline: func() (err error) {
			size, err = r.cluster.bareLists(ctx)

			return err
		},
	}.measure(rounds, 1)

	count := r.cluster.count
	note := fmt.Sprintf("%v, bare lists %v; %.1f KB per volume", check.time.Round(time.Millisecond), bare.time.Round(time.Millisecond), float64(size)/float64(count)/1e3)

	return ratio(fmt.Sprintf("%d volumes: check without a cache", count), float64(check.time)/float64(bare.time), maxCheckRatio, note), err
}

// run changes a volume and then evaluates the reboot. It fails unless the verdict covers all volumes and shows the change.
func (r *rebootCheck) run(ctx context.Context, read func() *longhorn.State) error {
	r.writes++
	claim := fmt.Sprint("claim-", r.writes)

	if err := r.cluster.patch(ctx, "volumes/"+volumeName(0), fmt.Sprintf(`{"status":{"kubernetesStatus":{"pvcName":%q}}}`, claim)); err != nil {
		return err
	}

	verdict := read().Reboot(r.request)
	if !verdict.OK() || len(verdict.Volumes) != r.cluster.count {
		return fmt.Errorf("unexpected verdict on %d volumes: %s", len(verdict.Volumes), verdict.Message())
	}

	if !slices.ContainsFunc(verdict.Volumes, func(v storage.VolumeVerdict) bool { return v.PVC == claim }) {
		return errors.New("the check missed the preceding write")
	}

	began := time.Now()
	source := workload.NewStorageSource(ctx, func() (longhornapi.Source, error) { return r.source, nil })
	verdict = checks.All(controlplanev1.StorageChecks{}).Configurable().Open(checks.Inputs{Source: source, Now: began}).Reboot(r.request)
	r.otherSystems = append(r.otherSystems, time.Since(began))

	if !verdict.OK() {
		return fmt.Errorf("unexpected verdict of the other systems: %s", verdict.Message())
	}

	return nil
}
