// SPDX-License-Identifier: Apache-2.0

package report

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/siderolabs/gen/xslices"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/maesh-dev/ichor/internal/cli/console"
	"github.com/maesh-dev/ichor/internal/cli/inspect/analysis"
	"github.com/maesh-dev/ichor/internal/cli/inspect/images"
	"github.com/maesh-dev/ichor/internal/cli/load/input"
	"github.com/maesh-dev/ichor/internal/cli/load/inventory"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/upgradepath"
	"github.com/maesh-dev/ichor/internal/core/schematic"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// ImagesResult is the output of the images command.
type ImagesResult struct {
	// Images are sorted and unique.
	Images []string `json:"images"`

	// Warnings name what the list may lack.
	Warnings []string `json:"warnings,omitempty"`

	// Unknown lists the images that are neither listed nor checked, because their tags are not known.
	Unknown []images.Unknown `json:"unknown,omitempty"`

	// Unavailable lists the images that no mirror serves. It is set only with --check.
	Unavailable []images.Unavailable `json:"unavailable,omitempty"`
}

// ImagesOptions configure the images command.
type ImagesOptions struct {
	input.Options

	Output console.Format

	// Check queries the mirrors for the images.
	Check bool

	// From are the files at the beginning of an upgrade path.
	From []string

	// ReleaseImages name files with the default images of Talos releases, as VERSION=FILE.
	ReleaseImages []string
}

// Run prints the images that the machines need, or those that their mirrors lack.
func (o *ImagesOptions) Run(ctx context.Context) error {
	found, subjects, err := o.SelectMachines(ctx)
	if err != nil {
		return err
	}

	paths, err := o.paths(ctx, found)
	if err != nil {
		return err
	}

	defaults, err := o.defaultImages(ctx, found.Set())
	if err != nil {
		return err
	}

	list := images.NewList(defaults)
	checker := &images.Checker{}
	renderer := inventory.NewRenderer(found.Set())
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
			if o.Check && skipped.Ref.Kind == machineconfig.KindTalosClusterConfig {
				return fmt.Errorf("--check needs the registry credentials, but %s %s", skipped.Ref, skipped.Message)
			}

			if skipped.Ref.Kind == machineconfig.KindTalosConfigPatch {
				list.Warnings.Insert(fmt.Sprintf("%s: %s: %s", skipped.Ref, skipped.Field, skipped.Message))
			}
		}
	}

	if err := o.PrintFindings(found); err != nil {
		return err
	}

	unknown := slices.SortedFunc(maps.Keys(list.Unknown), func(a, b images.Unknown) int {
		return cmp.Or(cmp.Compare(a.Talos, b.Talos), cmp.Compare(a.Image, b.Image))
	})
	list.Warnings.Insert(unknownWarnings(unknown)...)

	return o.print(ImagesResult{Images: sets.List(list.Images), Warnings: sets.List(list.Warnings), Unknown: unknown, Unavailable: checker.Run(ctx)})
}

func unknownWarnings(unknown []images.Unknown) []string {
	names := map[string][]string{}
	for _, each := range unknown {
		names[each.Talos] = append(names[each.Talos], each.Image.Name())
	}

	var warnings []string

	for release, omitted := range names {
		cause := fmt.Sprintf("their tags in Talos %s are unknown: write the output of 'talosctl image k8s-bundle' of that version to a file, "+
			"and add --release-images %[1]s=FILE", release)
		if release == "" {
			cause = "they depend on the Talos version: set spec.talos.version of the TalosClusterConfig"
		}

		warnings = append(warnings, fmt.Sprintf("the images %s are left out, because %s", strings.Join(omitted, ", "), cause))
	}

	return warnings
}

// paths returns the upgrade paths from the files of --from, or else from what the Machines report.
func (o *ImagesOptions) paths(ctx context.Context, found *analysis.Findings) (analysis.Paths, error) {
	if len(o.From) == 0 {
		return analysis.PathsOfMachines(found.Set()), nil
	}

	earlier, _, err := o.SelectEarlier(ctx, o.From)
	if err != nil {
		return nil, err
	}

	return analysis.PathsBetween(earlier.Set(), found.Set()), o.PrintFindings(earlier)
}

// add adds the images of one machine to the list and, with --check, to the checker.
func (o *ImagesOptions) add(list images.List, checker *images.Checker, subject *inventory.Subject, rendered inventory.Result, stops []upgradepath.Versions) error {
	ofMachine := list // shares the warnings and the unknown images with list
	ofMachine.Images = sets.New[string]()

	if err := ofMachine.Add(rendered.Bytes, rendered.ClusterConfig, subject.Machine.Labels); err != nil {
		return err
	}

	for _, stop := range stops {
		if err := ofMachine.AddStop(rendered.Input, stop); err != nil {
			return err
		}
	}

	if analysis.HasUpgradePath(subject) && len(o.Files) > 0 && len(o.From) == 0 {
		list.Warnings.Insert("the intermediate versions of the upgrade path are not listed: add --from with the files before the change")
	}

	if config := rendered.ClusterConfig; config != nil {
		for option, warning := range schematic.QuotedOptions(&config.Spec.Talos) {
			list.Warnings.Insert(fmt.Sprintf("TalosClusterConfig %s/%s: %s: %s", config.Namespace, config.Name, option, warning))
		}
	}

	if tcp := subject.ControlPlane; tcp != nil {
		ofMachine.Images.Insert(nodeops.CanarySettingsOf(tcp.Spec.NodeOperations.CanaryPod).Image).Delete("") // "" means no canary pod
	}

	list.Images.Insert(ofMachine.Images.UnsortedList()...)

	if !o.Check {
		return nil
	}

	return checker.Add(rendered.Bytes, ofMachine.Images.UnsortedList())
}

func (o *ImagesOptions) print(result ImagesResult) error {
	console.PrintMessages(o.ErrOut, "warning", result.Warnings...)

	lines := result.Images

	if o.Check {
		lines = xslices.Map(result.Unavailable, func(each images.Unavailable) string { return each.Image + ": " + each.Problem })
		summary := fmt.Sprintf("%s checked, %d unavailable", prose.Plural(len(result.Images), "image"), len(result.Unavailable))

		for _, each := range result.Unknown {
			lines = append(lines, fmt.Sprintf("%s: not checked, because its tag in Talos %s is unknown", each.Image, cmp.Or(each.Talos, "of an unspecified version")))
		}

		if len(result.Unknown) > 0 {
			summary += fmt.Sprintf("; %d not checked", len(result.Unknown))
		}

		lines = append(lines, summary)
	}

	err := o.Output.Write(o.Out, result, strings.Join(lines, "\n")+"\n")
	if err == nil && o.Check && len(result.Unavailable)+len(result.Unknown) > 0 {
		return console.ErrFindings
	}

	return err
}
