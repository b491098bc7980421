// SPDX-License-Identifier: Apache-2.0

// Package reasons classifies condition and plan reasons, so that the controllers and the CLI agree on them. It is pure.
package reasons

import corev1 "k8s.io/api/core/v1"

// Class tells whether a state ends without the user. The values are the terms of the manual.
type Class string

// The classes of reasons.
const (
	// Done means that nothing is pending.
	Done Class = "Done"

	// Progress means that Ichor or Cluster API is working.
	Progress Class = "Progress"

	// Wait means that the obstacle can pass by itself.
	Wait Class = "Wait"

	// NeedsUser means that a person must act.
	NeedsUser Class = "Needs you"
)

// Row describes one reason.
type Row struct {
	Class Class

	// Urgency selects the node that a plan's summary reports. An ordinary obstacle has 0.
	Urgency int

	// Expected is true for an obstacle that is no sign of a problem.
	Expected bool

	// Secondary is true if the state follows from that of another node or object, which reports the cause.
	Secondary bool

	// Scheduled is true for a wait until a time that may be days away.
	Scheduled bool

	// HoldsPlanned is true if an upgrade can wait long with this reason, which must then delay no repair.
	HoldsPlanned bool

	// AdvisesDeletion and AdvisesEdit are true if the message may advise deleting a Machine, or changing a label or an annotation.
	AdvisesDeletion, AdvisesEdit bool
}

// Of returns the row of a reason. One that is not Ichor's has no class.
func Of(reason string) Row { return table[reason] }

// Routine reports whether the state is part of any rollout, and not worth an event of its own.
func (r Row) Routine() bool {
	return r.Class == Done || r.Class == Progress || (r.Expected && r.Secondary)
}

// EventType returns the type of an event with the reason.
func (r Row) EventType() string {
	if r.Routine() || r.Expected {
		return corev1.EventTypeNormal
	}

	return corev1.EventTypeWarning
}

// Prevails reports whether the reason outranks the control plane's own progress, because only a person can clear it.
func (r Row) Prevails() bool { return r.Class == NeedsUser && r.Urgency > 0 }
