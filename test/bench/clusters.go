// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/cluster-api/util/conditions"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/test/framework/builder"
	"github.com/maesh-dev/ichor/test/framework/installation"
	"github.com/maesh-dev/ichor/test/framework/scale"
	"github.com/maesh-dev/ichor/test/framework/stage"
)

const (
	// maxAvailable limits the seconds from a cluster's first Node until its control plane is Available. Cluster API can
	// take 30 seconds just to connect.
	maxAvailable = 35

	// clusterNodes is the number of control-plane nodes in each cluster. The manager's usage is measured twice: with the
	// number of clusters divided by fewClusters, and with all of them.
	clusterNodes = 3
	fewClusters  = 5

	clusterPoll     = 250 * time.Millisecond
	clustersTimeout = 40 * time.Minute

	// healthInterval is the manager's default probe interval for healthy nodes.
	healthInterval = time.Minute
)

// look is the Talos API method that each probe of a control-plane node calls once, which makes probes countable.
const look = "EtcdStatus"

// clusters is a test environment of many simulated clusters, each with an in-memory Kubernetes API.
type clusters struct {
	*operations

	diagnostics *installation.Diagnostics
	settling    time.Duration
	made        int
}

// load is the control-plane manager's resource usage at a given number of clusters.
type load struct {
	clusters   int
	memory     scale.Memory
	goroutines int
}

// measureClusters measures the control-plane manager, running as a separate process, with many clusters.
func measureClusters(ctx context.Context, s sizes) ([]result, error) {
	ctx, cancel := context.WithTimeout(ctx, clustersTimeout)
	defer cancel()

	return withManager(ctx, stage.Options{Audit: true}, func(o *operations) ([]result, error) {
		diagnostics, err := installation.NewDiagnostics(ctx, o.Client)
		if err != nil {
			return nil, err
		}

		return (&clusters{operations: o, diagnostics: diagnostics, settling: s.settling}).measure(ctx, s)
	})
}

func (w *clusters) measure(ctx context.Context, s sizes) ([]result, error) {
	var loads []load

	for _, n := range []int{0, max(1, s.clusters/fewClusters), s.clusters} {
		if err := w.grow(ctx, n); err != nil {
			return nil, err
		}

		next, err := w.load(ctx)
		if err != nil {
			return nil, err
		}

		progress("%d clusters: %.0f MB, %d goroutines", n, float64(next.memory.Resident)/megabyte, next.goroutines)
		loads = append(loads, next)
	}

	steady, err := w.steady(ctx, s.steadyIntervals)
	if err != nil {
		return nil, err
	}

	available, delay, err := w.newcomer(ctx)
	if err != nil {
		return nil, err
	}

	name := fmt.Sprintf("%d clusters of %d nodes: ", s.clusters, clusterNodes)
	resident := func(l load) float64 { return float64(l.memory.Resident) / megabyte }
	goroutines := func(l load) float64 { return float64(l.goroutines) }
	each := func(of func(load) float64, from, to load) float64 {
		return (of(to) - of(from)) / float64(to.clusters-from.clusters)
	}
	note := fmt.Sprintf("%d clusters, then %d", loads[1].clusters, loads[2].clusters)

	return append([]result{
		informational("no cluster: resident", resident(loads[0]), mega, fmt.Sprintf("%d goroutines", loads[0].goroutines)),
		informational(name+"resident", resident(loads[2]), mega, fmt.Sprintf("peak %.0f MB", float64(loads[2].memory.Peak)/megabyte)),
		informational(name+"memory per added cluster", each(resident, loads[1], loads[2]), mega, note),
		limited(name+"goroutines per added cluster", each(goroutines, loads[1], loads[2]), units, maxGoroutines, note),
		limited("a new cluster: Available after its first Node", available.Seconds(), second, maxAvailable, ""),
		limited("a new cluster: longest detection delay", delay.longest.Seconds(), second, maxNoticed, delay.what).noisy(),
	}, steady...), nil
}

// maxGoroutines limits the manager's goroutines per workload cluster. It allows for Cluster API's connection and
// watches, and for connections to three Talos nodes.
const maxGoroutines = 150

// grow creates clusters until there are n, and waits until all their control planes are up to date.
func (w *clusters) grow(ctx context.Context, n int) error {
	for ; w.made < n; w.made++ {
		if err := w.add(ctx, clusterName(w.made)); err != nil {
			return err
		}
	}

	for i := range w.made {
		if err := w.await(ctx, clusterName(i), settled); err != nil {
			return err
		}
	}

	return nil
}

func clusterName(i int) string { return fmt.Sprintf("c%d", i) }

func (w *clusters) add(ctx context.Context, name string) error {
	return w.create(ctx, builder.Cluster(name).InMemory().ControlPlane(builder.ControlPlane(name, name, clusterNodes)).Objects()...)
}

// await waits until a control plane satisfies the predicate. The error includes its last plan.
func (w *clusters) await(ctx context.Context, name string, is func(*controlplanev1.TalosControlPlane) bool) error {
	tcp := &controlplanev1.TalosControlPlane{}

	err := wait.PollUntilContextCancel(ctx, clusterPoll, true, func(ctx context.Context) (bool, error) {
		if err := w.Client.Get(ctx, client.ObjectKey{Namespace: w.key.Namespace, Name: name}, tcp); err != nil {
			return false, err
		}

		return is(tcp), nil
	})
	if err != nil {
		return fmt.Errorf("control plane %s: %w: %s: %s", name, err, tcp.Status.Plan.Reason, tcp.Status.Plan.Message)
	}

	return nil
}

func settled(tcp *controlplanev1.TalosControlPlane) bool {
	return tcp.Status.Plan.Action == "None" && ptr.Deref(tcp.Status.AvailableReplicas, 0) == clusterNodes && available(tcp)
}

func available(tcp *controlplanev1.TalosControlPlane) bool {
	return conditions.IsTrue(tcp, controlplanev1.AvailableCondition)
}

// quiet waits until the manager has written nothing for the settling period.
func (w *clusters) quiet(ctx context.Context) error {
	for {
		begin := time.Now()
		if err := scale.Pause(ctx, w.settling); err != nil {
			return err
		}

		if writes, err := w.writes(begin); err != nil || len(writes) == 0 {
			return err
		}
	}
}

// load measures the manager's resource usage once it is idle.
func (w *clusters) load(ctx context.Context) (load, error) {
	if err := w.quiet(ctx); err != nil {
		return load{}, err
	}

	memory, err := scale.Settled(ctx, w.ControlPlane.PID(), w.settling, func() error {
		_, err := w.diagnostics.Get(ctx, w.ControlPlane, scale.CollectPath)

		return err
	})
	if err != nil {
		return load{}, err
	}

	metrics, err := w.diagnostics.Get(ctx, w.ControlPlane, "/metrics")
	if err != nil {
		return load{}, err
	}

	for line := range strings.Lines(string(metrics)) {
		if text, ok := strings.CutPrefix(line, "go_goroutines "); ok {
			goroutines, err := strconv.Atoi(strings.TrimSpace(text))

			return load{clusters: w.made, memory: memory, goroutines: goroutines}, err
		}
	}

	return load{}, errors.New("metrics: no go_goroutines")
}

// steady counts the manager's writes and node probes over the given number of health intervals.
func (w *clusters) steady(ctx context.Context, intervals int) ([]result, error) {
	if intervals == 0 {
		return nil, nil
	}

	before := w.looks()
	begin := time.Now()
	if err := scale.Pause(ctx, time.Duration(intervals)*healthInterval); err != nil {
		return nil, err
	}

	writes, err := w.writes(begin)
	if err != nil {
		return nil, err
	}

	most := 0
	for node, n := range w.looks() {
		most = max(most, n-before[node])
	}

	name := fmt.Sprintf("%d clusters at rest for %s: ", w.made, time.Duration(intervals)*healthInterval)

	return []result{
		limited(name+"writes", float64(len(writes)), units, 0, strings.Join(writes[:min(len(writes), shownWrites)], ", ")),
		limited(name+"max polls per node", float64(most), units, float64(intervals+1), "one per minute expected"),
	}, nil
}

// shownWrites is the number of writes listed in the result's note.
const shownWrites = 3

// looks returns how often the manager has probed each node.
func (w *clusters) looks() map[string]int {
	all := map[string]int{}

	for i := range w.made {
		for _, machine := range w.Machines(client.ObjectKey{Namespace: w.key.Namespace, Name: clusterName(i)}) {
			all[clusterName(i)+"/"+machine.Node.Name()] = machine.Node.CallCount(look)
		}
	}

	return all
}

// writes lists the manager's writes since the given time, excluding events and auth reviews.
func (w *clusters) writes(since time.Time) ([]string, error) {
	requests, err := w.Requests(installation.ControlPlane.User())
	if err != nil {
		return nil, err
	}

	var all []string

	for _, request := range requests {
		if slices.Contains(writing, request.Verb) && request.Resource != "events" && request.Group != "authentication.k8s.io" &&
			request.Group != "authorization.k8s.io" && request.Received.After(since) {
			all = append(all, request.Verb+" "+request.URI)
		}
	}

	return all, nil
}

// newcomer adds one more cluster. It returns the time from that cluster's first Node until its control plane is
// Available, and how long the manager took to notice each step of the startup.
func (w *clusters) newcomer(ctx context.Context) (time.Duration, *detectionDelay, error) {
	name := clusterName(w.made)
	if err := w.add(ctx, name); err != nil {
		return 0, nil, err
	}

	w.made++

	key := client.ObjectKey{Namespace: w.key.Namespace, Name: name}
	seen := &detectionDelay{world: w, key: key, nodes: map[string]*newNode{}}

	followed := make(chan error, 1)
	go func() { followed <- seen.follow(ctx) }()

	err := wait.PollUntilContextCancel(ctx, clusterPoll, true, func(ctx context.Context) (bool, error) {
		kubernetes, err := stage.Kubernetes(ctx, w.Client, key)
		if err != nil {
			return false, nil //nolint:nilerr // there is no access yet
		}

		list := &corev1.NodeList{}

		return kubernetes.List(ctx, list) == nil && len(list.Items) > 0, nil
	})
	if err != nil {
		return 0, nil, fmt.Errorf("first Node of cluster %s: %w", name, err)
	}

	begin := time.Now()
	err = w.await(ctx, name, available)
	took := time.Since(begin)

	return took, seen, errors.Join(err, <-followed)
}
