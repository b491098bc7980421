// SPDX-License-Identifier: Apache-2.0

package snapshot

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"regexp"
	"slices"
	"strings"
	"time"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/secrets"
)

const timeLayout = "20060102T150405Z"

var (
	// names matches etcd-TIME_KEYS-ETCD_KUBERNETES_TALOS[_discarded].snapshot, and etcd-TIME.snapshot of earlier releases.
	// Both sort by time.
	names = regexp.MustCompile(`^etcd-(\d{8}T\d{6}Z)(?:_([0-9a-f]{12})-([0-9a-f]{12})_([A-Za-z0-9.-]*)_([A-Za-z0-9.-]*)(_discarded)?)?\.snapshot$`)

	notInVersion = regexp.MustCompile(`[^A-Za-z0-9.]+`)
)

// Origin identifies the cluster that a snapshot came from. It is the zero value for a snapshot of an earlier release.
type Origin struct {
	// Keys identifies the secrets bundle, also after a rotation of its CAs.
	Keys string

	// Etcd identifies one bootstrap or restore of etcd. It tells an empty cluster from a predecessor with the same bundle.
	Etcd string
}

// NewOrigin derives an Origin from the cluster ID in a secrets bundle, and from the Machine on which etcd was bootstrapped.
func NewOrigin(clusterID, bootstrapMachine string) Origin {
	digest := func(text string) string {
		sum := sha256.Sum256([]byte(text))

		return hex.EncodeToString(sum[:6])
	}

	return Origin{Keys: digest(clusterID), Etcd: digest(bootstrapMachine)}
}

// Info is what the name of a snapshot records, so that a listing needs no request for each one.
type Info struct {
	Origin

	Taken time.Time

	// Kubernetes and Talos are the versions that the cluster ran, or empty.
	Kubernetes, Talos string

	// Discarded is true for the data that a restore has replaced.
	Discarded bool
}

// InfoOf describes a snapshot that is taken of a control plane now.
func InfoOf(bundle *secrets.Bundle, bootstrapMachine string, tcp *controlplanev1.TalosControlPlane, now time.Time) Info {
	return Info{Origin: NewOrigin(bundle.Cluster.ID, bootstrapMachine), Taken: now, Kubernetes: tcp.Status.Version, Talos: tcp.Status.Nodes.TalosVersion}
}

// Name returns the name of the snapshot.
func (i Info) Name() string {
	parts := []string{
		"etcd-" + i.Taken.UTC().Format(timeLayout), i.Keys + "-" + i.Etcd,
		notInVersion.ReplaceAllString(i.Kubernetes, "-"), notInVersion.ReplaceAllString(i.Talos, "-"),
	}

	if i.Discarded {
		parts = append(parts, "discarded")
	}

	return strings.Join(parts, "_") + ".snapshot"
}

// ParseName returns what a snapshot's name records, or false if the name is not in one of Ichor's formats.
func ParseName(name string) (Info, bool) {
	match := names.FindStringSubmatch(name)
	if match == nil {
		return Info{}, false
	}

	taken, err := time.Parse(timeLayout, match[1])

	return Info{Taken: taken, Origin: Origin{Keys: match[2], Etcd: match[3]}, Kubernetes: match[4], Talos: match[5], Discarded: match[6] != ""}, err == nil
}

// Stored is a snapshot in a Store.
type Stored struct {
	Object

	Info Info
}

// List returns the snapshots of all origins in a Store, oldest first.
func List(ctx context.Context, store Store) ([]Stored, error) {
	objects, err := store.List(ctx)
	if err != nil {
		return nil, err
	}

	var found []Stored

	for _, object := range objects {
		if info, ok := ParseName(object.Name); ok {
			found = append(found, Stored{object, info})
		}
	}

	slices.SortFunc(found, func(a, b Stored) int { return cmp.Compare(a.Name, b.Name) })

	return found, nil
}
