// SPDX-License-Identifier: Apache-2.0

package admission

import controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"

// State is what a disruption does at the moment.
type State int

const (
	// Active means that its node may be down.
	Active State = iota

	// Waiting means that it interrupts nothing, and continues only once the cluster has recovered.
	Waiting

	// HeldForData is a deletion whose node has nothing left to lose but its volumes. It can last for days.
	HeldForData
)

// Disruption is a node operation or a deletion that is under way.
type Disruption struct {
	Machine      string
	ControlPlane bool
	State        State

	// HasData is true if it counts against a Request's StorageLimit.
	HasData bool
}

// Cluster holds the disruptions that are under way. The zero value has none.
type Cluster struct {
	// The last two are subsets of all, which keep Admit from reading every worker's disruption.
	all, controlPlane, withData []Disruption
}

// Add records a disruption that is under way, or has just been admitted.
func (c *Cluster) Add(d Disruption) {
	c.all = append(c.all, d)

	if d.ControlPlane {
		c.controlPlane = append(c.controlPlane, d)
	}

	if d.HasData {
		c.withData = append(c.withData, d)
	}
}

// oneControlPlaneNode lets only one control-plane node be disrupted at a time.
func (c *Cluster) oneControlPlaneNode(r *Request) Decision {
	if !r.ControlPlane || r.TakesNothing {
		return Decision{}
	}

	return awaitAny(c.controlPlane, r, 1, "control-plane Machine %s holds the disruption lease")
}

func (c *Cluster) alone(r *Request) Decision {
	if !r.Alone {
		return Decision{}
	}

	return awaitAny(c.all, r, 1, "Machine %s must finish first")
}

func (c *Cluster) withinStorageLimit(r *Request) Decision {
	if r.StorageLimit == 0 {
		return Decision{}
	}

	return awaitAny(c.withData, r, r.StorageLimit, "Machine %s has data, and goes first")
}

// awaitAny blocks a request if at least limit of the disruptions count against it. format names one of them.
func awaitAny(disruptions []Disruption, r *Request, limit int, format string) Decision {
	count := 0

	for _, d := range disruptions {
		if !d.countsAgainst(r) {
			continue
		}

		if count++; count == limit {
			return Decision{Blocker: Blocked(controlplanev1.OperationQueuedReason, format, d.Machine), Awaits: d.Machine}
		}
	}

	return Decision{}
}

func (d Disruption) countsAgainst(r *Request) bool {
	switch {
	case d.Machine == r.Machine:
		return false
	case d.State == HeldForData:
		return r.Purpose == Planned
	case d.State == Waiting:
		return !r.Urgent
	default:
		return true
	}
}
