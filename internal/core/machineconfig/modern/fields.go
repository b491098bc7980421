// SPDX-License-Identifier: Apache-2.0

package modern

import (
	"cmp"
	"slices"
	"strconv"

	"go.yaml.in/yaml/v4"

	"github.com/maesh-dev/ichor/internal/core/text/yamlsyntax"
)

// field is a legacy field and its equivalent.
type field struct {
	// from is the pointer in the legacy document.
	from string

	// kind and to locate the equivalent in a document. kind defaults to that of the section.
	kind, to string

	// move writes a value that changes its form. Without it, the value is copied.
	move mover

	// required is set if the document cannot express the default of the legacy field.
	required bool

	// generated is the document for what a generated config has in the field.
	generated string

	// conflicts are the documents that Talos rejects beside the field. The default is that of the section, or else kind.
	conflicts []string

	// advice replaces kind and to in messages. spec is a field of the TalosClusterConfig that they recommend first.
	advice, spec string

	// since is the first contract with the equivalent, if it predates every supported Talos. Package version has the rest.
	since string

	// whole is set for a hint that also stands for the fields below it.
	whole bool
}

func (f field) withSpec(spec string) field {
	f.spec = spec

	return f
}

// mover writes the equivalent of a value, and reports whether there is one. kind is that of the section.
type mover func(value *yaml.Node, kind string, out *Moved) bool

// always returns a mover that writes nothing, and accepts only the value that the new document implies.
func always(implied string) mover {
	return func(value *yaml.Node, _ string, _ *Moved) bool { return value.Value == implied }
}

// deletes returns a mover that turns the legacy value `when` into the deletion of pointer from the document kind. It
// also accepts the value `implied`, which needs no change, and rejects any other.
func deletes(when, kind, pointer, implied string) mover {
	return func(value *yaml.Node, _ string, out *Moved) bool {
		if value.Value == when {
			out.Deletions = append(out.Deletions, Deletion{idOf(kind), pointer})
		}

		return value.Value == when || value.Value == implied
	}
}

// enabledUnless returns the field that turns a legacy "disabled" setting into its negation, /enabled.
func enabledUnless(disabled string) field {
	return field{from: disabled, to: "/enabled", move: func(value *yaml.Node, kind string, out *Moved) bool {
		var off bool

		err := value.Decode(&off)
		Set(out.document(kind), "/enabled", &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!bool", Value: strconv.FormatBool(!off)})

		return err == nil
	}}
}

// eachItem returns a mover that makes a document of each list item, named by nameField. renamed maps old to new keys.
func eachItem(kind, nameField string, renamed map[string]string) mover {
	return func(list *yaml.Node, _ string, out *Moved) bool {
		for _, item := range list.Content {
			name := yamlsyntax.Text(item, "/"+nameField)
			if name == "" || out.find(kind+"/"+name) != nil {
				return false
			}

			document := out.document(kind + "/" + name)
			document.HeadComment = item.HeadComment

			for pair := range slices.Chunk(item.Content, 2) {
				if key := pair[0]; key.Value != nameField {
					key.Value = cmp.Or(renamed[key.Value], key.Value)
					document.Content = append(document.Content, pair...)
				}
			}
		}

		return list.Kind == yaml.SequenceNode
	}
}

func staticHostname(value *yaml.Node, kind string, out *Moved) bool {
	off := yamlsyntax.Scalar("off")
	off.Style = yaml.DoubleQuotedStyle // Kubernetes reads a plain off as false.

	Set(out.document(kind), "/auto", off)
	Set(out.document(kind), "/hostname", value)

	return true
}

func nameservers(list *yaml.Node, kind string, out *Moved) bool {
	Set(out.document(kind), "/nameservers", wrapped(list, "/address"))

	return list.Kind == yaml.SequenceNode
}

func mirrors(registries *yaml.Node, _ string, out *Moved) bool {
	for pair := range slices.Chunk(registries.Content, 2) {
		mirror := pair[1]
		endpoints := yamlsyntax.Find(pair[1], "/endpoints")
		if endpoints == nil || endpoints.Kind != yaml.SequenceNode {
			return false
		}

		document := out.document("RegistryMirrorConfig/" + pair[0].Value)
		document.HeadComment = pair[0].HeadComment
		Set(document, "/endpoints", wrapped(endpoints, "/url"))

		if overridePath := yamlsyntax.Find(mirror, "/overridePath"); overridePath != nil {
			for _, endpoint := range yamlsyntax.Find(document, "/endpoints").Content {
				Set(endpoint, "/overridePath", overridePath)
			}
		}

		if skipFallback := yamlsyntax.Find(mirror, "/skipFallback"); skipFallback != nil {
			Set(document, "/skipFallback", skipFallback)
		}
	}

	return registries.Kind == yaml.MappingNode
}

// wrapped returns a list in which each item of list is wrapped in a mapping, at pointer.
func wrapped(list *yaml.Node, pointer string) *yaml.Node {
	result := &yaml.Node{Kind: yaml.SequenceNode}

	for _, item := range list.Content {
		mapping := Mapping()
		Set(mapping, pointer, item)
		result.Content = append(result.Content, mapping)
	}

	return result
}
