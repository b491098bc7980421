// SPDX-License-Identifier: Apache-2.0

package sidero

import (
	"cmp"
	"errors"
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	"github.com/maesh-dev/ichor/internal/core/machineconfig/modern"
	"github.com/maesh-dev/ichor/internal/core/text/yamlsyntax"
)

// switchReferences points references and selectors at Ichor's kinds. It edits the text, so the rest keeps its bytes.
func (c *conversion) switchReferences(o *object) string {
	type edit struct {
		at    *yaml.Node
		value string
	}

	var edits []edit

	visit(o.root, nil, func(node *yaml.Node, _ []string) {
		group := cmp.Or(yamlsyntax.Text(node, "/apiVersion"), yamlsyntax.Text(node, "/apiGroup"), yamlsyntax.Text(node, "/group"))

		api, old := successor(group, yamlsyntax.Text(node, "/kind"))
		if !old {
			return
		}

		if yamlsyntax.Find(node, "/spec") != nil {
			c.fail(o, errors.New("contains an object of the old providers: move that to a document of its own"))
		}

		for pointer, value := range map[string]string{"/apiVersion": api.String(), "/apiGroup": api.Group, "/group": api.Group, "/version": api.Version} {
			if at := yamlsyntax.Find(node, pointer); at != nil {
				edits = append(edits, edit{at, value})
			}
		}
	})

	// An edit shifts the columns to its right.
	slices.SortFunc(edits, func(a, b edit) int { return b.at.Column - a.at.Column })

	lines := strings.Split(o.text, "\n")

	for _, each := range edits {
		index := min(each.at.Line-o.LinesBefore, len(lines)) - 1
		line := []rune(lines[index])
		start := min(each.at.Column-1, len(line))
		lines[index] = string(line[:start]) + strings.Replace(string(line[start:]), each.at.Value, each.value, 1)
	}

	return strings.Join(lines, "\n")
}

func (c *conversion) warnOfSideroMetal(o *object) {
	if o.kind() == clusterv1.ClusterKind && o.field("/spec/infrastructureRef/kind") == MetalCluster {
		c.warn(o, "Sidero Metal adds SideroLink documents to each config and needs them, but Ichor does not keep them: use another infrastructure provider; "+
			"the patches of Servers and ServerClasses are not converted, so convert them as files of their own")
	}
}

// nearest returns the matching object whose file path shares the longest prefix with to's, because environments often
// repeat names. It skips other namespaces, and returns an empty object if none matches.
func (c *conversion) nearest(to *object, matches func(*object) bool) *object {
	best := &object{root: modern.Mapping()}
	longest := -1

	for _, o := range c.objects {
		otherNamespace := o.namespace() != "" && to.namespace() != "" && o.namespace() != to.namespace()
		if otherNamespace || !matches(o) {
			continue
		}

		shared := 0
		for shared < min(len(o.File), len(to.File)) && o.File[shared] == to.File[shared] {
			shared++
		}

		if shared > longest {
			best = o
			longest = shared
		}
	}

	return best
}

func (o *object) refersTo(pointer string, other *object) bool {
	return other.name() != "" && o.field(pointer+"/name") == other.name() && o.field(pointer+"/kind") == other.kind()
}

// surroundings are the objects that an old config is generated from. One that is not in the input is empty.
type surroundings struct {
	// owner is the Cluster of a control plane, or the MachineDeployment, MachinePool or Machine of a config.
	owner, cluster, infrastructure *object
}

// uses reports whether the machines of an object get their config from another.
func (o *object) uses(config *object) bool {
	return o.refersTo("/spec/controlPlaneRef", config) || o.refersTo("/spec/bootstrap/configRef", config) ||
		o.refersTo("/spec/template/spec/bootstrap/configRef", config)
}

func (c *conversion) clusterOf(owner *object) *object {
	return c.nearest(owner, func(other *object) bool {
		return other.kind() == clusterv1.ClusterKind && other.name() == cmp.Or(owner.field("/spec/clusterName"), owner.name())
	})
}

func (c *conversion) surroundingsOf(o *object) surroundings {
	owner := c.nearest(o, func(other *object) bool { return other.uses(o) })
	cluster := c.clusterOf(owner)

	return surroundings{owner, cluster, c.nearest(cluster, func(other *object) bool { return cluster.refersTo("/spec/infrastructureRef", other) })}
}
