// SPDX-License-Identifier: Apache-2.0

package up

import (
	"context"
	"errors"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	"sigs.k8s.io/controller-runtime/pkg/client"

	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
	"github.com/maesh-dev/ichor/internal/cli/upstate/local"
	"github.com/maesh-dev/ichor/internal/core/hosts"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
)

// When the user interrupts up, it must tell what the run has left on each node. Each case gives the worker's operation
// state and a pattern for that report. Nothing is reported for a change that was not yet applied, was undone, or
// predates this run.
func TestInterruptionNamesWhatStaysInEffect(t *testing.T) {
	started := time.Unix(1000, 0)
	change := nodeops.Work{Kind: nodeops.KindConfig, Goal: "goal", ConfigHash: "new", Summary: "change it"}
	upgrade := nodeops.Work{Kind: nodeops.KindUpgrade, Impact: nodeops.ImpactReboot, Target: nodeops.System{Version: "v1.14.1"}, Summary: "upgrade it"}

	// through returns the state of a Machine whose operation has gone through the steps.
	through := func(work nodeops.Work, steps ...nodeops.Step) nodeops.State {
		state := nodeops.State{Record: nodeops.Record{ID: "id", Work: work}}
		if work.Kind == nodeops.KindConfig {
			state.Record.Trial = &nodeops.Trial{Rollout: "rollout", Goal: work.Goal, Summary: work.Summary}
		}

		for _, step := range steps {
			state = state.At(step, started.Add(time.Second))
		}

		return state
	}

	failed := through(change, nodeops.StepTry).End()
	earlier := through(change, nodeops.StepTry).End()
	installed := through(upgrade, nodeops.StepRecheck)
	failed.Failure = nodeops.Failure{Kind: nodeops.KindConfig, Rollout: "rollout"}
	earlier.History.Trial.Time = started.Add(-time.Hour)
	installed.History.InstalledUpgrade = &nodeops.InstalledUpgrade{Work: upgrade}

	for name, test := range map[string]struct {
		state nodeops.State
		want  string
	}{
		"not applied yet":   {through(change, nodeops.StepCanaryBefore), `^$`},
		"in try mode":       {through(change, nodeops.StepTry), `worker: Talos reverts this change, unless it was confirmed just now: change it$`},
		"confirmed":         {through(change, nodeops.StepTry, nodeops.StepCanaryAfter), `worker: this change stays in effect, although its checks have not finished`},
		"undone":            {through(change, nodeops.StepTry, nodeops.StepUndo, nodeops.StepRecover), `^$`},
		"finished":          {through(change, nodeops.StepTry).End(), `worker: this change stays in effect: change it$`},
		"of an earlier run": {earlier, `^$`},
		"to be taken back":  {failed, `worker: this change has failed, and stays in effect`},
		"not drained yet":   {through(upgrade, nodeops.StepPull), `^$`},
		"installed":         {installed, `next boot starts Talos v1.14.1\n  worker: the Node stays cordoned$`},
		"upgraded":          {through(upgrade, nodeops.StepVerify), `this upgrade stays in effect.*\n  worker: the Node stays cordoned$`},
	} {
		t.Run(name, func(t *testing.T) {
			g := NewWithT(t)
			s := healthy()
			s.machines[worker].Annotations = map[string]string{}

			g.Expect(test.state.Store(s.machines[worker].Annotations)).To(Succeed())
			g.Expect(s.leftovers(started).String()).To(MatchRegexp(test.want), name)
		})
	}
}

// A cluster that up has just created (starting) is not done until its system pods run, and the wait fails after the
// timeout. Adopted and existing clusters do not wait. The fields awaited and err are the result of the pod check; want
// is the pending line, or empty if the run is done.
func TestNewClusterIsDoneOnlyOnceItsSystemPodsRun(t *testing.T) {
	const unschedulable = "Deployment coredns: Pod coredns-1 is unschedulable"

	for name, test := range map[string]struct {
		starting, adopted bool
		awaited           string
		err               error
		want              string
	}{
		"they run":            {starting: true},
		"they wait":           {starting: true, awaited: unschedulable, want: "\n  lab: Waiting for its system pods: " + unschedulable},
		"they are unreadable": {starting: true, err: errors.New("no response"), want: "\n  lab: Waiting for its system pods: no response"},
		"an adopted cluster":  {starting: true, adopted: true, awaited: unschedulable},
		"an earlier cluster":  {awaited: unschedulable},
	} {
		t.Run(name, func(t *testing.T) {
			g := NewWithT(t)
			s := healthy()
			g.Expect(hosts.Record{Phase: infrastructurev1.HostProvisioned, Adopted: test.adopted}.Store(&s.hosts[cp])).To(Succeed())

			f := &follower{run: &run{Options: Options{
				Timeout:    time.Hour,
				State:      &local.State{Dir: t.TempDir(), Record: local.Record{Starting: test.starting}},
				SystemPods: func(context.Context, client.Reader, client.ObjectKey) (string, error) { return test.awaited, test.err },
			}}}

			lines, err := f.withSystemPods(t.Context(), s, assessProgress(s))
			g.Expect(err).NotTo(HaveOccurred())
			g.Expect(lines.pending().String()).To(Equal(test.want), name)
			g.Expect(f.run.State.Starting).To(Equal(test.want != ""), "the next run must wait too: "+name)

			if test.want != "" {
				f.podsAwaited = f.podsAwaited.Add(-f.run.Timeout)

				_, err = f.withSystemPods(t.Context(), s, assessProgress(s))
				g.Expect(err).To(MatchError(ContainSubstring("its system pods still wait: ")))
				g.Expect(f.run.State.Starting).To(BeFalse())
			}
		})
	}
}
