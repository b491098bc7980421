// SPDX-License-Identifier: Apache-2.0

package kubesim

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
)

// historySize is how many changes of a resource a watch can be behind before it must list again.
const historySize = 500

// stored is one version of an object. It is immutable.
type stored struct {
	*unstructured.Unstructured

	kind *kind
	json json.RawMessage
}

func encode(k *kind, object *unstructured.Unstructured) (*stored, error) {
	content, err := json.Marshal(object.Object)

	return &stored{Unstructured: object, kind: k, json: content}, err
}

func (o *stored) key() types.NamespacedName {
	return types.NamespacedName{Namespace: o.GetNamespace(), Name: o.GetName()}
}

// change is a write. before is nil for a creation, and after is the last state of a deleted object.
type change struct {
	revision      int64
	before, after *stored
	deleted       bool
}

// table holds the objects of one resource.
type table struct {
	objects map[types.NamespacedName]*stored
	history []change

	// compacted is the last revision that was dropped from history.
	compacted int64

	// changed is closed and replaced at each write.
	changed chan struct{}
}

func (t *table) notify() {
	close(t.changed)
	t.changed = make(chan struct{})
}

// table returns a resource's table. The caller holds the lock.
func (s *Server) table(resource schema.GroupResource) *table {
	if s.tables[resource] == nil {
		s.tables[resource] = &table{objects: map[types.NamespacedName]*stored{}, changed: make(chan struct{})}
	}

	return s.tables[resource]
}

func (s *Server) get(resource schema.GroupResource, key types.NamespacedName) *stored {
	s.mu.Lock()
	defer s.mu.Unlock()

	return s.table(resource).objects[key]
}

// list returns a resource's objects in order, and the revision at which they were read.
func (s *Server) list(resource schema.GroupResource, selected func(*stored) bool) ([]*stored, int64) {
	s.mu.Lock()
	all := slices.Collect(maps.Values(s.table(resource).objects))
	revision := s.revision
	s.mu.Unlock()

	all = slices.DeleteFunc(all, func(o *stored) bool { return !selected(o) })
	slices.SortFunc(all, func(a, b *stored) int { return cmp.Compare(a.key().String(), b.key().String()) })

	return all, revision
}

// all returns the objects of a built-in resource such as "pods" or "daemonsets.apps".
func (s *Server) all(resource string) []*stored {
	objects, _ := s.list(schema.ParseGroupResource(resource), func(*stored) bool { return true })

	return objects
}

// commit replaces old with object, which it takes over. It fails with errStale if old is no longer the stored version.
func (s *Server) commit(k *kind, old *stored, object *unstructured.Unstructured, deleted bool) (*stored, error) {
	s.mu.Lock()
	defer s.mu.Unlock()

	t := s.table(k.resource)
	key := types.NamespacedName{Namespace: object.GetNamespace(), Name: object.GetName()}
	if t.objects[key] != old {
		return nil, errStale
	}

	s.revision++
	object.SetResourceVersion(strconv.FormatInt(s.revision, 10))

	written, err := encode(k, object)
	if err != nil {
		return nil, err
	}

	if t.objects[key] = written; deleted {
		delete(t.objects, key)
	}

	if t.history = append(t.history, change{revision: s.revision, before: old, after: written, deleted: deleted}); len(t.history) > historySize {
		t.compacted = t.history[0].revision
		t.history = t.history[1:]
	}

	t.notify()
	s.react(old, written, deleted)

	return written, nil
}

// since returns a resource's changes after a revision, and a channel that is closed at the next one.
func (s *Server) since(resource schema.GroupResource, revision int64) ([]change, <-chan struct{}, error) {
	s.mu.Lock()
	defer s.mu.Unlock()

	t := s.table(resource)
	if revision < t.compacted || s.kinds[resource] == nil {
		return nil, nil, apierrors.NewResourceExpired(fmt.Sprintf("too old resource version: %d", revision))
	}

	first, _ := slices.BinarySearchFunc(t.history, revision+1, func(c change, revision int64) int { return cmp.Compare(c.revision, revision) })

	return t.history[first:], t.changed, nil
}

// endWatches makes the watches of a resource notice that it is no longer served. The caller holds the lock.
func (s *Server) endWatches(resource schema.GroupResource) { s.table(resource).notify() }
