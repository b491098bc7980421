// SPDX-License-Identifier: Apache-2.0

package nodeoperations

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/workload"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/rolloutwatch"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// samplesPerTolerance is how often the vitals are read within the tolerance while a rollout is watched.
const samplesPerTolerance = 4

// timedVitals is a reading of the vitals.
type timedVitals struct {
	nodeops.Vitals

	time         time.Time
	controlPlane bool
}

// watch evaluates the config rollouts, hands the verdict to the executors, and stores a new failure.
func (s *scope) watch(ctx context.Context, v *clusterView) error {
	before := s.shared.verdict()

	v.Timing = s.OperationTiming
	v.Revision = s.revision
	v.Insist = s.tcp.Annotations[controlplanev1.InsistAnnotation]
	v.Vitals = s.readVitals(ctx, v)
	v.Now = s.Clock.Now()
	v.Verdict = rolloutwatch.Watch(v.Cluster, before.Symptoms)

	verdict := v.Verdict
	s.shared.lastVerdict.Store(&verdict)
	recordEndpoint(s.key, verdict.EndpointDown == "")

	for i := range v.Machines {
		m := &v.Machines[i]

		overruled := verdict.Insisted && m.State.Failure.Rollout != ""
		if overruled || verdict.Orders[m.Name] != before.Orders[m.Name] {
			v.wake = append(v.wake, m.Name)
		}
	}

	if verdict.BlamedMachine == "" {
		return nil
	}

	return s.storeFailure(ctx, v)
}

// watchInterval is when the next pass is due at the latest.
func (s *scope) watchInterval() time.Duration {
	verdict := s.shared.verdict()
	tolerance := s.OperationTiming.Tolerance
	undecided := slices.ContainsFunc(slices.Collect(maps.Values(verdict.Symptoms)), func(symptom rolloutwatch.Symptom) bool { return !symptom.Lasting })

	if verdict.Watching || undecided {
		tolerance /= samplesPerTolerance
	}

	return min(s.PollInterval, tolerance)
}

// vitalsLifetime is how long a reading of the vitals may be decided from.
func (s *scope) vitalsLifetime() time.Duration {
	return s.OperationTiming.Tolerance / samplesPerTolerance / 2
}

// readVitals reuses a recent reading, because a large rollout causes many passes a second.
func (s *scope) readVitals(ctx context.Context, v *clusterView) nodeops.Vitals {
	if v.Unused {
		return nodeops.Vitals{}
	}

	last := s.shared.vitals
	controlPlane := rolloutwatch.NeedsControlPlane(&v.Cluster)

	recent := v.Now.Sub(last.time) < s.vitalsLifetime()
	if recent && (last.controlPlane || !controlPlane) {
		return last.Vitals
	}

	var (
		vitals nodeops.Vitals
		query  sync.WaitGroup
	)

	query.Go(func() { vitals.Endpoint = workload.Endpoint(ctx, s.Client, s.key) })

	if controlPlane {
		read := &safetyReading{}
		s.readControlPlane(ctx, read, v.all)
		vitals.Etcd = read.etcd
		vitals.APIServers = read.apiServers
	}

	query.Wait()

	vitals.NoResponse = s.RunsOutside && s.nothingResponds(ctx, v, vitals.Endpoint != "")
	s.shared.vitals = timedVitals{Vitals: vitals, time: s.Clock.Now(), controlPlane: controlPlane}

	return vitals
}

// storeFailure writes to the blamed Machine directly, so that the verdict does not wait for a poll of a node that may be unreachable.
func (s *scope) storeFailure(ctx context.Context, v *clusterView) error {
	machine := v.objects[v.Verdict.BlamedMachine]
	failure := v.Verdict.Failure

	state, err := s.shared.stateOf(machine)
	if err != nil {
		return err
	}

	changed := machine.DeepCopy()
	state.Failure = failure

	if err := state.Store(changed.Annotations); err != nil {
		return err
	}

	if err := s.Client.Patch(ctx, changed, client.MergeFromWithOptions(machine, client.MergeFromWithOptimisticLock{})); err != nil {
		return err
	}

	s.Recorder.Eventf(changed, nil, corev1.EventTypeWarning, controlplanev1.OperationFailedReason, "Operate", "%s",
		prose.ShortenTo("Stopped the rollout: "+failure.Message, maxEventNote))

	return nil
}

// markVIPHolders finds the control-plane nodes whose live change would move a virtual IP.
func (s *scope) markVIPHolders(ctx context.Context, v *clusterView) {
	for i := range v.Machines {
		m := &v.Machines[i]
		work := m.Work()
		interruptsLive := work.Pending() && work.InterruptsAPIServer() && !work.Reboots()

		if m.ControlPlane && !m.Unavailable && interruptsLive {
			vips, _ := s.nodes.VIPs(ctx, m.Name) // only the order depends on it
			m.HoldsVIP = len(vips.Held) > 0
		}
	}
}
