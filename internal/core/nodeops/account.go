// SPDX-License-Identifier: Apache-2.0

package nodeops

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

const (
	// keptEntries is how many entries a Machine holds. The scheduler copies each to the Cluster's history within seconds.
	keptEntries = 3

	// notableWait is how long a step must take before its wait counts as a blocker.
	notableWait = 30 * time.Second
)

// Account is what a running operation collects for its entry in the Cluster's history. No decision depends on it.
type Account struct {
	Cause       string `json:"cause,omitempty"`
	RequestedBy string `json:"by,omitempty"`

	// Replaced is the summary of the first work, if a revert has taken its place.
	Replaced string `json:"replaced,omitempty"`

	// Down is how long the node was down in the steps that have ended.
	Down time.Duration `json:"down,omitempty"`

	// Delay is the last blocker before the start.
	Delay string `json:"delay,omitempty"`

	// Wait is the message of a slow step that has lasted longest, and Waited is for how long.
	Wait   string        `json:"wait,omitempty"`
	Waited time.Duration `json:"waited,omitempty"`

	// MessageSince is when the record got its message.
	MessageSince time.Time `json:"messageSince,omitzero"`
}

// Circumstances are the facts of one write of the state that an Account needs.
type Circumstances struct {
	Now      time.Time
	Deleting bool

	// Node and Assessment are empty if the node could not be polled.
	Node       *Node
	Assessment *Assessment

	// RunningInputs is the Machine's running-inputs annotation. DesiredInputs returns those of the desired config.
	RunningInputs string
	DesiredInputs func() []bootstrapv1.RenderedInput

	// ControlPlane names the TalosControlPlane if the node is being updated to its spec.
	ControlPlane string

	// Delay is the last blocker that the scheduler has seen.
	Delay Delay
}

// Accounted returns the state that is to replace previous, with its Account brought up to date. If it ends an operation,
// it also has that operation's entry. Only a new step or message changes anything, so that this causes no write.
func (s State) Accounted(previous *State, c *Circumstances) State {
	s.History.Entries = previous.History.Entries
	s.History.FailedIn = previous.History.FailedIn
	record := previous.Record

	switch {
	case record.CleanupOnly, s.Record.CleanupOnly: // a deferred cleanup is no operation
		return s
	case previous.Running():
		record.advance(&s, previous, c)
	case s.Running():
		s.Record.Account = openAccount(&s.Record.Work, previous, c)

		return s
	case s.endedAtOnce(previous):
		record = Record{ID: s.History.LastOperation, Work: c.Assessment.Work, Started: c.Now}
		record.Account = openAccount(&record.Work, previous, c)
	default:
		return s
	}

	if s.Failed() && s.Failure.Goal != previous.Failure.Goal {
		s.History.FailedIn = FailedIn{Goal: s.Failure.Goal, Step: record.Step, Started: Stamp(record.Started)}
	}

	if s.Running() {
		s.Record.Started = record.Started
		s.Record.Account = record.Account
	} else if s.History.LastOperation == record.ID { // otherwise its first call was withdrawn, and it starts again
		earlier := s.History.Entries[max(len(s.History.Entries)-keptEntries+1, 0):]
		s.History.Entries = append(slices.Clone(earlier), s.entryOf(&record, previous, c))
	}

	return s
}

// endedAtOnce reports whether a granted operation has failed or was postponed before its record was stored.
func (s State) endedAtOnce(previous *State) bool {
	failed := s.Failed() && s.Failure != previous.Failure
	postponed := s.History.Postponed != nil && (previous.History.Postponed == nil || *s.History.Postponed != *previous.History.Postponed)

	return s.History.LastOperation != previous.History.LastOperation && (failed || postponed)
}

func openAccount(work *Work, idle *State, c *Circumstances) Account {
	account := Account{Cause: causeOf(work, idle, c), Delay: c.Delay.Of(work)}
	if work.Kind == KindReboot {
		account.RequestedBy = idle.Requests.Reboot.By
	}

	if work.Kind == KindMaintenance {
		account.RequestedBy = idle.Requests.Maintenance.By
	}

	return account
}

// advance accounts for the step or the message that next replaces.
func (r *Record) advance(next, previous *State, c *Circumstances) {
	leavesStep := next.Record.Step != r.Step || !next.Record.Since.Equal(r.Since)
	if !leavesStep && next.Record.Message == r.Message {
		return
	}

	if r.Started.IsZero() { // an earlier release began it
		r.Started = r.Since
		r.Account = openAccount(&r.Work, previous, c)
	}

	if next.Running() && next.Record.Work.Key != r.Work.Key {
		r.Account.Replaced = cmp.Or(r.Account.Replaced, r.Work.Summary)
	}

	if leavesStep {
		r.Account.Down += r.downtime(next.Record.Step, c)
	}

	r.noteWait(c.Now)
	r.Account.MessageSince = Stamp(c.Now)
}

// downtime returns for how long the node was down in the step that next follows. A node is down from the request to
// reboot until it passes its checks.
func (r *Record) downtime(next Step, c *Circumstances) time.Duration {
	reboots := r.Step == StepReboot || r.Step == StepRebootAgain || r.Step == StepRollback
	wentDown := next == StepVerify || next == StepRecover || c.Node.BootID != r.Before.BootID
	checksBoot := (r.Step == StepVerify || r.Step == StepRecover) && (r.Work.Reboots() || r.Cordoned)
	inMaintenance := r.Step == StepPowerOff || r.Step == StepOutOfService

	if (reboots && wentDown) || checksBoot || inMaintenance {
		return max(cmp.Or(r.Healthy.Since, Stamp(c.Now)).Sub(r.Since), 0)
	}

	return 0
}

// noteWait keeps the record's message if the step is slow, and no other message has lasted as long.
func (r *Record) noteWait(now time.Time) {
	checking := []Step{StepTry, StepUndo, StepVerify, StepRecover, StepRetest, StepCompare, StepCanaryBefore, StepCanaryAfter}
	expected := slices.Contains(checking, r.Step) || r.Step == StepOutOfService
	blocked := r.Stuck || (now.Sub(r.Since) >= notableWait && !expected)
	waited := Stamp(now).Sub(cmp.Or(r.Account.MessageSince, r.Since))

	if blocked && r.Message != "" && waited > r.Account.Waited {
		r.Account.Wait = prose.WithCause("step "+string(r.Step), r.Message)
		r.Account.Waited = waited
	}
}

// entryOf returns the entry of the operation that s ends. Its ID is unique on the Machine.
func (s State) entryOf(record *Record, previous *State, c *Circumstances) controlplanev1.HistoryEntry {
	account := &record.Account
	entry := controlplanev1.HistoryEntry{
		ID: fmt.Sprintf("%s-%d", record.ID, record.Started.Unix()), Kind: string(record.Work.Kind),
		Description: prose.JoinNonEmpty(", then ", account.Replaced, record.Work.Summary),
		Cause:       account.Cause, RequestedBy: account.RequestedBy,
		StartTime: metav1.NewTime(record.Started).Rfc3339Copy(), EndTime: metav1.NewTime(c.Now).Rfc3339Copy(),
		DownSeconds: int32((account.Down + time.Second - 1) / time.Second), //nolint:gosec // That overflows after 68 years.
		BlockedBy:   prose.JoinNonEmpty("; then ", account.Delay, account.Wait),
	}
	entry.Result, entry.Message = s.resultOf(record, previous, c)

	return entry
}

// resultOf returns the Outcome of the operation that s ends, with its cause. It also tells an abort from a failure,
// and work that is on the node without a proof of health from work that was given up.
func (s State) resultOf(record *Record, previous *State, c *Circumstances) (result, cause string) {
	if record.Aborted || previous.Abort {
		return OutcomeAborted, prose.JoinNonEmpty(". The abort was requested by ", s.Failure.Message, previous.Requests.Abort.By)
	}

	switch result = s.Outcome(record.Work); {
	case result == OutcomeSucceeded && s.History.Warning != "":
		return result, "done, although " + s.History.Warning
	case result == OutcomePostponed:
		return result, s.History.Postponed.Message
	case result == OutcomeFailed, result == OutcomeReverted && record.Account.Replaced != "":
		return result, s.Failure.Message
	case result == OutcomeSucceeded, result == OutcomeReverted:
		return result, ""
	case s.hasEffect(&record.Work, c.Node):
		return OutcomeUnverified, cmp.Or(s.History.Warning, "the work is done, but the node has not passed all checks")
	default:
		return result, s.whyAbandoned(record, c)
	}
}

// hasEffect reports whether the node has what the work was to give it.
func (s State) hasEffect(work *Work, node *Node) bool {
	switch work.Kind {
	case KindUpgrade:
		return node.Meets(work.Target)
	case KindConfig:
		return Hash(node.Active) == work.ConfigHash
	case KindReboot:
		return s.History.HandledRebootRequest == work.Goal
	case KindMaintenance: // It leaves nothing behind.
	}

	return false
}

func (s State) whyAbandoned(record *Record, c *Circumstances) string {
	investigation := &s.History.Trial.Investigation

	switch {
	case c.Deleting:
		return "the Machine is being deleted"
	case c.Assessment.Supersedes(record.Work.Kind, record.Work.Goal), record.Work.Kind == KindMaintenance && !s.Requests.Maintenance.Wanted():
		return "the work is no longer wanted"
	case investigation.Started() && s.History.Trial.Includes(&record.Work):
		return "the change was reverted, to see whether it is the cause: " + investigation.Problem
	case record.Step == StepRecover || record.Account.Down > 0:
		return "the node has returned to its previous config or image"
	default:
		return "the work is no longer allowed, or other work must go first"
	}
}
