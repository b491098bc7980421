// SPDX-License-Identifier: Apache-2.0

package merge

import (
	"strconv"
	"strings"

	"github.com/go-openapi/jsonpointer"
)

// Op is the type of change to a leaf.
type Op uint8

const (
	// OpSet means that the leaf was added (Old is nil), changed, or set to its existing value.
	OpSet Op = iota + 1
	// OpDelete means that the leaf was removed (New is nil).
	OpDelete
	// OpMove means that the leaf's pointer changed because an earlier list element was removed.
	OpMove
)

// Change is the effect of a patch or deletion on one leaf. Replayed in order, changes turn the old leaves into the new.
type Change struct {
	Op Op
	ID ID
	// Pointer is the leaf's location, or its former location for OpDelete.
	Pointer string
	// From is the previous location for OpMove.
	From string
	// Old is nil for an added leaf, and New is nil for a deleted one.
	Old, New *Value
}

// Same reports whether the change sets a leaf to its existing value.
func (c Change) Same() bool {
	return c.Op == OpSet && c.Old != nil && c.New != nil && *c.Old == *c.New
}

// Observer is called for every leaf that Apply or Delete sets, removes or moves. This includes a leaf set to its
// existing value, because its source changes. The apiVersion, kind and name of a modern document are reported only when
// the document is added or deleted. A nil Observer has no overhead.
type Observer func(Change)

// recorder tracks the current path and the values set during a merge. A nil recorder records nothing.
type recorder struct {
	path   []byte
	ends   []int
	marks  map[string]struct{}
	list   string // a list that lost an element
	gone   int    // the index of that element
	length int    // the length before the removal
}

func newRecorder(observe Observer) *recorder {
	if observe == nil {
		return nil
	}

	return &recorder{marks: map[string]struct{}{}}
}

func (r *recorder) push(token string) {
	if r == nil {
		return
	}

	r.ends = append(r.ends, len(r.path))
	r.path = append(append(r.path, '/'), jsonpointer.Escape(token)...)
}

func (r *recorder) pop() {
	if r == nil {
		return
	}

	r.path = r.path[:r.ends[len(r.ends)-1]]
	r.ends = r.ends[:len(r.ends)-1]
}

// mark records that the whole value at the current path was set.
func (r *recorder) mark() {
	if r != nil {
		r.marks[string(r.path)] = struct{}{}
	}
}

// removed records the removal of an element from the list at the current path.
func (r *recorder) removed(index, length int) {
	if r != nil {
		r.list = string(r.path)
		r.gone = index
		r.length = length
	}
}

// marked reports whether the value at pointer, or one of its ancestors, was set as a whole.
func (r *recorder) marked(pointer string) bool {
	for {
		if _, ok := r.marks[pointer]; ok {
			return true
		}

		i := strings.LastIndexByte(pointer, '/')
		if i < 0 {
			return false
		}

		pointer = pointer[:i]
	}
}

// report passes the differences between before and after to observe: first the leaves that a removed list element moved
// or took along, then other deleted leaves, and then those that were set, even to their existing value.
func (r *recorder) report(id ID, before, after []Leaf, observe Observer) {
	old := make(map[string]Value, len(before))
	order := make([]string, 0, len(before))

	for _, leaf := range before {
		pointer := leaf.Pointer

		if moved, gone := r.moved(pointer); gone {
			observe(Change{Op: OpDelete, ID: id, Pointer: pointer, Old: &leaf.Value})

			continue
		} else if moved != pointer {
			observe(Change{Op: OpMove, ID: id, From: pointer, Pointer: moved, Old: &leaf.Value, New: &leaf.Value})

			pointer = moved
		}

		old[pointer] = leaf.Value
		order = append(order, pointer)
	}

	now := make(map[string]struct{}, len(after))
	for i := range after {
		now[after[i].Pointer] = struct{}{}
	}

	for _, pointer := range order {
		if _, still := now[pointer]; !still {
			value := old[pointer]
			observe(Change{Op: OpDelete, ID: id, Pointer: pointer, Old: &value})
		}
	}

	for i := range after {
		leaf := &after[i]
		value := leaf.Value

		was, exists := old[leaf.Pointer]

		switch {
		case !exists:
			observe(Change{Op: OpSet, ID: id, Pointer: leaf.Pointer, New: &value})
		case was != value || r.marked(leaf.Pointer):
			observe(Change{Op: OpSet, ID: id, Pointer: leaf.Pointer, Old: &was, New: &value})
		}
	}
}

// moved returns a leaf's pointer after a list element was removed, and whether the leaf belonged to that element.
func (r *recorder) moved(pointer string) (string, bool) {
	if r.length == 0 {
		return pointer, false
	}

	rest, ok := strings.CutPrefix(pointer, r.list+"/")
	if !ok {
		return pointer, false
	}

	token, _, _ := strings.Cut(rest, "/")

	switch i, err := strconv.Atoi(token); {
	case err != nil || i < r.gone || i >= r.length:
		return pointer, false
	case i == r.gone:
		return pointer, true
	default:
		return r.list + "/" + strconv.Itoa(i-1) + rest[len(token):], false
	}
}
