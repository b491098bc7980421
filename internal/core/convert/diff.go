// SPDX-License-Identifier: Apache-2.0

package convert

import (
	"path"
	"reflect"
	"slices"
	"strconv"

	"github.com/siderolabs/talos/pkg/machinery/config/config"
	"github.com/siderolabs/talos/pkg/machinery/config/encoder"
	"github.com/siderolabs/talos/pkg/machinery/config/types/k8s"
	"go.yaml.in/yaml/v4"

	machineconfigv1alpha1 "github.com/maesh-dev/ichor/api/machineconfig/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/machineconfig/merge"
	"github.com/maesh-dev/ichor/internal/core/machineconfig/rules"
	"github.com/maesh-dev/ichor/internal/core/text/yamlsyntax"
)

// differ reduces a document to the patch that produces it from its base document, and collects the needed deletions.
type differ struct {
	document config.Document
	id       merge.ID
	place    Place
	removed  []removal

	// extracted is set if the values that belong on the Cluster were removed from the source.
	extracted bool
}

// add records the deletion of a value, at the line of a node.
func (d *differ) add(node *yaml.Node, tokens []string) {
	d.removed = append(d.removed, removal{Deletion: merge.Deletion{Tokens: slices.Clone(tokens), Line: node.Line}, id: d.id, place: d.place})
}

// reduce strips s down to what differs from the base document, and marks s as done if nothing does.
func (d *differ) reduce(s *source) error {
	data, err := encoder.NewEncoder(d.document, encoder.WithComments(encoder.CommentsDisabled)).Encode()
	if err != nil {
		return err
	}

	base := &source{id: d.id}
	if !base.parse(data) {
		return &Error{base.faults}
	}

	if d.extracted {
		(&converter{out: &Result{}}).extractClusterValues(base)
	}

	d.place = s.place
	s.pruned = true
	s.done = !d.fields(base.root, s.root, nil, identityKeys...)

	if row, owned := machineconfigv1alpha1.Denied(d.id.Kind); owned && !s.done && d.id.Kind != k8s.KubeClusterConfig {
		s.addError("", 0, "differs from the document that Ichor generates from the secrets bundle and the endpoint (https://host:port): "+
			"a patch cannot hold the additions; for a running cluster, keep them with clusterctl ichor adopt; otherwise use "+row.Instead)

		s.done = true
	}

	return nil
}

// node removes from want what base already has, and reports whether the patch still needs it.
func (d *differ) node(base, want *yaml.Node, tokens []string) bool {
	switch {
	case sameValue(base, want):
		return false
	case base.Kind != want.Kind || want.Kind == yaml.ScalarNode || merge.Replaces(d.document, tokens):
		return true
	case want.Kind == yaml.MappingNode:
		return d.fields(base, want, tokens)
	case tokens[len(tokens)-1] == "admissionControl": // the only list in a base config that merges by key
		d.reduceItemsByName(base, want, tokens)
	default:
		d.items(base, want, tokens)
	}

	return len(want.Content) > 0
}

// fields removes from the map want what base already has, and records deletions for what only base has. The keys in
// keep identify the map and always stay. It reports whether any other key remains.
func (d *differ) fields(base, want *yaml.Node, tokens []string, keep ...string) (needed bool) {
	for pair := range slices.Chunk(base.Content, 2) {
		_, value := yamlsyntax.Child(want, pair[0].Value)
		missing := value == nil || (yamlsyntax.IsNull(value) && !sameValue(pair[1], emptyString))

		if missing && !slices.Contains(keep, pair[0].Value) {
			d.remove(want, pair[1], below(tokens, pair[0].Value))
		}
	}

	var kept []*yaml.Node

	for pair := range slices.Chunk(want.Content, 2) {
		switch _, value := yamlsyntax.Child(base, pair[0].Value); {
		case slices.Contains(keep, pair[0].Value):
			kept = append(kept, pair...)
		case value == nil && pair[1].Kind == yaml.SequenceNode && d.equalsAbsent(pair[1], below(tokens, pair[0].Value)):
		case value == nil || d.node(value, pair[1], below(tokens, pair[0].Value)):
			kept = append(kept, pair...)
			needed = true
		}
	}

	want.Content = kept

	return needed
}

// remove records the deletion of a base value that the config's map at lacks. It never deletes secrets, or the image of
// an enabled component, which follows the Machine's version. A map that has those is deleted field by field.
func (d *differ) remove(at, value *yaml.Node, tokens []string) {
	enabled := scalarField(at, "disabled") != "true" && scalarField(at, "enabled") != "false"

	for _, pointer := range pointersIn(value) {
		if pointer = merge.JoinPointer(tokens) + pointer; rules.Protected(d.id, pointer) != nil || (enabled && path.Base(pointer) == "image") {
			if value.Kind == yaml.MappingNode {
				d.fields(value, &yaml.Node{Kind: yaml.MappingNode, Line: at.Line}, tokens)
			}

			return
		}
	}

	switch {
	case d.equalsAbsent(value, tokens):
	case merge.IsMap(d.document, tokens):
		// The map may get other keys, such as the labels that Talos implies.
		d.fields(value, &yaml.Node{Kind: yaml.MappingNode, Line: at.Line}, tokens)
	default:
		d.add(at, tokens)
	}
}

// equalsAbsent reports whether a value is an empty list or map, which Talos treats as missing outside free-form values.
func (d *differ) equalsAbsent(value *yaml.Node, tokens []string) bool {
	parent := tokens[:max(len(tokens)-1, 0)]

	return value.Kind != yaml.ScalarNode && len(value.Content) == 0 && !merge.IsFreeForm(d.document, parent)
}

// items reduces a list that patches append to. It drops from want the base items that want starts with, and records a
// deletion for each other base item: by value, or by index if its value cannot identify it.
func (d *differ) items(base, want *yaml.Node, tokens []string) {
	kept := 0

	for _, item := range base.Content {
		switch {
		case len(want.Content) > 0 && sameValue(item, want.Content[0]):
			want.Content = want.Content[1:]
			kept++
		case item.Value == "" || item.Value == sampleHost: // the real cluster has another host in its certSANs
			d.add(want, below(tokens, strconv.Itoa(kept)))
		default:
			d.add(want, below(tokens, item.Value))
		}
	}
}

func (d *differ) reduceItemsByName(base, want *yaml.Node, tokens []string) {
	for _, item := range base.Content {
		name := scalarField(item, "name")

		if i := slices.IndexFunc(want.Content, func(each *yaml.Node) bool { return scalarField(each, "name") == name }); i < 0 {
			d.add(want, below(tokens, name))
		} else if !d.fields(item, want.Content[i], below(tokens, name), "name") {
			want.Content = slices.Delete(want.Content, i, i+1)
		}
	}
}

// emptyString is what Talos reads for a null in a map of strings.
var emptyString = &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!str"}

func sameValue(a, b *yaml.Node) bool { return reflect.DeepEqual(freeForm(a), freeForm(b)) }

func below(tokens []string, token string) []string { return append(slices.Clone(tokens), token) }
