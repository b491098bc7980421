// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"context"
	"fmt"
	"strings"

	"github.com/siderolabs/gen/xslices"
	"github.com/spf13/cobra"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/cli-runtime/pkg/genericiooptions"

	"github.com/maesh-dev/ichor/internal/cli/analysis"
	"github.com/maesh-dev/ichor/internal/cli/images"
	"github.com/maesh-dev/ichor/internal/cli/inventory"
	"github.com/maesh-dev/ichor/internal/machineconfig"
	"github.com/maesh-dev/ichor/internal/nodeops"
	"github.com/maesh-dev/ichor/internal/nodeops/upgradepath"
	"github.com/maesh-dev/ichor/internal/schematic"
	"github.com/maesh-dev/ichor/internal/text/prose"
)

// ImagesResult is the output of the images command.
type ImagesResult struct {
	// Images are sorted and unique.
	Images []string `json:"images"`

	// Warnings name what the list may lack.
	Warnings []string `json:"warnings,omitempty"`

	// Unavailable lists the images that no mirror serves. It is set only with --check.
	Unavailable []images.Unavailable `json:"unavailable,omitempty"`
}

type imagesOptions struct {
	renderOptions

	check bool
	from  []string
}

func newImagesCommand(streams genericiooptions.IOStreams) *cobra.Command {
	o := &imagesOptions{}
	o.IOStreams = streams
	command := &cobra.Command{
		Use:   "images [-f FILE...]",
		Short: "List the container images that the machines need, for an air-gapped mirror",
		Long: `List the container images that the machines need: the Talos installer, Kubernetes, etcd, CoreDNS, the pause image, Flannel,
the canary pod, and the images of static pods and inline manifests. Warnings name what cannot be listed.

The list covers every hop of an upgrade path. With files, --from specifies the versions at which the path begins.

With --check, it lists only the images that the machines' mirrors do not serve, and exits with 1 if there are any. It queries the mirrors
from this computer, with the credentials and TLS settings of the machine configs.

` + filesHelp,
		Example: `  clusterctl ichor images -f cluster/ > images.txt
  clusterctl ichor images -f cluster/ --check`,
		RunE: o.runE(o.validate, o.run),
	}

	o.addTo(command)
	o.output.addTo(command)
	command.Flags().BoolVar(&o.check, "check", false, "report the images that the configured mirrors lack")
	command.Flags().StringArrayVar(&o.from, "from", nil, "manifest or directory before an upgrade across several minor versions; may be repeated")

	return command
}

func (o *imagesOptions) run(ctx context.Context) error {
	found, subjects, err := o.selectMachines(ctx)
	if err != nil {
		return err
	}

	paths, err := o.paths(ctx, found)
	if err != nil {
		return err
	}

	list, checker, renderer := images.NewList(), &images.Checker{}, inventory.NewRenderer(found.Set())
	renderer.AllowMissing = true

	for _, subject := range subjects {
		rendered, err := renderer.Render(subject, false)
		if err == nil {
			err = o.add(list, checker, subject, rendered, paths.Stops(subject))
		}

		if err != nil {
			found.AddRender(subject, err)
		}

		for _, skipped := range rendered.Missing {
			if o.check && skipped.Ref.Kind == machineconfig.KindTalosClusterConfig {
				return usagef("--check needs the registry credentials, but %s %s", skipped.Ref, skipped.Message)
			}

			if skipped.Ref.Kind == machineconfig.KindTalosConfigPatch {
				list.Warnings.Insert(fmt.Sprintf("%s: %s: %s", skipped.Ref, skipped.Field, skipped.Message))
			}
		}
	}

	if err := o.printFindings(found); err != nil {
		return err
	}

	return o.print(ImagesResult{Images: sets.List(list.Images), Warnings: sets.List(list.Warnings), Unavailable: checker.Run(ctx)})
}

// paths returns the upgrade paths from the files of --from, or else from what the Machines report.
func (o *imagesOptions) paths(ctx context.Context, found *analysis.Findings) (analysis.Paths, error) {
	if len(o.from) == 0 {
		return analysis.PathsOfMachines(found.Set()), nil
	}

	base := o.renderOptions
	base.files = o.from

	earlier, _, err := base.selectMachines(ctx)
	if err != nil {
		return nil, fmt.Errorf("--from: %w", err)
	}

	return analysis.PathsBetween(earlier.Set(), found.Set()), o.printFindings(earlier)
}

// add adds the images of one machine to the list and, with --check, to the checker.
func (o *imagesOptions) add(list images.List, checker *images.Checker, subject *inventory.Subject, rendered inventory.Result, stops []upgradepath.Versions) error {
	own := images.List{Images: sets.New[string](), Warnings: list.Warnings}
	if err := own.Add(rendered.Bytes, rendered.ClusterConfig, subject.Machine.Labels); err != nil {
		return err
	}

	for _, stop := range stops {
		if err := own.AddStop(rendered.Input, stop); err != nil {
			return err
		}
	}

	if analysis.HasUpgradePath(subject) && len(o.files) > 0 && len(o.from) == 0 {
		list.Warnings.Insert("the intermediate versions of the upgrade path are not listed: add --from with the files before the change")
	}

	if config := rendered.ClusterConfig; config != nil {
		for option, warning := range schematic.QuotedOptions(&config.Spec.Talos) {
			list.Warnings.Insert(fmt.Sprintf("TalosClusterConfig %s/%s: %s: %s", config.Namespace, config.Name, option, warning))
		}
	}

	if tcp := subject.ControlPlane; tcp != nil {
		own.Images.Insert(nodeops.CanarySettingsOf(tcp.Spec.NodeOperations.CanaryPod).Image).Delete("")
	}

	list.Images.Insert(own.Images.UnsortedList()...)

	if !o.check {
		return nil
	}

	return checker.Add(rendered.Bytes, own.Images.UnsortedList())
}

func (o *imagesOptions) print(result ImagesResult) error {
	printMessages(o.ErrOut, "warning", result.Warnings...)

	lines := result.Images

	if o.check {
		lines = xslices.Map(result.Unavailable, func(each images.Unavailable) string { return each.Image + ": " + each.Problem })
		lines = append(lines, fmt.Sprintf("%s checked, %d unavailable", prose.Plural(len(result.Images), "image"), len(result.Unavailable)))
	}

	err := o.output.write(o.Out, result, strings.Join(lines, "\n")+"\n")
	if err == nil && len(result.Unavailable) > 0 {
		return errFindings
	}

	return err
}
