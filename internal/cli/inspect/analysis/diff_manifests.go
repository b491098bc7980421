// SPDX-License-Identifier: Apache-2.0

package analysis

import (
	"fmt"
	"slices"

	"github.com/maesh-dev/ichor/internal/core/configchange"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
	"github.com/maesh-dev/ichor/internal/core/version"
)

// parseNode returns a node's config and Talos version. It returns false if either, or the desired config, is invalid.
func (s diffSide) parseNode(node nodeops.Node) (configchange.Config, version.Talos, bool) {
	talos, versionErr := version.ParseTalos(node.Version)
	running, configErr := s.parser.Parse(node.Active)

	return running, talos, s.renderErr == nil && versionErr == nil && configErr == nil
}

// manifestNotes describes what happens to the objects of the inline and extra manifests.
func (s diffSide) manifestNotes(node nodeops.Node) []string {
	running, talos, ok := s.parseNode(node)
	if !ok {
		return nil
	}

	return configchange.ManifestNotes(running, s.parsed, talos, s.prunes)
}

// addObjects adds the changed objects of inline manifests. oldSecrets are the node config's values from Secrets.
func (m *MachineDiff) addObjects(s diffSide, node nodeops.Node, oldSecrets []string) {
	if !changesManifests(m.Changes) {
		return
	}

	if running, talos, ok := s.parseNode(node); ok {
		m.Objects = configchange.ChangedObjects(running, s.parsed, talos, slices.Concat(oldSecrets, s.input.References.SecretValues()))
	}
}

func changesManifests(changes []FieldDiff) bool {
	return slices.ContainsFunc(changes, func(change FieldDiff) bool { return change.holdsManifests })
}

func (m MachineDiff) objectLines() []string {
	var lines []string

	for _, object := range m.Objects {
		var fields []string

		for _, field := range object.Fields {
			values := FieldDiff{From: field.From, To: field.To}.yamlDiffLines()
			fields = append(append(fields, prose.InLine(field.Path)), indented(values)...)
		}

		lines = append(lines, fmt.Sprintf("%s %s in the manifests", object.Type, prose.InLine(object.Object)))
		lines = append(lines, indented(limited(fields))...)
	}

	return lines
}
