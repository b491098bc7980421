// SPDX-License-Identifier: Apache-2.0

package power

import (
	"slices"
	"time"
)

// Step is a part of a shutdown or of a start. Steps are stored in an annotation: never rename one.
type Step string

// The steps, in their order.
const (
	StepFinishOperations Step = "FinishOperations"
	StepProtect          Step = "Protect"
	StepSnapshot         Step = "Snapshot"
	StepCordon           Step = "Cordon"
	StepStopWorkloads    Step = "StopWorkloads"
	StepDetachVolumes    Step = "DetachVolumes"
	StepStopCeph         Step = "StopCeph"
	StepWorkers          Step = "PowerOffWorkers"
	StepControlPlane     Step = "PowerOffControlPlane"
	StepOff              Step = "Off"
	StepAwaitNodes       Step = "AwaitNodes"
	StepAwaitStorage     Step = "AwaitStorage"
	StepUncordon         Step = "Uncordon"
	StepStartCeph        Step = "StartCeph"
	StepRelease          Step = "Release"
)

// Rules define a step.
type Rules struct {
	Step Step

	// Purpose completes the sentence "Ichor ...".
	Purpose string

	// share is the percentage of the time until the deadline after which the step no longer waits. So a slow step leaves
	// time for the later ones.
	share int

	// limit returns how long the step waits without a deadline. It is nil if there is no limit.
	limit func(*Input) time.Duration
}

func restartTimeout(in *Input) time.Duration { return in.RestartTimeout }
func readyTimeout(in *Input) time.Duration   { return in.ReadyTimeout }

// All lists the steps of a shutdown, and then those of the start.
var All = []Rules{
	{Step: StepFinishOperations, share: 15, Purpose: "waits for the node operations and deletions that are running, and starts no others"},
	{Step: StepProtect, share: 20, Purpose: "keeps health checks from replacing the Machines"},
	{Step: StepSnapshot, share: 35, Purpose: "takes an etcd snapshot, if the cluster has a target for snapshots"},
	{Step: StepCordon, share: 40, Purpose: "cordons all Nodes"},
	{Step: StepStopWorkloads, share: 60, Purpose: "deletes the pods that use volumes, regardless of their PodDisruptionBudgets"},
	{Step: StepDetachVolumes, share: 70, Purpose: "waits until the volumes are detached"},
	{Step: StepStopCeph, share: 80, Purpose: "sets noout and stops Rook's daemons, if the cluster has Ceph"},
	{Step: StepWorkers, share: 90, limit: restartTimeout, Purpose: "switches off the workers"},
	{Step: StepControlPlane, Purpose: "switches off the control plane"},
	{Step: StepOff},
	{Step: StepAwaitNodes, Purpose: "waits for etcd's quorum and for all nodes"},
	{Step: StepAwaitStorage, limit: readyTimeout, Purpose: "waits for Longhorn's nodes and disks"},
	{Step: StepUncordon, Purpose: "uncordons the Nodes that it has cordoned"},
	{Step: StepStartCeph, Purpose: "starts Rook's daemons, and removes the noout that it has set"},
	{Step: StepRelease, Purpose: "lets health checks watch the Machines again"},
}

func (s Step) index() int {
	return slices.IndexFunc(All, func(rules Rules) bool { return rules.Step == s })
}

// Before reports whether s is a step, and precedes the other one.
func (s Step) Before(other Step) bool { return s != "" && s.index() < other.index() }

// Stops reports whether the step is a part of the shutdown.
func (s Step) Stops() bool { return s.Before(StepOff) }

// following returns the next step, or "" after the last.
func (s Step) following() Step {
	if next := s.index() + 1; next < len(All) {
		return All[next].Step
	}

	return ""
}
