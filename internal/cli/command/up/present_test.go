// SPDX-License-Identifier: Apache-2.0

package up

import (
	"fmt"
	"strings"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
	"github.com/maesh-dev/ichor/internal/cli/inspect/analysis"
	"github.com/maesh-dev/ichor/internal/cli/load/manifest"
	"github.com/maesh-dev/ichor/internal/cli/upstate/local"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/schedule"
)

// The Machine still records an earlier run's failure of the config "harmful". That failure is printed only if this
// config is still the desired one, and a warning only if it was raised during this run.
func TestRunAfterAFailedOnePrintsNothingOfItOnceItsCauseIsGone(t *testing.T) {
	g := NewWithT(t)
	began := time.Now()

	// The manager publishes a plan before it has assessed the node, and another before it has updated the Machine.
	output := func(desired string, warned time.Time) string {
		var out strings.Builder

		s := healthy()
		m := &nodeops.Machine{Name: "on-worker"}
		m.State.Failure = nodeops.Failure{Kind: nodeops.KindConfig, Goal: "harmful", Message: "failed to apply the change"}
		m.State.History = nodeops.History{Warning: "the canary pod could not run", WarnedAt: warned}
		s.machines[worker].Annotations = map[string]string{}
		g.Expect(m.State.Store(s.machines[worker].Annotations)).To(Succeed())

		f := &follower{run: &run{began: began, Options: Options{Folder: &Folder{}, Out: &out}}, started: time.Now(), printed: map[string]string{}}
		f.board.logged = map[string]line{}

		assessed := nodeops.Assessment{Current: nodeops.System{Version: "v1.14.1"}, Goals: map[nodeops.Kind]nodeops.Goal{nodeops.KindConfig: nodeops.Goal(desired)}}
		for _, m.Assessment = range []nodeops.Assessment{{}, assessed} {
			s.plan = schedule.NewPlan([]schedule.Admission{{Machine: m}})
			f.run.latest = s
			f.last = assessProgress(s)
			f.board.update(f.last, time.Now().Add(-stepDelay))
			f.showIfCurrent(s)
		}

		return out.String()
	}

	g.Expect(output("corrected", began.Add(-time.Minute))).To(And(ContainSubstring("worker: Up to date"), Not(MatchRegexp("(?i)error|fail|stopped|canary"))))
	g.Expect(output("harmful", began.Add(time.Second))).To(And(ContainSubstring("Error: failed to apply"), ContainSubstring("canary")))
}

// up normally suggests replacing an unreachable worker. If the control-plane host is unreachable too, the cause is
// probably shared and no replacement could join, so that advice is omitted.
func TestNoReplacementIsAdvisedWhileTheControlPlaneIsOff(t *testing.T) {
	s := withWorkerHost(infrastructurev1.UnreachableReason, "no route")
	s.hosts[cp].Status = s.hosts[worker].Status
	s.machines[worker].OwnerReferences = []metav1.OwnerReference{{Controller: new(true)}}

	NewWithT(t).Expect(assessProgress(s).String()).To(And(ContainSubstring("worker: Unreachable"), Not(ContainSubstring("replace"))))
}

// A retained host was released without a reset, so it may still hold secrets. After its Machine is gone, the log and
// the summary must report that instead of "Removed". The host is not counted among the nodes, and does not keep the run
// from ending.
func TestRetainedHostIsNeitherRemovedNorDone(t *testing.T) {
	g := NewWithT(t)
	c := newClock()
	s := withWorkerHost(infrastructurev1.RetainedReason, "may still hold secrets")
	s.machines[worker].DeletionTimestamp = new(metav1.Now())
	c.pass(s, time.Minute)

	s.machines = s.machines[:worker]
	s.deployments = nil
	c.pass(s, time.Second)

	g.Expect(c.log.String()).To(HaveSuffix("worker: Retained: may still hold secrets"))
	g.Expect(newFrame(c.rows, c.now, c.now, c.now).summary).To(HavePrefix("1 of 1 nodes done"))
	g.Expect(assessProgress(s).pending()).To(BeEmpty())
	g.Expect(changesSince(healthy(), s)).To(ConsistOf("Retained, without a reset: worker"))
}

// The kubelet of a joining node crashes every five seconds, each time with another message. The log must show the
// failure once, and the restarts must not count as progress.
func TestNodeThatDoesNotJoinShowsItsFailingServiceOnce(t *testing.T) {
	g := NewWithT(t)
	c := newClock()
	s := healthy()
	s.machines[worker].Status.NodeRef.Name = ""

	for restart := range 12 {
		before := assessProgress(s)[worker]
		s.plan.Nodes[worker].Blocker = nodeops.Blocked(controlplanev1.NodesUnknownReason, "%s: kubelet exited at second %d", nodeops.NoNodeYet, 5*restart)
		c.pass(s, 5*time.Second)

		g.Expect(assessProgress(s)[worker].sameState(before)).To(BeTrue(), "another restart is no progress")
	}

	g.Expect(strings.Count(c.log.String(), "worker: Joining the cluster: kubelet exited")).To(Equal(1), c.log.String())
}

func TestStuckOperationEndsWithTheCommandThatContinuesIt(t *testing.T) {
	f := &follower{run: &run{Options: Options{Folder: &Folder{Path: "lab"}}}}

	NewWithT(t).Expect(f.remedies(nil, nodeops.State{Record: nodeops.Record{Stuck: true}})).To(HaveSuffix("until you run 'clusterctl-ichor up lab' again"))
}

// Two patches refer to Secrets that are not in the folder. The state shows that an earlier run stored "known", so only
// the warning about "unknown" remains.
func TestSecretFromAnEarlierRunIsNotReportedAsMissing(t *testing.T) {
	const config = `{apiVersion: bootstrap.ichor.maesh.dev/v1alpha1, kind: TalosConfigPatch, metadata: {name: %[1]s, namespace: ns}, spec: {layer: Cluster, clusterName: lab,
 documents: [{kind: KubeInlineManifestConfig, kubeInlineManifestConfig: {name: %[1]s, manifestFrom: {secretKeyRef: {name: %[1]s, key: m}}}}]}}`

	w := newWorld(t, 1, nil)
	ignore := func(string) {}
	set := sideOf(objectsOf(w, stored+runningWorker+"---\n"+fmt.Sprintf(config, "known")+"\n---\n"+fmt.Sprintf(config, "unknown"))).Findings.Set()
	state := &local.State{Record: local.Record{Objects: []local.Entry{{Ref: manifest.Ref{Kind: "Secret", Namespace: "ns", Name: "known"}, Keep: true}}}}

	findings := withoutStored(analysis.Validate(set, analysis.Notes{Important: ignore, Verbose: ignore}).Findings, state)
	w.Expect(fmt.Sprint(findings)).To(And(ContainSubstring(`Secret "unknown", which is not in the input`), Not(ContainSubstring(`Secret "known"`))))
}

// If the preview predicts that a volume gets no disk, a run with --yes must fail, because nobody reads the preview. An
// interactive run goes on to ask the user.
func TestYesDoesNotAcceptAVolumeWithoutADisk(t *testing.T) {
	g := NewWithT(t)
	failing := []string{"worker: u-data gets no disk"}

	g.Expect(Options{Yes: true}.checkFailingVolumes(failing)).To(MatchError(HaveSuffix(failing[0])))
	g.Expect(Options{Yes: true}.checkFailingVolumes(nil)).To(Succeed())
	g.Expect(Options{}.checkFailingVolumes(failing)).To(Succeed())
}
