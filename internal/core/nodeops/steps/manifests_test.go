// SPDX-License-Identifier: Apache-2.0

package steps_test

import (
	"testing"
	"time"

	. "github.com/onsi/gomega"

	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/health"
	"github.com/maesh-dev/ichor/internal/core/nodeops/rolloutwatch"
	"github.com/maesh-dev/ichor/internal/core/nodeops/steps"
)

var cniObjects, succeeds = []nodeops.ObjectRef{{Kind: "DaemonSet", Name: "cni"}}, steps.Result{}

// manifestWorkAt returns an operation that changes the manifest 99-cni, which had cniObjects. Its node has persisted
// the new config.
func manifestWorkAt(step nodeops.Step, purpose nodeops.Purpose) *steps.Operation {
	o := &steps.Operation{Now: now, Timing: nodeops.DefaultTiming(), GrantedID: "id"}
	o.Settings.ReadyTimeout = 15 * time.Minute
	o.Node.Active, o.Node.Persistent = []byte("config"), []byte("config")
	o.State.Record = nodeops.Record{ID: "id", Step: step, Since: now, Work: nodeops.Work{
		Kind: nodeops.KindConfig, Key: "key", Goal: "goal", Purpose: purpose, Impact: nodeops.ImpactLight,
		ConfigHash: nodeops.Hash(o.Node.Active), ExtraManifests: []string{"99-cni"},
	}}
	o.State.Record.Before.Manifests = nodeops.ManifestState{Objects: cniObjects, Downloads: map[string]string{"cni": "old"}}

	return o
}

// attemptsSync takes one decision. A sync ends with the given result.
func attemptsSync(o *steps.Operation, result steps.Result) bool {
	d := steps.Next(*o)

	attempted := d.Action == steps.SyncManifests{}
	if attempted {
		d.State = steps.After(*o, d, result)
	}

	o.State = d.State

	return attempted
}

// A bad manifest, such as a CNI, may be why the node is unhealthy. A take-back therefore syncs the old manifests
// whatever the node's health, and does so only once. attemptsSync makes one decision, and reports whether it was a
// sync.
func TestTakeBackRestoresManifestsOnceWithoutWaitingForAHealthyNode(t *testing.T) {
	for _, result := range []health.Check{{}, {Problem: "its Node is not ready"}, {Problem: "no endpoint", Severity: health.Unreadable}} { // healthy, unhealthy and unknown
		g := NewWithT(t)
		o := manifestWorkAt(nodeops.StepRecover, nodeops.PurposeUrgentTakeBack)
		o.Health = health.Checks{result}
		o.Now = now.Add(time.Minute)

		g.Expect(attemptsSync(o, succeeds)).To(BeTrue())
		g.Expect(o.State.Record).To(And(HaveField("Step", nodeops.StepRecover), HaveField("Since", BeTemporally("==", o.Now))), "the step starts over")

		for o.Health = nil; o.State.Running(); o.Now = o.Now.Add(tick) {
			g.Expect(attemptsSync(o, succeeds)).To(BeFalse(), "once the node is healthy, no second sync follows")
		}

		g.Expect(o.State.History.Sync).To(BeZero())
	}
}

// If every manifest sync of a take-back fails, the operation ends, but the sync stays in the Machine's history. It is
// retried without a new operation, and cleared once it succeeds.
func TestFailingManifestSyncOutlivesItsOperationAndIsRetried(t *testing.T) {
	g := NewWithT(t)
	o := manifestWorkAt(nodeops.StepRecover, nodeops.PurposeUrgentTakeBack)
	o.Health = health.Checks{{Problem: "its Node is not ready"}}

	for range 200 { // seconds, which outlasts the step
		attemptsSync(o, steps.Result{Error: "no response"})
		o.Now = o.Now.Add(time.Second)
	}

	g.Expect(o.State.Running()).To(BeFalse())
	g.Expect(o.State.History.Sync).To(And(HaveField("Problem", "no response"), HaveField("ExtraManifests", ConsistOf("99-cni"))))

	o.Assessment.InSync = true // The user has deleted the edit.
	g.Expect(attemptsSync(o, succeeds)).To(BeTrue())
	g.Expect(o.State.History.Sync).To(BeZero())
	g.Expect(o.State.Record).To(BeZero())
}

// A pending sync applies a node's manifests to the cluster, so it must wait while they may be outdated or their change
// may still be undone. Talos gets 10 s to render its own manifests, and 30 s to download another, after which the sync
// runs with a warning. Each case starts with an idle, up-to-date node, whose download had the digest "old" before the
// change.
func TestPendingManifestSyncWaitsUntilTheNodeHasItsFinalConfigAndCurrentManifests(t *testing.T) {
	at := func(step nodeops.Step, purpose nodeops.Purpose) event {
		return func(o *steps.Operation) { o.State.Record = manifestWorkAt(step, purpose).State.Record }
	}
	downloaded := func(digest string) event {
		return func(o *steps.Operation) { o.Manifests.Downloads = map[string]string{"cni": digest} }
	}
	manifestOfTalos := func(o *steps.Operation) { o.State.History.Sync.Manifests = []string{"05-flannel"} }
	failed := func(o *steps.Operation) { o.State.Failure.Message = "aborted" }
	retryInASecond := func(o *steps.Operation) { o.State.History.Sync.Retry = now.Add(time.Second) }
	atStepSync := at(nodeops.StepSync, nodeops.PurposeUpdate)

	for name, test := range map[string]struct {
		given        []event
		syncs, warns bool
	}{
		"idle":                             {syncs: true},
		"nothing is pending":               {given: []event{func(o *steps.Operation) { o.State.History.Sync = nodeops.ManifestSync{} }}},
		"the config is outdated":           {given: []event{func(o *steps.Operation) { o.Assessment.InSync = false }}},
		"the config has failed":            {given: []event{failed}},
		"the failed config was taken back": {given: []event{failed, func(o *steps.Operation) { o.State.History.Trial.TakenBack = true }}, syncs: true},
		"deleted":                          {given: []event{func(o *steps.Operation) { o.Deleting = true }}},
		"aborted":                          {given: []event{aborted}},
		"unreachable":                      {given: []event{func(o *steps.Operation) { o.Unreachable = "timeout" }}},
		"locked":                           {given: []event{func(o *steps.Operation) { o.Settings.Prohibition = nodeops.Queued("locked") }}},
		"before the retry":                 {given: []event{retryInASecond}},
		"at the retry":                     {given: []event{retryInASecond, after(time.Second)}, syncs: true},
		"Talos renders its own":            {given: []event{manifestOfTalos}},
		"Talos has rendered them":          {given: []event{manifestOfTalos, after(10 * time.Second)}, syncs: true},
		"Talos downloads":                  {given: []event{downloaded("old")}},
		"Talos has downloaded":             {given: []event{downloaded("new")}, syncs: true},
		"the download never changes":       {given: []event{downloaded("old"), after(30 * time.Second)}, syncs: true, warns: true},
		"a change is being verified":       {given: []event{at(nodeops.StepVerify, nodeops.PurposeUpdate)}},
		"a take-back is being verified":    {given: []event{at(nodeops.StepVerify, nodeops.PurposeTakeBack)}, syncs: true},
		"a check is being repeated":        {given: []event{at(nodeops.StepRetest, nodeops.PurposeTakeBack)}, syncs: true},
		"a change is being tried":          {given: []event{at(nodeops.StepTry, nodeops.PurposeUpdate)}},
		"a change has passed":              {given: []event{atStepSync}, syncs: true},
		"that change awaits its download":  {given: []event{atStepSync, downloaded("old")}},
		"it has awaited that in vain":      {given: []event{atStepSync, downloaded("old"), after(30 * time.Second)}, syncs: true, warns: true},
		"that change is to be taken back":  {given: []event{atStepSync, func(o *steps.Operation) { o.Assessment.Work.Purpose = nodeops.PurposeTakeBack }}},
	} {
		t.Run(name, func(t *testing.T) {
			g := NewWithT(t)
			o := manifestWorkAt(nodeops.StepSync, nodeops.PurposeUpdate)
			o.State.History.Sync = o.PendingSync()
			o.State = o.State.End()
			o.Assessment.InSync = true

			all(test.given...)(o)

			g.Expect(attemptsSync(o, succeeds)).To(Equal(test.syncs), name)
			g.Expect(o.State.History.Warning != "").To(Equal(test.warns), name)
		})
	}
}

// When Ichor takes back a failed change, the objects of that change's manifests become candidates for deletion
// (ToRevert). When the user reverts a change, they are only recorded as having existed before, and stay in the cluster.
func TestTakeBackRemovesManifestObjectsButARevertDoesNot(t *testing.T) {
	g := NewWithT(t) // Before each operation, the node's manifests have cniObjects.

	g.Expect(manifestWorkAt(nodeops.StepVerify, nodeops.PurposeRevert).PendingSync()).To(And(HaveField("Before.Objects", cniObjects), HaveField("ToRevert", BeEmpty())))
	g.Expect(manifestWorkAt(nodeops.StepVerify, nodeops.PurposeTakeBack).PendingSync()).To(And(HaveField("Before.Objects", BeEmpty()), HaveField("ToRevert", cniObjects)))
}

// Talos creates a manifest's objects even in try mode, and they outlast the undo. Ichor syncs nothing during the try,
// and schedules those objects for a revert after the undo. It keeps them if another node is healthy with the change.
func TestUndoneTryAppliesNoManifestsAndRevertsItsObjectsUnlessAnotherNodeHasPassed(t *testing.T) {
	for name, test := range map[string]struct {
		objects []nodeops.ObjectRef  // those that the tried config adds
		proven  bool                 // on another node
		want    nodeops.ManifestSync // pending after the undo, or zero for none
	}{
		"the first node": {objects: cniObjects, want: nodeops.ManifestSync{Since: nodeops.Stamp(now), UndoneChangeBegan: now, ToRevert: cniObjects}},
		"a later node":   {objects: cniObjects, proven: true},
		"no objects":     {},
	} {
		t.Run(name, func(t *testing.T) {
			g := NewWithT(t)
			o := manifestWorkAt(nodeops.StepTry, nodeops.PurposeUpdate)
			o.Node.Persistent = []byte("previous")
			o.Proven = test.proven
			o.State.History.Trial.Manifests.Since = now
			o.State.Record.Before.Manifests.Objects = nil

			for _, seen := range [][]nodeops.ObjectRef{test.objects, nil} { // in try mode, the objects appear and vanish again
				o.Manifests.Objects = seen
				g.Expect(attemptsSync(o, succeeds)).To(BeFalse(), name)
				g.Expect(o.PendingSync()).To(BeZero(), name)
			}

			o.Node.Active = o.Node.Persistent
			o.State.Record.Step = nodeops.StepRecover // the undo
			g.Expect(o.PendingSync()).To(Equal(test.want), name)
			g.Expect(attemptsSync(o, succeeds)).To(Equal(test.want.Pending()), name)
			g.Expect(o.PendingSync()).To(BeZero(), name)
		})
	}
}

// The workloads are recorded as the baseline for later checks. A rejected sync may already have changed some, so a
// retry must keep the baseline of the first attempt (generation 1).
func TestWorkloadsOfManifestsAreRecordedOnlyBeforeTheFirstSyncAttempt(t *testing.T) {
	g := NewWithT(t)
	o := manifestWorkAt(nodeops.StepTry, nodeops.PurposeUpdate)
	g.Expect(attemptsSync(o, succeeds)).To(BeFalse(), "the first decision only enters step SyncManifests")

	for _, generation := range []int64{1, 2} { // two rejected attempts, between which the workload changes
		o.Workloads = []nodeops.Workload{{Name: "cni", InManifests: true, Generation: generation}}
		g.Expect(attemptsSync(o, steps.Result{Error: "rejected"})).To(BeTrue())
		g.Expect(o.State.Record).To(And(HaveField("Message", "rejected"), HaveField("Workloads", ConsistOf(HaveField("Generation", int64(1))))))
	}
}

// A manifest can harm any node, so the start of a manifest change records which Machines are already unhealthy (w1), to
// avoid blaming it for them. Talos' own manifests do not count as a change during a Kubernetes upgrade, and a later
// stage keeps the first record.
func TestStartOfAManifestChangeRecordsTheUnhealthyMachines(t *testing.T) {
	ids := []string{"id"}
	w1Unhealthy := nodeops.ManifestTrial{Since: nodeops.Stamp(now), Unhealthy: []string{"w1"}}
	earlier := nodeops.ManifestTrial{Since: now.Add(-time.Minute)}

	for name, test := range map[string]struct {
		work          nodeops.Work
		earlier, want nodeops.ManifestTrial // zero for no trial of manifests
	}{
		"no manifest":                    {},
		"an inline manifest":             {work: nodeops.Work{ExtraManifests: ids}, want: w1Unhealthy},
		"a manifest of Talos":            {work: nodeops.Work{Manifests: ids}, want: w1Unhealthy},
		"a Kubernetes upgrade":           {work: nodeops.Work{Manifests: ids, Component: "kubelet"}},
		"an inline one in an upgrade":    {work: nodeops.Work{ExtraManifests: ids, Component: "kubelet"}, want: w1Unhealthy},
		"a later stage keeps the record": {work: nodeops.Work{ExtraManifests: ids}, earlier: earlier, want: earlier},
	} {
		t.Run(name, func(t *testing.T) {
			test.work.Kind = nodeops.KindConfig
			test.work.Goal = "goal"
			test.work.Key = "key"

			o := steps.Operation{Now: now, GrantedID: nodeops.OperationID(test.work, nodeops.History{}), Poll: steps.Poll{Assessment: nodeops.Assessment{Work: test.work}}}
			o.State.History.Trial = nodeops.Trial{Goal: "goal", Time: now, Manifests: test.earlier}
			o.Verdict.Orders = map[string]rolloutwatch.Orders{"w1": {NodeHasSymptom: true}, "w2": {Urgent: true}}

			NewWithT(t).Expect(steps.Next(o).State.Record.Trial.Manifests).To(Equal(test.want), name)
		})
	}
}

// A change with a manifest is undone to test whether it broke an application. Its new objects stay in the cluster
// meanwhile, so a problem that outlasts the undo (withoutChange) fails the change. The objects are scheduled for a
// revert only once the rollout has failed.
func TestManifestObjectsOfAnUndoneChangeAreRevertedOnlyOnceItsRolloutHasFailed(t *testing.T) {
	for name, test := range map[string]struct {
		withoutChange event
		fails         bool
	}{
		"the application recovers": {withoutChange: all(), fails: false},
		"it still fails":           {withoutChange: suffers(startingOnNode(webApp)), fails: true},
		"the node fails too":       {withoutChange: reports(health.Check{Name: "Node", Problem: "its Node is not ready"}), fails: true},
	} {
		t.Run(name, func(t *testing.T) {
			g := NewWithT(t)
			o := changeAt(nodeops.StepTry, onControlPlane, impact(nodeops.ImpactLight), changeInTryMode, suffers(startingOnNode(webApp)))
			o.State.Record.Work.ExtraManifests = []string{"99-cni"}
			o.Manifests.Objects = cniObjects

			for ; o.State.Running() && !o.State.Failed() && o.Now.Before(now.Add(time.Hour)); o.Now = o.Now.Add(tick) {
				d := steps.Next(*o)
				o.State = d.State
				g.Expect(o.State.History.Sync.ToRevert).To(BeEmpty(), name)

				if d.Action == (steps.Undo{}) { // the comparison begins
					o.Node.Active = o.Node.Persistent
					o.Manifests = nodeops.ManifestState{}
					o.Outages = nil
					test.withoutChange(o)
				}
			}

			g.Expect(o.State.Failure.Rollout == o.State.History.Trial.Rollout).To(Equal(test.fails), name)

			rolloutFailed(o)
			g.Expect(o.PendingSync().ToRevert).To(Equal(cniObjects), name)
		})
	}
}

// The sync of the downloaded manifest 99-add-on is still pending when the next change syncs, and Talos now has its
// content "v2". Both are applied at once only if that differs from the content before the first change
// (earlierDownloads), and the next change does not alter the same URL. Otherwise the sync waits for the download.
func TestPendingDownloadIsAppliedWithTheNextChangeOnceItsContentIsNew(t *testing.T) {
	for name, test := range map[string]struct {
		earlierDownloads map[string]string
		nextChange       string
		syncsAtOnce      bool
	}{
		"it was added":            {nextChange: "99-crds", syncsAtOnce: true},
		"its URL had changed":     {earlierDownloads: map[string]string{"add-on": "v1"}, nextChange: "99-crds", syncsAtOnce: true},
		"its download had failed": {earlierDownloads: map[string]string{"add-on": "v2"}, nextChange: "99-crds", syncsAtOnce: false},
		"its URL changes again":   {earlierDownloads: map[string]string{"add-on": "v1"}, nextChange: "99-add-on", syncsAtOnce: false},
	} {
		t.Run(name, func(t *testing.T) {
			g := NewWithT(t)
			o := manifestWorkAt(nodeops.StepSync, nodeops.PurposeUpdate)
			o.Manifests.Downloads = map[string]string{"add-on": "v2"}
			o.State.Record.Work.ExtraManifests = []string{test.nextChange}
			o.State.Record.Before.Manifests = o.Manifests
			o.State.History.Sync = nodeops.ManifestSync{Since: now, ExtraManifests: []string{"99-add-on"}, Before: nodeops.ManifestState{Downloads: test.earlierDownloads}}

			g.Expect(attemptsSync(o, succeeds)).To(Equal(test.syncsAtOnce), name)
			g.Expect(o.State.History.Warning).To(BeEmpty(), name)
		})
	}
}
