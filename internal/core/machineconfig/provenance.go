// SPDX-License-Identifier: Apache-2.0

package machineconfig

import (
	"net/netip"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/siderolabs/gen/xslices"

	"github.com/maesh-dev/ichor/internal/core/machineconfig/merge"
	"github.com/maesh-dev/ichor/internal/core/machineconfig/values"
)

// Provenance records which object set each value of a config, and which values it overrode.
type Provenance struct {
	// Leaves are the values of the config, in the order of its documents.
	Leaves []Leaf `json:"leaves"`

	// Ineffective are the sources that changed nothing, except those that are meant not to.
	Ineffective []Source `json:"ineffective,omitempty"`

	in        *Input
	history   map[address][]Setting
	effective map[Source]bool
	order     []Source
}

// Leaf is one value of a config.
type Leaf struct {
	// Document is the Talos document, for example "UserVolumeConfig/longhorn".
	Document string `json:"document"`

	// Path is the value's JSON Pointer within the document.
	Path string `json:"path"`

	// Value is the printable value. Secrets are masked in every format.
	Value merge.Value `json:"value"`

	// Secret marks a value that is masked.
	Secret bool `json:"secret,omitempty"`

	// SetBy is the source that last set the value.
	SetBy Source `json:"setBy"`

	// Uses lists the machine's values that are part of this one.
	Uses []UsedValue `json:"uses,omitempty"`

	// Covered lists the overridden settings, most recent first.
	Covered []Setting `json:"covered,omitempty"`
}

// UsedValue is a value that replaced a placeholder, such as "host.address".
type UsedValue struct {
	Name   string `json:"name"`
	Source Source `json:"source"`
}

// Setting is one object's setting of a value.
type Setting struct {
	Source Source      `json:"source"`
	Value  merge.Value `json:"value"`
}

type address struct {
	id      merge.ID
	pointer string
}

// observer records what a source sets. It is nil, and costs nothing, on a nil Provenance.
func (p *Provenance) observer(source Source) merge.Observer {
	if p == nil {
		return nil
	}

	p.order = append(p.order, source)

	return func(change merge.Change) {
		at := address{change.ID, change.Pointer}

		switch change.Op {
		case merge.OpMove:
			from := address{change.ID, change.From}
			p.history[at] = p.history[from]
			delete(p.history, from)
		case merge.OpDelete:
			p.effective[source] = true
			delete(p.history, at)
		case merge.OpSet:
			if !change.Same() {
				p.effective[source] = true
			}

			// No edit records base values, so take them from the first change that overrides them.
			if len(p.history[at]) == 0 && change.Old != nil {
				p.history[at] = append(p.history[at], Setting{originOf(p.in, change.ID, change.Pointer), *change.Old})
			}

			p.history[at] = append(p.history[at], Setting{source, *change.New})
		}
	}
}

// finish joins the record with the values of the final config.
func (p *Provenance) finish(merged *merge.Config) {
	for _, leaf := range merged.Leaves() {
		history := p.history[address{leaf.ID, leaf.Pointer}]
		entry := Leaf{Document: leaf.ID.String(), Path: leaf.Pointer, Value: leaf.Value, Secret: leaf.Value.Secret()}

		if len(history) == 0 {
			entry.SetBy = originOf(p.in, leaf.ID, leaf.Pointer)
		} else {
			entry.SetBy = history[len(history)-1].Source
			entry.Covered = slices.Clone(history[:len(history)-1])
			slices.Reverse(entry.Covered)
		}

		p.Leaves = append(p.Leaves, entry)
	}

	p.Ineffective = xslices.Filter(p.order, func(source Source) bool { return !p.effective[source] })

	// Drop the history, which could leak secrets: fmt does not call the formatting methods of unexported fields.
	p.history = nil
	p.effective = nil
}

// addValues records which machine values each leaf uses. A merge moves list items and Talos normalizes some strings, so
// a leaf is matched to a placeholder by its edit, its field name and its content, not by its pointer.
func (p *Provenance) addValues(edits []edit) {
	fields := map[Source][]values.Field{}
	for _, each := range edits {
		fields[each.source] = append(fields[each.source], each.fields...)
	}

	for i := range p.Leaves {
		leaf := &p.Leaves[i]

		for _, name := range namesOf(p.fieldsBehind(leaf, fields[leaf.SetBy])) {
			leaf.Uses = append(leaf.Uses, UsedValue{name, p.in.valueSource(leaf.SetBy.Layer, name)})
		}
	}
}

func (p *Provenance) fieldsBehind(leaf *Leaf, fields []values.Field) []values.Field {
	return xslices.Filter(fields, func(field values.Field) bool {
		sameText := normalizeText(field.Expand(p.in.value)) == normalizeText(leaf.Value.Reveal())

		return sameText && fieldName(field.Pointer) == fieldName(leaf.Path)
	})
}

// ObjectsBehind returns the object that set a value, and the Secrets and ConfigMaps from which that object reads it.
func (p *Provenance) ObjectsBehind(leaf *Leaf) []ObjectKey {
	objects := []ObjectKey{{leaf.SetBy.Kind, leaf.SetBy.Name}}

	// Ignore list indexes, because a merge moves list items.
	within := func(field string) bool {
		return merge.Within(listIndex.ReplaceAllString(leaf.Path, ""), listIndex.ReplaceAllString(field, ""))
	}

	if p.in.ClusterConfig != nil {
		for _, use := range secretUses(p.in.ClusterConfig) {
			if use.source == leaf.SetBy && slices.ContainsFunc(use.fills, within) {
				objects = append(objects, ObjectKey{KindSecret, use.name})
			}
		}
	}

	for _, patch := range p.in.Patches {
		for _, i := range patch.waiting {
			for _, reference := range patch.object.Spec.Documents[i].References() {
				if patch.source(documentPath(i)) == leaf.SetBy && within(reference.Field) {
					objects = append(objects, ObjectKey{reference.Source.Kind, reference.Source.Name})
				}
			}
		}
	}

	return objects
}

var listIndex = regexp.MustCompile(`/\d+\b`)

// fieldName returns the last token of a pointer that is not an index.
func fieldName(pointer string) string { return path.Base(strings.TrimRight(pointer, "/0123456789")) }

// normalizeText drops what Talos may write differently: case, spaces, quotes and parentheses in CEL, and zeros in IPv6.
func normalizeText(text string) string {
	if address, err := netip.ParseAddr(text); err == nil {
		return address.String()
	}

	if prefix, err := netip.ParsePrefix(text); err == nil {
		return prefix.String()
	}

	return strings.ToLower(celLayout.Replace(text))
}

var celLayout = strings.NewReplacer(" ", "", `"`, "", "'", "", "(", "", ")", "")
