// SPDX-License-Identifier: Apache-2.0

package ceph

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/siderolabs/gen/xslices"

	"github.com/maesh-dev/ichor/internal/core/storage"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// settleTime is how long placement groups may still show their state from before an OSD changed. OSDs report every 5s.
const settleTime = 30 * time.Second

// check returns why a disruption must wait, or nil.
type check func() *obstacle

type obstacle struct {
	reason storage.Reason
	detail string

	// stranded are the OSDs whose data no other node can take.
	stranded []string
}

func blocked(reason storage.Reason, format string, arguments ...any) *obstacle {
	return &obstacle{reason: reason, detail: fmt.Sprintf(format, arguments...)}
}

func unknown(format string, arguments ...any) *obstacle {
	return blocked(storage.ReasonCephUnknown, format, arguments...)
}

type query struct {
	*cluster

	request storage.Request
	own     []daemon

	// readState sets these for the checks after it.
	status status
	osds   map[string]osd
}

func (q *query) verdict(checks []check) storage.Verdict {
	node := q.request.Node

	for _, check := range checks {
		switch o := check(); {
		case o == nil:
		case o.reason == storage.ReasonCephUnknown:
			return storage.NodeVerdict(node, storage.ResultUnknown, o.reason, fmt.Sprintf("The state of Ceph in namespace %s is unknown: %s", q.namespace, o.detail))
		default:
			verdict := storage.NodeVerdict(node, storage.ResultBlocked, o.reason, fmt.Sprintf("Ceph in namespace %s blocks node %s: %s", q.namespace, node, o.detail))
			verdict.StrandedOSDs = o.stranded

			return verdict
		}
	}

	return storage.Permit(node)
}

// downtimeAllowed reports whether the user accepts downtime, and this node runs every daemon of the Ceph cluster.
func (q *query) downtimeAllowed() bool {
	return q.request.AllowDowntime && len(q.own) == len(q.daemons)
}

func (q *query) runsDaemons() bool {
	return slices.ContainsFunc(q.own, func(d daemon) bool { return d.ready })
}

func (q *query) isOwn(d daemon) bool {
	return slices.ContainsFunc(q.own, func(own daemon) bool { return own.name == d.name })
}

// up reports whether a monitor is in the quorum, or an OSD is up.
func (q *query) up(d daemon) bool {
	if d.monitor {
		return slices.Contains(q.status.Quorum, strings.TrimPrefix(d.name, "mon."))
	}

	return q.osds[d.name].up()
}

// stopped reports whether a daemon is down in Ceph or its pod is not ready. Ceph takes up to half a minute to notice.
func (q *query) stopped(d daemon) bool { return !d.ready || !q.up(d) }

// runningOSDs returns the names of this node's OSDs that are up, which the disruption would stop.
func (q *query) runningOSDs() []string {
	return names(q.own, func(d daemon) bool { return !d.monitor && q.up(d) })
}

// takesTurn blocks while another node of this Ceph cluster is disrupted, because Ceph cannot know that it will stop.
func (q *query) takesTurn() *obstacle {
	for _, node := range slices.Sorted(slices.Values(q.request.Disrupted)) {
		if node != q.request.Node && len(q.on(node)) > 0 {
			return blocked(storage.ReasonReplicaNodeDisrupted, "waiting for the operation on node %s to finish", node)
		}
	}

	return nil
}

func (q *query) readState() *obstacle {
	var t tree
	if problem := cmp.Or(q.decode(&q.status, "status"), q.decode(&t, "osd tree")); problem != nil {
		return problem
	}

	if q.status.Monitors.Count == 0 || len(t.Nodes) == 0 {
		return unknown("it reports no monitors or no CRUSH map")
	}

	q.osds = xslices.ToMap(slices.Concat(t.Nodes, t.Stray), func(o osd) (string, osd) { return o.Name, o })

	return nil
}

// current blocks while the states of the placement groups may be outdated: without a manager, or after an OSD changed.
func (q *query) current() *obstacle {
	changed := time.Unix(max(q.status.OSDs.UpChanged, q.status.OSDs.InChanged), 0)

	switch {
	case !q.status.Manager.Available:
		return unknown("no manager is active, so repair the pods of rook-ceph-mgr")
	case q.now.Sub(changed) < settleTime:
		return unknown("an OSD has just changed its state; waiting for the placement groups to report")
	}

	return nil
}

func (q *query) monitorsUp() *obstacle {
	down := names(q.daemons, func(d daemon) bool { return d.monitor && !q.isOwn(d) && q.stopped(d) })
	if len(down) > 0 {
		return blocked(storage.ReasonCephDaemonDown, "%s is down, so repair it or wait for Rook to replace it", prose.Names(down))
	}

	return nil
}

// keepsQuorum blocks if the monitors would lose their majority without those on this and other disrupted nodes.
func (q *query) keepsQuorum() *obstacle {
	own := names(q.own, func(d daemon) bool { return d.monitor })
	if len(own) == 0 {
		return nil
	}

	leaving := slices.Clone(own)
	for _, node := range q.request.Disrupted {
		leaving = append(leaving, names(q.on(node), q.up)...)
	}

	lost := names(q.daemons, func(d daemon) bool { return d.monitor && q.up(d) && (!d.ready || slices.Contains(leaving, d.name)) })
	if remaining := len(q.status.Quorum) - len(lost); remaining <= q.status.Monitors.Count/2 {
		return blocked(storage.ReasonCephDaemonNeeded, "the monitors have no quorum without %s, so run at least three healthy ones", prose.Names(own))
	}

	return nil
}

// osdsUp blocks while another node's OSD is down. It ignores an OSD that is out, because Ceph does not need it.
func (q *query) osdsUp() *obstacle {
	down := names(q.daemons, func(d daemon) bool { return q.osds[d.name].in() && !q.isOwn(d) && q.stopped(d) })
	if len(down) > 0 && len(q.runningOSDs()) > 0 {
		return blocked(storage.ReasonCephDaemonDown, "%s is down, so wait for it to start, repair it, or mark it out", prose.Names(down))
	}

	return nil
}

// recovered blocks until Ceph has full redundancy, unless one of this node's OSDs is down: the reboot may be the fix.
func (q *query) recovered() *obstacle {
	if len(q.runningOSDs()) == 0 {
		return nil
	}

	if problem := q.current(); problem != nil {
		return problem
	}

	causedHere := slices.ContainsFunc(q.own, func(d daemon) bool { return q.osds[d.name].in() && !q.up(d) })
	states := q.status.groupsAre("inactive", "stale", "degraded", "undersized", "recovering", "recovery_wait", "inconsistent")

	if len(states) > 0 && !causedHere {
		return blocked(storage.ReasonCephRecovering, "waiting for it to recover, because placement groups are %s", states[0])
	}

	return nil
}

// rebalanced blocks until Rook considers all placement groups clean, because its PodDisruptionBudgets may reject the
// eviction of an OSD before. It does not if an OSD of this node is down but in, or up but out: Ceph may never get
// clean.
func (q *query) rebalanced() *obstacle {
	causedHere := slices.ContainsFunc(q.own, func(d daemon) bool {
		o, exists := q.osds[d.name]

		return exists && o.in() != o.up()
	})
	if causedHere || len(q.runningOSDs()) == 0 || q.status.cleanForRook() {
		return nil
	}

	return blocked(storage.ReasonCephRecovering,
		"waiting until all placement groups are active+clean and none is remapped, as Rook does. If ceph status shows no progress, add OSDs or mark them in")
}

// mayStop blocks if placement groups would become inactive without the OSDs of this and other disrupted nodes.
func (q *query) mayStop() *obstacle {
	running := q.runningOSDs()
	if len(running) == 0 {
		return nil
	}

	for _, node := range q.request.Disrupted {
		running = append(running, names(q.on(node), func(d daemon) bool { return !d.monitor && q.up(d) && !slices.Contains(running, d.name) })...)
	}

	if ok, problem := q.agrees("ok-to-stop", running); ok || problem != nil {
		return problem
	}

	return blocked(storage.ReasonCephDaemonNeeded,
		"placement groups would become inactive without %s, so check that each pool has min_size copies on other nodes", prose.Names(running))
}

// emptied blocks until the node's OSDs hold no data. safe-to-destroy agrees even while new copies are being written, so
// the placement groups must also be clean.
func (q *query) emptied() *obstacle {
	toErase := names(q.own, func(d daemon) bool {
		_, exists := q.osds[d.name]

		return exists && len(d.pinned) > 0 && !slices.Contains(q.request.AcceptedLosses, d.name)
	})
	if len(toErase) == 0 {
		return nil
	}

	if slices.ContainsFunc(toErase, func(name string) bool { return q.osds[name].in() }) {
		return blocked(storage.ReasonOSDNotEmpty, "it keeps data on %s. If the other nodes have room for it, move it in the workload cluster with: %s",
			prose.Names(toErase), prose.ShellWords(append([]string{"kubectl", "-n", q.operator.Namespace, "exec", "deploy/" + operatorApp, "--"}, q.commandLine(osdCommand("out", toErase))...)...))
	}

	if problem := q.current(); problem != nil {
		return problem
	}

	safe, problem := q.agrees("safe-to-destroy", toErase)
	clean := len(q.status.groupsAre("inactive", "unclean", "stale")) == 0

	if problem != nil || (safe && clean) {
		return problem
	}

	return q.notEmpty(toErase)
}

func (q *query) notEmpty(osds []string) *obstacle {
	moving := len(q.status.groupsAre("peering", "recovering", "recovery_wait", "backfilling", "backfill_wait")) > 0
	unplaced := len(q.status.groupsAre("remapped", "undersized")) > 0

	if unplaced && !moving {
		problem := blocked(storage.ReasonNoNodeLeft, "no other node can take the data of %s, so add a node with OSDs, or give up those copies", prose.Names(osds))
		problem.stranded = osds

		return problem
	}

	return blocked(storage.ReasonCephRecovering, "waiting until the data of %s has moved and all placement groups are active+clean", prose.Names(osds))
}
