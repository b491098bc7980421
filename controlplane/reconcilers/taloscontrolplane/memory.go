// SPDX-License-Identifier: Apache-2.0

package taloscontrolplane

import (
	"maps"
	"slices"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"

	"github.com/maesh-dev/ichor/internal/adapter/talos"
	"github.com/maesh-dev/ichor/internal/core/etcd"
	"github.com/maesh-dev/ichor/internal/core/secrets"
)

// memory holds timers and cached results. Losing it is safe.
type memory struct {
	mu     sync.Mutex
	planes map[types.NamespacedName]*plane
}

func newMemory() *memory { return &memory{planes: map[types.NamespacedName]*plane{}} }

// plane is the in-memory state of one control plane. Only one reconcile uses it at a time.
type plane struct {
	uid types.UID

	// cluster is the key of its connections.
	cluster types.NamespacedName

	// disconnectedSince is when probing became impossible, or zero.
	disconnectedSince time.Time

	// views are the last observations, by Machine UID.
	views map[types.UID]view

	// orphans records when each unmatched member was first seen.
	orphans map[etcd.MemberID]time.Time

	// histories are keyed by Machine UID.
	histories map[types.UID]*history

	// opened is the cluster's bundle, and the Secret that it was decoded from. The connections to the nodes hold it, too.
	opened       *secrets.Bundle
	openedSecret types.UID
	openedAt     string

	// template is the last reading of the infrastructure template.
	template template

	// settled is true when there was nothing to do the last time.
	settled bool
}

// history is what the reconciler has done to one Machine.
type history struct {
	// leaveFailed is true if its member failed to leave etcd. forwards counts leadership transfer attempts.
	leaveFailed bool
	forwards    int

	// These are the last Bootstrap that may have succeeded, the first Shutdown, and the last failed Defragment.
	bootstrap, shutdown, defragmentFailed time.Time

	// applied holds a digest of the last apply and its result for each kind, to skip no-op applies.
	applied map[schema.GroupKind]string
}

// view is one observation of a node.
type view struct {
	node talos.Node

	// of identifies the probe's parameters, such as the addresses.
	of string

	// at is the last probe; lastResponse is the last response, or else the first probe.
	at, lastResponse time.Time
}

// of returns a control plane's state, resetting it if the UID changed.
func (m *memory) of(key types.NamespacedName, uid types.UID) *plane {
	m.mu.Lock()
	defer m.mu.Unlock()

	if p := m.planes[key]; p != nil && p.uid == uid {
		return p
	}

	p := &plane{uid: uid, views: map[types.UID]view{}, histories: map[types.UID]*history{}}
	m.planes[key] = p

	return p
}

// forget drops a control plane's state, and returns the key of its Cluster, or the zero key if it had no state.
func (m *memory) forget(key types.NamespacedName) types.NamespacedName {
	m.mu.Lock()
	defer m.mu.Unlock()

	p := m.planes[key]
	delete(m.planes, key)

	if p == nil {
		return types.NamespacedName{}
	}

	return p.cluster
}

func (p *plane) retainMachines(machines []*machine) {
	gone := func(uid types.UID) bool {
		return !slices.ContainsFunc(machines, func(m *machine) bool { return m.object.UID == uid })
	}

	maps.DeleteFunc(p.views, func(uid types.UID, _ view) bool { return gone(uid) })
	maps.DeleteFunc(p.histories, func(uid types.UID, _ *history) bool { return gone(uid) })
}

func (p *plane) historyOf(m *machine) *history {
	if p.histories[m.object.UID] == nil {
		p.histories[m.object.UID] = &history{applied: map[schema.GroupKind]string{}}
	}

	return p.histories[m.object.UID]
}

// remember records an apply to one of a Machine's objects and the resulting state.
func (p *plane) remember(m *machine, wanted *unstructured.Unstructured, state string) {
	p.historyOf(m).applied[wanted.GroupVersionKind().GroupKind()] = digest(wanted.Object) + state
}

// bundle decodes the cluster's bundle, once for each version of its Secret.
func (p *plane) bundle(secret *corev1.Secret, read func(*corev1.Secret) (*secrets.Bundle, error)) (*secrets.Bundle, error) {
	if p.opened != nil && p.openedSecret == secret.UID && p.openedAt == secret.ResourceVersion {
		return p.opened, nil
	}

	opened, err := read(secret)
	if err != nil {
		return nil, err
	}

	p.opened = opened
	p.openedSecret = secret.UID
	p.openedAt = secret.ResourceVersion

	return opened, nil
}

func (r *Reconciler) forget(key types.NamespacedName) {
	if cluster := r.memory.forget(key); cluster.Name != "" {
		r.Talos.Forget(cluster)
		forgetDatabases(cluster)
	}
}
