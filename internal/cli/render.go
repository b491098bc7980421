// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/siderolabs/gen/xslices"
	"github.com/spf13/cobra"
	"k8s.io/cli-runtime/pkg/genericiooptions"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	"github.com/maesh-dev/ichor/internal/cli/analysis"
	"github.com/maesh-dev/ichor/internal/cli/inventory"
	"github.com/maesh-dev/ichor/internal/cli/manifest"
	"github.com/maesh-dev/ichor/internal/machineconfig"
	"github.com/maesh-dev/ichor/internal/secrets"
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

	// Hash is the SHA-256 of the config that the node gets, secrets included. Absent with a throwaway bundle.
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

type renderOptions struct {
	inputOptions
	output      outputFlag
	machine     string
	showSecrets bool

	notedClusters []*clusterv1.Cluster
}

func newRenderCommand(streams genericiooptions.IOStreams) *cobra.Command {
	o := &renderOptions{inputOptions: inputOptions{IOStreams: streams}}

	command := &cobra.Command{
		Use:   "render [-f FILE...]",
		Short: "Print the machine config that each machine would get",
		Long: `Print the machine config that each machine would get, with secrets masked.

` + filesHelp + `

Without the cluster's secrets bundle (Secret CLUSTER-talos) in the input, a throwaway bundle is generated and a note is printed.`,
		Example: `  clusterctl ichor render -f cluster/ --machine worker-1
  clusterctl ichor render --context management -n fleet --machine worker-1`,
		RunE: o.runE(o.validate, o.run),
	}

	o.addTo(command)
	o.output.addTo(command)
	command.Flags().StringVar(&o.machine, "machine", "", "only this machine: NAME, KIND/NAME or NAMESPACE/NAME")
	command.Flags().BoolVar(&o.showSecrets, "show-secrets", false, "print secrets instead of masking them")

	return command
}

// selectMachines loads the input and returns the machines to render.
func (o *renderOptions) selectMachines(ctx context.Context) (*analysis.Findings, []*inventory.Subject, error) {
	set, err := o.load(ctx)
	if err != nil {
		return nil, nil, err
	}

	found := analysis.NewFindings(set)
	found.AddProblems()

	if set.Failed() {
		return nil, nil, o.printFindings(found)
	}

	if o.machine != "" {
		subject, err := o.subject(set, o.machine)

		return found, []*inventory.Subject{subject}, err
	}

	subjects := found.Subjects(o.printVerbose)
	if len(subjects) == 0 && found.Count(analysis.SeverityError) == 0 {
		return nil, nil, usagef("the input has no machine that Ichor manages: add a Machine, MachinePool, MachineDeployment or MachineSet, " +
			"or a TalosControlPlane and the Cluster that has it in spec.controlPlaneRef")
	}

	return found, subjects, nil
}

func (o *renderOptions) run(ctx context.Context) error {
	found, subjects, err := o.selectMachines(ctx)
	if err != nil {
		return err
	}

	result := RenderResult{Machines: []RenderedMachine{}}
	renderer := inventory.NewRenderer(found.Set())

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
	}

	if len(result.Machines) > 0 {
		if err = o.output.write(o.Out, result, result.text()); err != nil {
			return err
		}
	}

	return o.printFindings(found)
}

func (o *renderOptions) machineOf(set *manifest.Set, subject *inventory.Subject, rendered inventory.Result) (RenderedMachine, error) {
	machine := RenderedMachine{
		MachineRef:      analysis.NewMachineRef(subject, rendered),
		ThrowawayBundle: rendered.ThrowawayBundle,
		SecretsMasked:   !o.showSecrets,
		Warnings:        rendered.Warnings,
	}

	if !rendered.ThrowawayBundle {
		machine.Hash = rendered.Hash
	}

	for _, source := range rendered.Inputs {
		ref, _ := subject.Object(source)
		machine.Inputs = append(machine.Inputs, Input{Layer: source.Layer, Ref: ref, Location: set.Locate(ref, "")})
	}

	if o.showSecrets {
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

// text writes the configs as one stream of YAML documents, each machine's after a comment.
func (r RenderResult) text() string {
	configs := xslices.Map(r.Machines, func(m RenderedMachine) string { return fmt.Sprintf("# %s\n%s", m.MachineRef, m.Config) })

	return strings.Join(configs, "---\n")
}

// noteThrowawayBundle reports once per cluster that a throwaway secrets bundle was used.
func (o *renderOptions) noteThrowawayBundle(subject *inventory.Subject, rendered inventory.Result) {
	if rendered.ThrowawayBundle && !slices.Contains(o.notedClusters, subject.Cluster) {
		o.notedClusters = append(o.notedClusters, subject.Cluster)
		o.printNote(fmt.Sprintf("%s: Secret %s is not in the input: a throwaway secrets bundle was generated, so the output cannot be applied to a node",
			manifest.RefTo(machineconfig.KindCluster, subject.Cluster), secrets.BundleName(subject.Cluster.Name)))
	}
}
