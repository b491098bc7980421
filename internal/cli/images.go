// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"context"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/cli-runtime/pkg/genericiooptions"

	"github.com/maesh-dev/ichor/internal/cli/images"
	"github.com/maesh-dev/ichor/internal/cli/inventory"
	"github.com/maesh-dev/ichor/internal/machineconfig"
)

// ImagesResult is the output of the images command.
type ImagesResult struct {
	// Images are sorted and unique.
	Images []string `json:"images"`

	// Warnings name what the list may lack.
	Warnings []string `json:"warnings,omitempty"`
}

type imagesOptions struct{ renderOptions }

func newImagesCommand(streams genericiooptions.IOStreams) *cobra.Command {
	o := &imagesOptions{}
	o.IOStreams = streams
	command := &cobra.Command{
		Use:   "images [-f FILE...]",
		Short: "List the container images that the machines need, for an air-gapped mirror",
		Long: `List the container images that the machines need: the Talos installer, Kubernetes, etcd, CoreDNS, the pause image, Flannel,
and the images of static pods and inline manifests. Warnings name what cannot be listed.

` + filesHelp,
		Example: `  clusterctl ichor images -f cluster/ > images.txt`,
		RunE: func(command *cobra.Command, args []string) error {
			o.complete(args)

			if err := o.validate(command, args); err != nil {
				return err
			}

			return o.run(command.Context())
		},
	}

	o.addTo(command)
	o.output.addTo(command)

	return command
}

func (o *imagesOptions) run(ctx context.Context) error {
	found, subjects, err := o.selectMachines(ctx)
	if err != nil {
		return err
	}

	list, renderer := images.NewList(), inventory.NewRenderer(found.set)
	renderer.StandIns = true

	for _, subject := range subjects {
		rendered, err := renderer.Render(subject, false)
		if err == nil {
			err = list.Add(rendered.Bytes, rendered.ClusterConfig, subject.Machine.Labels)
		}

		if err != nil {
			found.addRender(subject, err)
		}

		for _, skipped := range rendered.StandIns {
			if skipped.Ref.Kind == machineconfig.KindTalosConfigPatch {
				list.Warnings.Insert(fmt.Sprintf("%s: %s: %s", skipped.Ref, skipped.Field, skipped.Message))
			}
		}
	}

	if err := found.tellAll(&o.inputOptions); err != nil {
		return err
	}

	result := ImagesResult{Images: sets.List(list.Images), Warnings: sets.List(list.Warnings)}
	for _, warning := range result.Warnings {
		o.tell("warning", warning)
	}

	return o.output.write(o.Out, result, func(out io.Writer) error {
		_, err := fmt.Fprintln(out, strings.Join(result.Images, "\n"))

		return err
	})
}
