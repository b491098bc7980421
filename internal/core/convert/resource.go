// SPDX-License-Identifier: Apache-2.0

package convert

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/siderolabs/gen/xslices"
	"go.yaml.in/yaml/v4"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/maesh-dev/ichor/internal/core/text/prose"
	"github.com/maesh-dev/ichor/internal/core/text/yamlsyntax"
)

const (
	machineConfigType = "MachineConfigs.config.talos.dev"

	// activeID identifies the config that a node runs, and persistentID the one that it boots next.
	activeID     = "v1alpha1"
	persistentID = "persistent"
)

// resource is a MachineConfig in the output of talosctl get.
type resource struct {
	// outer is the document that contains the resource.
	outer    *source
	node, id string

	// spec is a string of YAML documents or, from older releases of talosctl, the first document as a map.
	spec *yaml.Node
}

func (r resource) place() Place {
	return Place{File: r.outer.place.File, Index: r.outer.place.Index, Line: r.spec.Line}
}

// resourceType returns the type of a Talos resource, or "" for any other node.
func resourceType(root *yaml.Node) string {
	if name := yamlsyntax.Find(root, "/metadata/type"); name != nil && strings.HasSuffix(name.Value, ".dev") {
		return name.Value
	}

	return ""
}

// resourcesOf returns the resources of a document of MachineConfigs: one, a list, or several without a separator.
func resourcesOf(s *source) []resource {
	if s.root == nil || describeEncrypted(s.root) != "" {
		return nil
	}

	items := s.root.Content
	if s.root.Kind == yaml.MappingNode {
		items = splitAtRepeatedKeys(s.root)
	}

	var resources []resource

	for _, item := range items {
		spec := yamlsyntax.Find(item, "/spec")
		if resourceType(item) != machineConfigType || spec == nil {
			return nil
		}

		resources = append(resources, resource{outer: s, node: scalarField(item, "node"), id: scalarField(yamlsyntax.Find(item, "/metadata"), "id"), spec: spec})
	}

	return resources
}

// splitAtRepeatedKeys separates the maps that YAML reads as one when a shell appends them to a file.
func splitAtRepeatedKeys(root *yaml.Node) []*yaml.Node {
	var (
		items []*yaml.Node
		seen  map[string]bool
	)

	for pair := range slices.Chunk(root.Content, 2) {
		if seen == nil || seen[pair[0].Value] {
			items = append(items, &yaml.Node{Kind: yaml.MappingNode})
			seen = map[string]bool{}
		}

		last := items[len(items)-1]
		last.Content = append(last.Content, pair...)
		seen[pair[0].Value] = true
	}

	return items
}

// unwrap returns the documents of the one machine config that the resources describe.
func (c *converter) unwrap(resources []resource) []*source {
	if wanted := c.options.Node; wanted != "" {
		available := cmp.Or(prose.Names(nodesOf(resources)), "none")

		if resources = slices.DeleteFunc(resources, func(r resource) bool { return r.node != wanted }); len(resources) == 0 {
			c.faults = append(c.faults, Fault{Message: fmt.Sprintf("--node %s is not in the input; nodes from talosctl get machineconfig: %s", wanted, available)})
		}
	}

	if len(resources) == 0 {
		return nil
	}

	active := c.activeResources(resources)
	chosen := active[0]
	nodes := nodesOf(active)

	if i := slices.IndexFunc(active, func(r resource) bool { return !sameValue(r.spec, chosen.spec) }); i >= 0 {
		message := fmt.Sprintf("is another config of the same node as the one at %s: keep only one of them", chosen.place())
		if len(nodes) > 1 {
			message = fmt.Sprintf("the input has different configs for the nodes %s: convert one at a time with --node", prose.Names(nodes))
		}

		c.faults = append(c.faults, Fault{active[i].place(), message})

		return nil
	}

	if len(nodes) > 1 {
		c.note(chosen.place(), "the nodes %s have the same config, which is converted once", prose.Names(nodes))
	}

	return c.documentsOf(chosen)
}

func nodesOf(resources []resource) []string {
	return sets.List(sets.New(xslices.Map(resources, func(r resource) string { return r.node })...))
}

// activeResources keeps only the active config of each node that has one. It warns if the saved config differs.
func (c *converter) activeResources(resources []resource) []resource {
	var kept []resource

	for _, r := range resources {
		active := slices.IndexFunc(resources, func(other resource) bool { return other.node == r.node && other.id == activeID })

		switch {
		case r.id == activeID || active < 0:
			kept = append(kept, r)
		case r.id == persistentID && !sameValue(r.spec, resources[active].spec):
			c.out.Warnings = append(c.out.Warnings, Fault{r.place(), "the node's saved config differs from the active one, as after apply-config with --mode staged or try: " +
				"the active one is converted; for the saved one, convert the output of talosctl get machineconfig persistent -o yaml"})
		}
	}

	return kept
}

// documentsOf returns the documents in a resource's spec, with the lines that they have in the file.
func (c *converter) documentsOf(r resource) []*source {
	inner := source{place: r.place(), policy: r.outer.policy, pruned: true, running: true}
	roots := []*yaml.Node{r.spec}

	if r.spec.Kind == yaml.ScalarNode {
		inner.quoted = r.spec.Style&yaml.LiteralStyle == 0

		// A literal block starts on the line after its indicator.
		documents, ok := inner.readStream([]byte(strings.Repeat("\n", r.spec.Line) + r.spec.Value))
		if ok && len(documents) == 0 {
			inner.addError("/spec", 0, "is empty: get the config from a node that has one")
		}

		c.faults = append(c.faults, inner.faults...)
		c.out.Comments = c.out.Comments || inner.comments
		roots = xslices.Map(documents, func(document *yaml.Node) *yaml.Node { return document.Content[0] })
	} else {
		c.note(r.place(), "this release of talosctl prints only the first document of a config: if the node has more, get its config with a current talosctl")
	}

	var sources []*source

	for _, root := range roots {
		if inner.quoted {
			moveToLine(root, r.spec.Line)
		}

		s := inner
		s.done = !s.setRoot(root)

		sources = append(sources, c.limitSize(&s))
		if c.values > maxValues {
			break
		}
	}

	return sources
}

func moveToLine(node *yaml.Node, line int) {
	node.Line = line

	for _, each := range node.Content {
		moveToLine(each, line)
	}
}
