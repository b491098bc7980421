// SPDX-License-Identifier: Apache-2.0

package model

import (
	"time"

	lh "github.com/maesh-dev/ichor/test/sim/longhornsim/api/v1beta2"
)

// Task is work for which Longhorn keeps a volume attached.
type Task string

// The tasks. A clone is a Clone on the new volume and a CloneSource on the original. A Purge follows the deletion of a snapshot.
const (
	Backup      Task = "backup"
	Snapshot    Task = "snapshot"
	Purge       Task = "purge"
	Restore     Task = "restore"
	Expansion   Task = "expansion"
	Clone       Task = "clone"
	CloneSource Task = "clone source"
)

// taskKey identifies a task.
type taskKey struct {
	volume string
	task   Task
}

// taskRun is the progress of a task. ends is zero while its volume's engine does not run.
type taskRun struct {
	takes time.Duration
	ends  time.Time
}

// StartTask starts a task that ends once the volume's engine has run for a duration without interruption.
func (s *State) StartTask(volume string, task Task, takes time.Duration) {
	s.Reality.tasks[taskKey{volume, task}] = taskRun{takes: takes}
}

// Runs reports whether a volume's engine is working on a task, whatever its status shows.
func (s *State) Runs(volume string, task Task) bool {
	return !s.Reality.tasks[taskKey{volume, task}].ends.IsZero()
}

// syncTasks keeps the status and the tickets of a volume's tasks. Source: the reconcile of
// volume_restore_controller.go, volume_expansion_controller.go and volume_clone_controller.go, and the
// handleAttachmentTicketCreation of backup_controller.go and snapshot_controller.go.
func (s *State) syncTasks(v *lh.Volume) {
	e := s.engineOf(v.Name)
	if e == nil {
		return
	}

	pending := map[Task]bool{}
	for _, task := range []Task{Backup, Snapshot, Purge, Restore, Expansion, Clone, CloneSource} {
		pending[task] = s.advance(taskKey{v.Name, task}, s.runs(e.Name))
	}

	v.Status.RestoreRequired = pending[Restore] || v.Spec.Standby
	v.Status.ExpansionRequired = pending[Expansion]

	if pending[Clone] {
		v.Status.CloneStatus.State = "initiated"
	} else if v.Status.CloneStatus.State != "" {
		v.Status.CloneStatus.State = "completed"
	}

	// A V2 engine reports no purge. Source: longhorn-instance-manager, V2DataEngineProxyOps.SnapshotPurgeStatus.
	e.Status.PurgeStatus = nil
	if s.Runs(v.Name, Purge) && v.Spec.DataEngine != lh.DataEngineV2 {
		e.Status.PurgeStatus = map[string]lh.PurgeStatus{}
		for _, r := range s.replicasOf(v.Name) {
			e.Status.PurgeStatus[address(r)] = lh.PurgeStatus{IsPurging: s.runs(r.Name)}
		}
	}

	s.ownTicket(v, lh.AttacherRestore, v.Status.RestoreRequired)
	s.ownTicket(v, lh.AttacherExpansion, v.Status.ExpansionRequired)
	s.ownTicket(v, lh.AttacherClone, pending[Clone] || pending[CloneSource])
	s.ownTicket(v, lh.AttacherBackup, pending[Backup])
	s.ownTicket(v, lh.AttacherSnapshot, pending[Snapshot] || pending[Purge])
}

// advance reports whether a task has yet to end.
func (s *State) advance(key taskKey, engineRuns bool) bool {
	run, started := s.Reality.tasks[key]

	switch {
	case !started:
		return false
	case !engineRuns:
		run.ends = time.Time{}
	case run.ends.IsZero():
		run.ends = s.Now.Add(run.takes)
	}

	if engineRuns && s.due(run.ends) {
		delete(s.Reality.tasks, key)

		return false
	}

	s.Reality.tasks[key] = run

	return true
}
