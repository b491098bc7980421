// SPDX-License-Identifier: Apache-2.0

package holder

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
)

// maxRefused bounds the record. A copy that drops out of the list has long recorded the objection on its Cluster.
const maxRefused = 16

// MaySucceed reports whether m may become the next holder: it is a later copy of the holder's objects, and not refused.
func (r Record) MaySucceed(m Manager) bool {
	// The original precedes its copies, even if it was copied before it could record itself.
	precedes := m.ID == m.Lineage || slices.Contains(r.Earlier, m.ID)

	return m.ID != r.ID && m.Lineage == r.Lineage && !precedes && !slices.Contains(r.Refused, m.ID)
}

// Yields reports whether m may succeed the holder at once, because the holder is paused, as during a move.
func (r Record) Yields(m Manager) bool { return r.Paused && r.MaySucceed(m) }

// Objecting returns the Record with all claimants moved to Refused, which keeps only the latest maxRefused entries.
func (r Record) Objecting() Record {
	refused := slices.Concat(r.Refused, r.Claimants)
	r.Claimants = nil
	r.Refused = refused[max(len(refused)-maxRefused, 0):]

	return r
}

// Mark returns the value of HolderAnnotation for the record.
func (r Record) Mark() string { return r.ID + "/" + r.Term() }

// LastKnown returns the ID and the term of the holder in a Cluster's HolderAnnotation, or empty strings.
func LastKnown(cluster *clusterv1.Cluster) (id, term string) {
	id, term, _ = strings.Cut(cluster.Annotations[controlplanev1.HolderAnnotation], "/")

	return id, term
}

// IsWaitingCopy reports whether a Cluster is a copy that has neither become the holder nor been refused.
func IsWaitingCopy(cluster *clusterv1.Cluster) bool {
	id, _ := LastKnown(cluster)

	return id != "" && id != string(cluster.UID)
}

// Waiting returns the message for a restored Cluster that is paused until it may become the holder.
func Waiting(cluster *clusterv1.Cluster, timeout time.Duration) string {
	_, term := LastKnown(cluster)

	return fmt.Sprintf("This Cluster is a restored copy, and is paused. It becomes the holder once it has reached the cluster's Kubernetes API for %s "+
		"without an objection from the previous manager. %s", timeout, howToTakeOver(cluster, term))
}

// PausedByIchor reports whether a Cluster is paused because another manager holds it.
func PausedByIchor(cluster *clusterv1.Cluster) bool {
	_, paused := cluster.Annotations[controlplanev1.HeldElsewhereAnnotation]

	return paused
}

// WasRefused reports whether Ichor paused a Cluster for good, rather than while it waits for the holder to object.
func WasRefused(cluster *clusterv1.Cluster) bool {
	return PausedByIchor(cluster) && !IsWaitingCopy(cluster)
}

// EndsLastKnownTerm reports whether the user has accepted a take-over from the last holder that the Cluster knew.
func EndsLastKnownTerm(cluster *clusterv1.Cluster) bool {
	_, marked := LastKnown(cluster)
	term := cmp.Or(cluster.Annotations[controlplanev1.HeldTermAnnotation], marked)

	return term != "" && mayEnd(cluster, term)
}

// AdmitsCluster reports whether the manager of a Cluster may act as the holder.
func (r Record) AdmitsCluster(cluster *clusterv1.Cluster) bool {
	self := ManagerOf(cluster, "")

	var takeOver string
	if mayEnd(cluster, r.Term()) {
		takeOver = r.Term()
	}

	if WasRefused(cluster) {
		return r.Readmits(self, takeOver)
	}

	return r.Admits(self, takeOver)
}
