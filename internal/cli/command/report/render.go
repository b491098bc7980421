// SPDX-License-Identifier: Apache-2.0

package report

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/siderolabs/gen/xslices"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	"github.com/maesh-dev/ichor/internal/cli/console"
	"github.com/maesh-dev/ichor/internal/cli/inspect/analysis"
	"github.com/maesh-dev/ichor/internal/cli/load/input"
	"github.com/maesh-dev/ichor/internal/cli/load/inventory"
	"github.com/maesh-dev/ichor/internal/cli/load/manifest"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
	"github.com/maesh-dev/ichor/internal/core/secrets"
)

// RenderResult is the output of the render command.
type RenderResult struct {
	Machines []RenderedMachine `json:"machines"`
}

// RenderedMachine is the config of one machine.
type RenderedMachine struct {
	analysis.MachineRef `json:",inline"`

	// ThrowawayBundle is true if the secrets bundle was generated only for this output.
	ThrowawayBundle bool `json:"throwawayBundle,omitempty"`

	// SecretsMasked is true if the secrets in Config are masked, so that it differs from what the node receives.
	SecretsMasked bool `json:"secretsMasked,omitempty"`

	// Hash is the SHA-256 of the config that the node gets, secrets included. Absent with a throwaway bundle or a sample.
	Hash string `json:"hash,omitempty"`

	// Inputs lists the contributing objects in application order.
	Inputs []Input `json:"inputs"`

	// Warnings describe settings that are allowed but probably unintended.
	Warnings []string `json:"warnings,omitempty"`

	// Config is the machine config: YAML documents.
	Config string `json:"config"`
}

// Input is an object that contributed to a config.
type Input struct {
	Layer        machineconfig.Layer `json:"layer"`
	manifest.Ref `json:",inline"`

	// Location is omitted if the object is not in the input files.
	Location *manifest.Location `json:"location,omitempty"`
}

// RenderOptions configure the render command.
type RenderOptions struct {
	input.Options

	Output      console.Format
	ShowSecrets bool

	notedClusters []*clusterv1.Cluster
}

// Run prints the config of each machine.
func (o *RenderOptions) Run(ctx context.Context) error {
	found, subjects, err := o.SelectMachines(ctx)
	if err != nil {
		return err
	}

	result := RenderResult{Machines: []RenderedMachine{}}
	renderer := inventory.NewRenderer(found.Set())
	renderer.Samples = true

	for _, subject := range subjects {
		rendered, err := renderer.Render(subject, false)
		if err != nil {
			found.AddRender(subject, err)

			continue
		}

		o.noteThrowawayBundle(subject, rendered)

		machine, err := o.machineOf(found.Set(), subject, rendered)
		if err != nil {
			return err
		}

		result.Machines = append(result.Machines, machine)
		found.AddWarnings(subject, rendered)
		found.AddSamples(rendered)
	}

	if len(result.Machines) > 0 {
		if err = o.Output.WriteExactly(o.Out, result, result.text()); err != nil {
			return err
		}
	}

	return o.PrintFindings(found)
}

func (o *RenderOptions) machineOf(set *manifest.Set, subject *inventory.Subject, rendered inventory.Result) (RenderedMachine, error) {
	machine := RenderedMachine{
		MachineRef:      analysis.NewMachineRef(subject, rendered),
		ThrowawayBundle: rendered.ThrowawayBundle,
		SecretsMasked:   !o.ShowSecrets,
		Warnings:        rendered.Warnings,
	}

	if !rendered.ThrowawayBundle && len(rendered.Samples) == 0 {
		machine.Hash = rendered.Hash
	}

	for _, source := range rendered.Inputs {
		ref, _ := subject.Object(source)
		machine.Inputs = append(machine.Inputs, Input{Layer: source.Layer, Ref: ref, Location: set.Locate(ref, "")})
	}

	if o.ShowSecrets {
		machine.Config = string(rendered.Bytes)

		return machine, nil
	}

	masked, err := rendered.Masked()
	if err != nil {
		return machine, fmt.Errorf("%s: %w", subject.Ref, err)
	}

	machine.Config = rendered.Steady(string(masked))

	return machine, nil
}

// text joins the configs into one YAML stream, each after a comment that names its machine.
func (r RenderResult) text() string {
	configs := xslices.Map(r.Machines, func(m RenderedMachine) string { return fmt.Sprintf("# %s\n%s", m.MachineRef, m.Config) })

	return strings.Join(configs, "---\n")
}

// noteThrowawayBundle reports once per cluster that a throwaway secrets bundle was used.
func (o *RenderOptions) noteThrowawayBundle(subject *inventory.Subject, rendered inventory.Result) {
	if rendered.ThrowawayBundle && !slices.Contains(o.notedClusters, subject.Cluster) {
		o.notedClusters = append(o.notedClusters, subject.Cluster)
		o.PrintNote(fmt.Sprintf("%s: Secret %s is not in the input: a throwaway secrets bundle was generated, so the output cannot be applied to a node",
			manifest.RefTo(machineconfig.KindCluster, subject.Cluster), secrets.BundleName(subject.Cluster.Name)))
	}
}
