// SPDX-License-Identifier: Apache-2.0

package nodeops

import (
	"maps"
	"slices"
	"strings"
	"time"
)

// ManifestState describes some inline and extra manifests of a node, without their content.
type ManifestState struct {
	Objects []ObjectRef `json:"objects,omitempty"`

	// Downloads holds a digest of what Talos has downloaded for each manifest that has a URL, by name.
	Downloads map[string]string `json:"downloads,omitempty"`
}

// ObjectRef identifies an object of the workload cluster.
type ObjectRef struct {
	APIVersion string `json:"apiVersion"`
	Kind       string `json:"kind"`
	Namespace  string `json:"namespace,omitempty"`
	Name       string `json:"name"`
}

// ManifestSync is what the cluster still needs to match the manifests of a node's config. It outlives the operation
// that changed the config, because no later comparison of configs would find it.
type ManifestSync struct {
	// Since is when the config last changed.
	Since time.Time `json:"since"`

	// Manifests are the IDs of Talos' own manifests to apply, and ExtraManifests the IDs of the inline and extra ones.
	Manifests      []string `json:"manifests,omitempty"`
	ExtraManifests []string `json:"extraManifests,omitempty"`

	// Before describes the ExtraManifests before the change. Its objects may be pruned.
	Before ManifestState `json:"before,omitzero"`

	// ToRevert are the objects of an undone change, and UndoneChangeBegan is when it began. See RevertedObjects.
	ToRevert          []ObjectRef `json:"withdrawn,omitempty"`
	UndoneChangeBegan time.Time   `json:"introduced,omitzero"`

	// Problem is why the last attempt outside StepSync failed, and Retry when the next is due.
	Problem string    `json:"problem,omitempty"`
	Retry   time.Time `json:"retry,omitzero"`
}

// Pending reports whether anything is left to do.
func (m ManifestSync) Pending() bool { return !m.Since.IsZero() }

// Including returns m together with everything that an earlier sync has left undone.
func (m ManifestSync) Including(earlier ManifestSync) ManifestSync {
	m.Before.Downloads = m.downloadsBefore(earlier)
	m.Manifests = union(earlier.Manifests, m.Manifests)
	m.ExtraManifests = union(earlier.ExtraManifests, m.ExtraManifests)
	m.Before.Objects = union(earlier.Before.Objects, m.Before.Objects)
	m.ToRevert = union(earlier.ToRevert, m.ToRevert)

	if len(earlier.ToRevert) > 0 {
		m.UndoneChangeBegan = Earliest(m.UndoneChangeBegan, earlier.UndoneChangeBegan)
	}

	return m
}

// downloadsBefore returns, by manifest name, the digest of each download from before its pending change, which belongs
// to m or to an earlier sync. A sync compares with these digests, and treats an unchanged one as a failed download.
func (m ManifestSync) downloadsBefore(earlier ManifestSync) map[string]string {
	downloads := maps.Clone(m.Before.Downloads)

	for _, id := range earlier.ExtraManifests {
		_, name, _ := strings.Cut(id, "-") // an ID is PRIORITY-NAME

		// If only the earlier change edited this manifest, then m has recorded its new content, not the old one.
		if downloads[name] != "" && !slices.Contains(m.ExtraManifests, id) {
			downloads[name] = earlier.Before.Downloads[name]
		}
	}

	return downloads
}

func union[T comparable](first, second []T) []T { return slices.Concat(first, Without(second, first)) }

// Without returns the items that are not among others.
func Without[T comparable](items, others []T) (rest []T) {
	for _, each := range items {
		if !slices.Contains(others, each) {
			rest = append(rest, each)
		}
	}

	return rest
}

// ManifestProgress is what a running operation remembers about its work's manifests.
type ManifestProgress struct {
	// TriedObjects are the objects of those manifests during try mode, in which Talos already creates missing ones.
	TriedObjects []ObjectRef `json:"tried,omitempty"`

	// QueuedForWork is set to the Work.Key once the work's manifests have been added to the node's ManifestSync.
	QueuedForWork WorkKey `json:"noted,omitempty"`
}

// ManifestTrial is the part of a Trial that changes manifests, and so can harm every node.
type ManifestTrial struct {
	Since time.Time `json:"since"`

	// Unhealthy names the Machines that were already unhealthy before the change.
	Unhealthy []string `json:"unhealthy,omitempty"`

	// UnrevertedObjects were added by the change, and stay in the cluster while it is undone for an investigation.
	UnrevertedObjects []ObjectRef `json:"spared,omitempty"`

	RevertedObjects RevertedObjects `json:"withdrawal,omitzero"`
}

// Explains reports whether the change may be why a Machine is unhealthy: it was healthy before the manifests changed.
func (t ManifestTrial) Explains(machine string) bool {
	return !t.Since.IsZero() && !slices.Contains(t.Unhealthy, machine)
}
