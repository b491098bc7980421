// SPDX-License-Identifier: Apache-2.0

package merge

import (
	"bytes"
	"errors"
	"fmt"
	"reflect"
	"slices"

	"github.com/siderolabs/gen/xslices"
	coreconfig "github.com/siderolabs/talos/pkg/machinery/config"
	"github.com/siderolabs/talos/pkg/machinery/config/config"
	"github.com/siderolabs/talos/pkg/machinery/config/container"
	"github.com/siderolabs/talos/pkg/machinery/config/encoder"

	"github.com/maesh-dev/ichor/internal/core/lists"
)

// Config is a machine config under construction: an ordered list of documents, the legacy one first. It is not safe for
// concurrent use. If Apply or Delete fails, the Config may be partially modified and must be discarded.
type Config struct {
	docs []*document
	// err is the error from copying the base. Every later step returns it.
	err error
}

type document struct {
	id   ID
	doc  config.Document
	root reflect.Value // the struct that doc points to
	plan *plan
	// base is the original document passed to New, or nil if the document was added later.
	base config.Document
	// reached is set once a patch or deletion touches the document.
	reached bool
	// leaves, encoded and masked cache the current content. They are nil until computed.
	leaves          []Leaf
	encoded, masked []byte
	// decodes is set once DecodeReached has accepted the current content.
	decodes bool
	// marks records the values that came from Secrets.
	marks marks
}

// New returns a Config with a deep copy of base, which may be shared. If copying fails, every later step fails too.
func New(base coreconfig.Provider) *Config {
	docs := base.Documents()
	c := &Config{docs: make([]*document, 0, len(docs)+8)}

	for _, doc := range docs {
		id := IDOf(doc)

		clone, err := cloneDocument(doc)
		if err != nil {
			c.err = &Error{Index: -1, ID: id, Err: err}

			break
		}

		c.docs = append(c.docs, &document{id: id, doc: clone, base: doc})
	}

	return c
}

// prepare sets the document's root and merge plan on first use, because only modified documents need them.
func (d *document) prepare() error {
	if d.plan != nil {
		return nil
	}

	d.root = reflect.ValueOf(d.doc).Elem()

	var err error

	d.plan, err = planFor(d.root.Type())

	return err
}

// touch records that a patch or deletion reached the document, and drops what is cached about its content.
func (d *document) touch() {
	d.reached = true
	d.leaves = nil
	d.encoded = nil
	d.masked = nil
	d.decodes = false
}

func (c *Config) find(id ID) *document {
	return lists.First(c.docs, func(d *document) bool { return d.id == id })
}

// Apply merges a patch, document by document, and reports each leaf change to observe. Errors are of type *Error and
// name the document and field.
func (c *Config) Apply(p *Patch, observe Observer) error {
	if c.err != nil {
		return c.err
	}

	for _, pd := range p.documents {
		if err := c.applyDocument(pd, observe); err != nil {
			return inDocument(pd.index, pd.id, err)
		}
	}

	return nil
}

// applyDocument applies a patch document's deletions, then merges its explicitly set fields into the config.
func (c *Config) applyDocument(pd *patchDocument, observe Observer) error {
	for _, del := range pd.deletions {
		if _, err := c.delete(pd.id, del, observe); err != nil {
			return err
		}
	}

	if pd.doc == nil {
		return nil
	}

	d := c.find(pd.id)
	if d == nil {
		return c.add(pd, observe)
	}

	if err := d.prepare(); err != nil {
		return err
	}

	if d.plan != pd.plan {
		return fmt.Errorf("the config has a %v of this kind, the patch a %v", d.plan.typ, pd.plan.typ)
	}

	var (
		affected scope
		before   []Leaf
	)

	if observe != nil {
		affected = d.scopeOf(pd)
		before = d.leavesIn(affected)
	}

	d.touch()
	d.marks = d.marks.with(pd.marks)

	rec := newRecorder(observe)
	m := merging{rec: rec}
	_, named := d.doc.(config.NamedDocument)
	identity := isIdentity(d.id, named)
	src := reflect.ValueOf(pd.doc).Elem()

	for _, fs := range pd.presence.fields {
		f := &d.plan.fields[fs.index]
		if identity(f.name) && d.id.Kind != LegacyKind {
			continue
		}

		rec.push(f.name)
		err := m.merge(f.at(d.root), f.at(src), f.plan, fs.presence, f.replace)
		rec.pop()

		if err != nil {
			return atField(f.name, err)
		}
	}

	normalize(d.doc, pd)

	if observe != nil {
		rec.report(d.id, before, d.leavesIn(affected), observe)
	}

	return nil
}

func (c *Config) add(pd *patchDocument, observe Observer) error {
	clone, err := cloneDocument(pd.doc)
	if err != nil {
		return err
	}

	d := &document{id: pd.id, doc: clone, reached: true, marks: pd.marks}

	if err := d.prepare(); err != nil {
		return err
	}

	if d.id.Kind == LegacyKind {
		c.docs = slices.Insert(c.docs, 0, d)
	} else {
		c.docs = append(c.docs, d)
	}

	if observe != nil {
		newRecorder(observe).report(d.id, nil, d.flat(), observe)
	}

	return nil
}

// Delete removes the value at a JSON Pointer, or the whole document if the pointer is "", and reports whether it
// existed. A missing target is not an error. A path that is invalid for the kind, or that refers to a field identifying
// the document, is an error.
//
// A list element is addressed by key or index. The key is Talos' merge key ("/machine/network/interfaces/eth0"), which
// takes precedence over an index. Without one, it is the element's value or its first scalar field.
func (c *Config) Delete(id ID, pointer string, observe Observer) (bool, error) {
	if c.err != nil {
		return false, c.err
	}

	tokens, err := splitPointer(pointer)
	if err != nil {
		return false, &Error{Index: -1, ID: id, Err: err}
	}

	if len(tokens) == 0 && id.Kind == LegacyKind {
		return false, &Error{Index: -1, ID: id, Err: errors.New("the legacy document cannot be deleted as a whole; delete fields of it")}
	}

	done, err := c.delete(id, Deletion{Tokens: tokens}, observe)

	return done, inDocument(-1, id, err)
}

func (c *Config) delete(id ID, del Deletion, observe Observer) (bool, error) {
	d := c.find(id)
	if d == nil {
		return false, nil
	}

	if err := d.prepare(); err != nil {
		return false, err
	}

	rec := newRecorder(observe)

	if len(del.Tokens) == 0 {
		if observe != nil {
			rec.report(id, d.flat(), nil, observe)
		}

		c.docs = slices.DeleteFunc(c.docs, func(other *document) bool { return other == d })

		return true, nil
	}

	_, named := d.doc.(config.NamedDocument)
	if err := checkPath(d.plan, del.Tokens, isIdentity(id, named)); err != nil {
		return false, err
	}

	var before []Leaf
	if observe != nil {
		before = d.flat()
	}

	r := remover{rec: rec, key: del.Key, value: del.Value}
	if !r.remove(d.root, d.plan, del.Tokens) {
		return false, nil
	}

	d.touch()

	if observe != nil {
		rec.report(id, before, d.flat(), observe)
	}

	return true, nil
}

// Documents returns the documents in order. Callers must not modify them.
func (c *Config) Documents() []config.Document {
	return xslices.Map(c.docs, func(d *document) config.Document { return d.doc })
}

// Provider returns a machinery Provider that shares the Config's documents. It fails if they conflict in Talos.
func (c *Config) Provider() (coreconfig.Provider, error) {
	if c.err != nil {
		return nil, c.err
	}

	return container.New(c.Documents()...)
}

// Encode returns the config as YAML without comments. The output is deterministic and matches machinery's.
func (c *Config) Encode() ([]byte, error) {
	if c.err != nil {
		return nil, c.err
	}

	return c.joinDocuments((*document).encode)
}

func (c *Config) joinDocuments(encode func(*document) ([]byte, error)) (_ []byte, err error) {
	encoded := make([][]byte, len(c.docs))

	for i, d := range c.docs {
		if encoded[i], err = encode(d); err != nil {
			return nil, err
		}
	}

	return bytes.Join(encoded, []byte("---\n")), nil
}

func (d *document) encode() ([]byte, error) {
	if d.encoded != nil {
		return d.encoded, nil
	}

	b, err := encoder.NewEncoder(d.doc, encoder.WithComments(encoder.CommentsDisabled)).Encode()
	if err != nil {
		return nil, &Error{Index: -1, ID: d.id, Err: fmt.Errorf("cannot be written as YAML: %w", err)}
	}

	d.encoded = b

	return b, nil
}

// Clone returns a copy that shares no mutable state.
func (c *Config) Clone() (*Config, error) {
	clone := &Config{err: c.err, docs: make([]*document, len(c.docs), cap(c.docs))}

	for i, d := range c.docs {
		doc, err := cloneDocument(d.doc)
		if err != nil {
			return nil, &Error{Index: -1, ID: d.id, Err: err}
		}

		clone.docs[i] = &document{id: d.id, doc: doc, base: d.base, reached: d.reached, marks: d.marks}
	}

	return clone, nil
}
