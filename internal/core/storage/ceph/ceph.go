// SPDX-License-Identifier: Apache-2.0

// Package ceph decides whether the Ceph clusters that Rook runs can spare a node. It changes only the flag noout.
//
// Rook's Deployments show where the OSDs and monitors are. All else comes from the ceph command in the operator's pod,
// because the status of a CephCluster is a minute old and has no placement groups. Ceph's overall health is not used:
// it warns of unrelated matters, and is HEALTH_OK while an OSD that is out still has data.
//
// The package reads through a storage.Source. A command takes about a second, so each runs once, on first use.
package ceph

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/siderolabs/gen/xslices"
	corev1 "k8s.io/api/core/v1"

	"github.com/maesh-dev/ichor/internal/core/storage"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// System is the storage.System of all Ceph clusters in a workload cluster. It is not safe for concurrent use.
type System struct {
	source   storage.Source
	clusters func() ([]*cluster, error)
}

// New returns the Ceph clusters as of now.
func New(source storage.Source, now time.Time) *System {
	return &System{source: source, clusters: sync.OnceValues(func() ([]*cluster, error) { return discover(source, now) })}
}

// AtStake returns a warning that names the Ceph clusters and their claims, or "" if Rook runs none.
func (s *System) AtStake() (string, error) {
	clusters, err := s.clusters()
	if len(clusters) == 0 {
		return "", err
	}

	volumes, err := s.source.Volumes(func(pv *corev1.PersistentVolume) bool {
		return pv.Spec.CSI != nil && IsDriver(pv.Spec.CSI.Driver)
	})
	if err != nil {
		return "", err
	}

	namespaces := xslices.Map(clusters, func(c *cluster) string { return c.namespace })

	var claims []string

	for _, pv := range volumes {
		if claim := pv.Spec.ClaimRef; claim != nil && pv.Status.Phase != corev1.VolumeReleased {
			claims = append(claims, claim.Namespace+"/"+claim.Name)
		}
	}

	return fmt.Sprintf("Reboots and deletions do not wait for Ceph in namespace %s (claims: %s)", prose.Names(namespaces), cmp.Or(prose.Names(claims), "none")), nil
}

// HoldsData reports whether the node has an OSD or a monitor. It is also true if that cannot be read.
func (s *System) HoldsData(node string) bool {
	clusters, err := s.clusters()

	return err != nil || slices.ContainsFunc(clusters, func(c *cluster) bool { return len(c.on(node)) > 0 })
}

// Peers names the nodes that run a daemon of a Ceph cluster in which the node has one.
func (s *System) Peers(request storage.Request) (nodes []string) {
	clusters, _ := s.clusters() // After an error, no verdict is ok.

	for _, c := range clusters {
		if len(c.on(request.Node)) == 0 {
			continue
		}

		for _, d := range c.daemons {
			if d.ready {
				nodes = append(nodes, d.node)
			}
		}
	}

	return nodes
}

// Guards is always true.
func (*System) Guards(storage.Policy) bool { return true }

// Stored names the monitors and OSDs that have their data on the node, except OSDs that are given up.
func (s *System) Stored(request storage.Request) (daemons []string, _ error) {
	clusters, err := s.clusters()

	for _, c := range clusters {
		for _, d := range c.on(request.Node) {
			if givenUp := !d.monitor && slices.Contains(request.AcceptedLosses, d.name); len(d.pinned) > 0 && !givenUp {
				daemons = append(daemons, "Ceph's "+d.name)
			}
		}
	}

	return daemons, err
}

// Reboot requires that Ceph has recovered from any earlier disruption, and keeps serving without the node.
func (s *System) Reboot(request storage.Request) storage.Verdict {
	return s.evaluate(request, func(q *query) []check {
		// The drain has stopped the daemons, and may have evicted the operator. Waiting would only prolong the outage.
		if q.downtimeAllowed() || (request.Drained && !q.runsDaemons()) {
			return nil
		}

		return []check{q.takesTurn, q.readState, q.monitorsUp, q.keepsQuorum, q.osdsUp, q.recovered, q.rebalanced, q.mayStop}
	})
}

// Repair requires only that Ceph keeps serving without the node.
func (s *System) Repair(request storage.Request) storage.Verdict {
	return s.evaluate(request, func(q *query) []check {
		if q.downtimeAllowed() || !q.runsDaemons() {
			return nil
		}

		return []check{q.readState, q.keepsQuorum, q.mayStop}
	})
}

// Delete requires that the node's OSDs are empty or given up, and that its daemons may stop.
func (s *System) Delete(request storage.Request) storage.Verdict {
	return s.evaluate(request, func(q *query) []check {
		return []check{q.takesTurn, q.readState, q.emptied, q.monitorsUp, q.keepsQuorum, q.osdsUp, q.recovered, q.rebalanced, q.mayStop}
	}).Immovable()
}

// Erase requires that the node's OSDs are empty or given up, and that the monitors keep their quorum.
func (s *System) Erase(request storage.Request) storage.Verdict {
	return s.evaluate(request, func(q *query) []check { return []check{q.readState, q.emptied, q.keepsQuorum} })
}

// evaluate reports the first obstacle in each cluster that has a daemon on the node.
func (s *System) evaluate(request storage.Request, checks func(*query) []check) storage.Verdict {
	clusters, err := s.clusters()
	if err != nil {
		return storage.NodeVerdict(request.Node, storage.ResultUnknown, storage.ReasonCephUnknown,
			"Cannot check for Ceph; restore access to the workload cluster: "+prose.RootCause(err.Error()))
	}

	verdict := storage.Permit(request.Node)

	for _, c := range clusters {
		if q := (&query{cluster: c, request: request, own: c.on(request.Node)}); len(q.own) > 0 {
			verdict = verdict.And(q.verdict(checks(q)))
		}
	}

	return verdict
}

// IsDriver reports whether a CSI driver is one of Ceph's.
func IsDriver(name string) bool { return strings.HasSuffix(name, ".csi.ceph.com") }
