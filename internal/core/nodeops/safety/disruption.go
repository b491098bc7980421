// SPDX-License-Identifier: Apache-2.0

package safety

import (
	"slices"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/storage"
)

// Disruption is a piece of work on a Machine, with the facts about everything that it could endanger.
type Disruption struct {
	Facts

	Machine      string
	ControlPlane bool
	Work         *nodeops.Work

	// Request names the Machine's Node, and holds its storage settings.
	Request storage.Request

	// Budget holds the limits of a worker.
	Budget Budget

	// NeverServed is true until the cluster's first API server has responded. No disruption can endanger anything before that.
	NeverServed bool

	// EndpointDown comes from the last Verdict, because one failed request may have met a restarting API server.
	EndpointDown bool
}

// Needs returns the facts that Check needs for work on a control-plane node or a worker. It may list a fact twice.
func Needs(controlPlane bool, work *nodeops.Work) (facts []Fact) {
	for _, rule := range Rules {
		if rule.checkFor(controlPlane, work, work.Urgent()) != nil {
			facts = append(facts, rule.Fact)
		}
	}

	return facts
}

// checkFor returns the function that checks some work, or nil if the rule does not apply to it.
func (r Rule) checkFor(controlPlane bool, work *nodeops.Work, urgent bool) func(Disruption) nodeops.Blocker {
	switch {
	case !r.applies(controlPlane, work):
		return nil
	case urgent:
		return r.urgent
	default:
		return r.check
	}
}

// Check returns the result of the first of the Rules that blocks the work, or the zero value.
func (d Disruption) Check() nodeops.Blocker {
	if d.NeverServed {
		return nodeops.Blocker{}
	}

	return d.firstBlocker(Rules, d.Work.Urgent())
}

// CheckRepair decides whether a drained node that is stuck after its boot may reboot again. It applies only the urgent
// rules for the control plane: the node is already out of service, and other facts may be unreadable until it is back.
func (d Disruption) CheckRepair() nodeops.Blocker {
	return d.firstBlocker(slices.DeleteFunc(slices.Clone(Rules), func(r Rule) bool { return r.Fact != FactControlPlane }), true)
}

// CheckEtcd applies only the rule that protects etcd's quorum, which is all that the rollback of a drained node needs.
func (d Disruption) CheckEtcd() nodeops.Blocker {
	return d.firstBlocker([]Rule{{Fact: FactControlPlane, applies: mayStopEtcd, check: Disruption.checkEtcd}}, false)
}

// firstBlocker returns the result of the first rule that blocks the work. A rule whose fact was not read blocks too.
func (d Disruption) firstBlocker(rules []Rule, urgent bool) nodeops.Blocker {
	if urgent { // during an outage, a ready pod does not prove that its API server serves
		d.APIServers = d.APIServers.GivenEndpointFails(d.EndpointDown)
	}

	for _, rule := range rules {
		check := rule.checkFor(d.ControlPlane, d.Work, urgent)
		reading := d.Readings[rule.Fact]

		switch {
		case check == nil, reading.State == Off: // the rule does not apply
		case reading.State == Read:
			if blocker := check(d); blocker.Blocks() {
				return blocker
			}
		case urgent && reading.Problem != "" && d.restoresAPI(): // the read failed, and this work may repair the API server that it needs
		case reading.Problem != "":
			return nodeops.Blocked(controlplanev1.NodesUnavailableReason, "%s", reading.Problem)
		default:
			return unread(rule.Fact)
		}
	}

	return nodeops.Blocker{}
}

func unread(fact Fact) nodeops.Blocker {
	return nodeops.Blocked(controlplanev1.NodesUnavailableReason, "Ichor has not read %s", fact)
}

// restoresAPI reports whether the work is on a control-plane node whose API server is down, and so may bring it back.
func (d Disruption) restoresAPI() bool { return d.ControlPlane && !d.APIServers.ServedBy(d.Machine) }

// downtime blocks a reboot that causes an outage, unless the user allows downtime.
func (d Disruption) downtime(why string) nodeops.Blocker {
	if d.Request.AllowDowntime || !d.Work.Reboots() {
		return nodeops.Blocker{}
	}

	return nodeops.Blocked(controlplanev1.DowntimeNotAllowedReason, "%s; add nodes, or set spec.nodeOperations.allowDowntime to accept the outage", why)
}
