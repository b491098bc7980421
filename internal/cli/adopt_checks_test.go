// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"os"
	"path/filepath"
	"strings"

	. "github.com/onsi/gomega"

	"github.com/maesh-dev/ichor/internal/cli/inspect/analysis"
	"github.com/maesh-dev/ichor/internal/cli/load/admission"
	"github.com/maesh-dev/ichor/internal/cli/load/inventory"
	"github.com/maesh-dev/ichor/internal/cli/load/manifest"
	"github.com/maesh-dev/ichor/internal/core/configchange"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
	"github.com/maesh-dev/ichor/internal/core/version"
)

// allFiles returns everything that goes to Git.
func (a *adoption) allFiles() (all string) {
	entries, err := os.ReadDir(a.folder)
	a.Expect(err).NotTo(HaveOccurred())

	for _, entry := range entries {
		all += a.file(entry.Name())
	}

	return all
}

// written loads the folder, the secrets file and any further files.
func (a *adoption) written(more ...string) *manifest.Set {
	set, err := manifest.Load(manifest.Files{Names: append([]string{a.folder, a.secrets}, more...)}, "default", admission.Embedded())
	a.Expect(err).NotTo(HaveOccurred())

	return set
}

func (a *adoption) hasOnlyRecordedFindings() {
	a.Expect(analysis.Quietly(a.written()).Findings).To(BeEmpty())
}

// renderedNode is the outcome of rendering an adopted node.
type renderedNode struct {
	config []byte
	talos  version.Talos
	err    error
}

// render renders each node with any further files, by the name of its input.
func (a *adoption) render(files ...string) map[string]renderedNode {
	set := a.written(files...)
	nodes := map[string]renderedNode{}
	renderer := inventory.NewRenderer(set)

	subjects, _, err := inventory.Subjects(set)
	a.Expect(err).NotTo(HaveOccurred())

	for _, subject := range subjects {
		name := strings.TrimPrefix(subject.Ref.Name, "lab-")

		// A node with a static hostname is named after that.
		if _, err := os.Stat(filepath.Join(a.configs, name+".yaml")); err != nil {
			name = "cp1"
		}

		settings, err := machineconfig.TalosFor(set.TalosClusterConfigs[0], subject.Machine.Labels)
		a.Expect(err).NotTo(HaveOccurred())

		talos, err := version.ParseTalos(settings.Version)
		a.Expect(err).NotTo(HaveOccurred())

		rendered, err := renderer.Render(subject, false)
		nodes[name] = renderedNode{rendered.Bytes, talos, err}
	}

	a.Expect(os.ReadDir(a.configs)).To(HaveLen(len(nodes)))

	return nodes
}

// rendersItsConfigs checks that node operations would find nothing to do, and returns the rendered configs by the name
// of their input.
func (a *adoption) rendersItsConfigs() map[string]string {
	configs := map[string]string{}

	for name, rendered := range a.render() {
		a.Expect(rendered.err).NotTo(HaveOccurred())

		input, err := os.ReadFile(filepath.Join(a.configs, name+".yaml"))
		a.Expect(err).NotTo(HaveOccurred())

		changes := configchange.Diff(a.parse(input), a.parse(rendered.config), rendered.talos, configchange.Node{})
		a.Expect(changes.OnlyInstallerImage()).To(BeTrue(), "%s changes at %v", name, changes.Effective().Paths())

		configs[name] = string(rendered.config)
	}

	return configs
}

func (a *adoption) parse(config []byte) configchange.Config {
	parsed, err := configchange.Parse(config)
	a.Expect(err).NotTo(HaveOccurred())

	return parsed
}
