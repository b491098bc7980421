// SPDX-License-Identifier: Apache-2.0

package nodeops

import (
	"fmt"
	"slices"
	"time"

	"github.com/maesh-dev/ichor/internal/core/nodeops/health"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// Change identifies a config change across nodes.
type Change struct {
	// Revision identifies the inputs of the whole cluster, and Paths the locations that change on the node.
	Revision Revision `json:"revision"`
	Paths    string   `json:"paths"`
}

// Trial records a node's last config change, with all that a take-back needs. All stages of the change share it.
type Trial struct {
	// Rollout is equal on all nodes that are taken back together.
	Rollout string `json:"rollout"`
	Change  Change `json:"change"`

	Goal    Goal   `json:"goal"`
	Summary string `json:"summary"`

	// LastGoodConfig is the SHA-256 of the last good config, which the node ran before the first stage.
	LastGoodConfig ConfigHash `json:"previous"`

	// Inputs is the Machine's running-inputs annotation from before the first stage.
	Inputs string `json:"inputs,omitempty"`

	// Time is when an operation for the change last began a step or restarted the watch. The watch period counts from then.
	Time time.Time `json:"time"`

	// PriorSymptoms names the symptoms that the cluster had before the change.
	PriorSymptoms []string `json:"failing,omitempty"`

	// Manifests is the zero value unless the change concerns manifests.
	Manifests ManifestTrial `json:"manifests,omitzero"`

	// Reverts is true if the change puts back earlier values. Repaired is true if that made the node healthy.
	Reverts  bool `json:"returns,omitempty"`
	Repaired bool `json:"repaired,omitempty"`

	// NeverUndone is true if the change is never reversed, because the config before it is the harmful one.
	NeverUndone bool `json:"final,omitempty"`

	// TakenBack is true once the change has been taken back. Irreversible names the parts that could not be.
	TakenBack    bool   `json:"undone,omitempty"`
	Irreversible string `json:"stays,omitempty"`

	// LowRisk is true if no stage so far can affect pods or the cluster. See health.Risk.
	LowRisk bool `json:"contained,omitempty"`

	// IntroducedImages is true if a stage named a new image. See Work.IntroducedImages.
	IntroducedImages bool `json:"introducedImages,omitempty"`

	// CanaryPassed names the checks that the canary pod passed after the last stage. They are the next stage's baseline.
	CanaryPassed []string `json:"canaryPassed,omitempty"`

	// Interruptible is true for a worker that its provider may reclaim at any time.
	Interruptible bool `json:"interruptible,omitempty"`

	Investigation Investigation `json:"doubt,omitzero"`

	// RepairsDrift is true if the config before the change came from another tool.
	RepairsDrift bool `json:"repairsDrift,omitempty"`

	// HasLaterGoal is true if Goal has been replaced with the ID of a later edit, which the node has yet to get.
	HasLaterGoal bool `json:"carried,omitempty"`

	// Earlier are the node's trials that were still watched when this one began, oldest first. They have no Earlier of their own.
	Earlier []Trial `json:"earlier,omitempty"`
}

// Reversible reports whether the node has a change that can be taken back.
func (t Trial) Reversible() bool { return t.Rollout != "" && !t.NeverUndone && !t.TakenBack }

// Includes reports whether work applies this trial's change, or takes it back. With HasLaterGoal, the goal is that of a
// later edit, so work with that goal applies the edit, and only a take-back still concerns this change.
func (t Trial) Includes(work *Work) bool {
	return work.Kind == KindConfig && work.Goal == t.Goal && (!t.HasLaterGoal || work.TakesBack())
}

// LastManifests returns the newest ManifestTrial of the trial and its earlier ones, or the zero value if none changed manifests.
func (t Trial) LastManifests() ManifestTrial {
	for _, earlier := range slices.Backward(t.Earlier) {
		if t.Manifests.Since.IsZero() {
			t.Manifests = earlier.Manifests
		}
	}

	return t.Manifests
}

// MayBeReclaimed reports whether the loss of the node may be its provider's doing, and not the change's. That holds for
// an interruptible node (a spot instance), unless it was already lost once with this change and is trying it again.
func (t Trial) MayBeReclaimed() bool {
	failedBefore := t.Investigation.Phase == InvestigationRepeated && t.Investigation.Key == ""

	return t.Interruptible && !failedBefore
}

// Failure returns a Failure that, once stored on a Machine, makes Ichor take this change back on all nodes of its rollout.
func (t Trial) Failure(cause string) Failure {
	message := prose.Shorten(fmt.Sprintf(HarmFormat, t.Summary, cause))

	return Failure{Kind: KindConfig, Goal: t.Goal, Message: message, Rollout: t.Rollout, Check: health.CheckTalos, IntroducedImages: t.IntroducedImages}
}

// HarmFormat is the message of a Failure that a config change has caused. It takes the summary of the change and the cause.
const HarmFormat = "failed to %s: %s"

// KeptSecretName returns the name of the Secret with the configs that a Machine's node ran before its last changes.
func KeptSecretName(machine string) string { return machine + "-last-good-config" }
