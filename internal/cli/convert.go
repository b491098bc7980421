// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/spf13/cobra"
	"k8s.io/cli-runtime/pkg/genericiooptions"

	"github.com/maesh-dev/ichor/internal/cli/command/patches"
	"github.com/maesh-dev/ichor/internal/cli/console"
	"github.com/maesh-dev/ichor/internal/cli/load/input"
	"github.com/maesh-dev/ichor/internal/core/version"
)

func newConvertCommand(streams genericiooptions.IOStreams) *cobra.Command {
	o := &patches.ConvertOptions{Options: input.Options{IOStreams: streams}}

	command := &cobra.Command{
		Use:   "convert -f PATCH.yaml...",
		Short: "Convert Talos patches, a machine config, or the manifests of Sidero's providers",
		Long: `Convert Talos patches or a complete machine config to a TalosConfigPatch, validate it, and print it.

PATCH is a file of Talos documents in YAML or JSON, a directory of such files, or "-" for standard input. "$patch: delete", JSON
patches and the legacy machine: and cluster: sections are supported. Files are read in order. Messages count documents from 0.

A complete config (controlplane.yaml, worker.yaml, or the output of "talosctl get machineconfig" in YAML or JSON) is reduced to its
differences from Ichor's base config; its machine type and config contract are detected. If its secrets are placeholders, it is
converted without a secrets bundle.

Values that belong on the Cluster, such as the endpoint and subnets, are printed as notes. So are the spec.talos settings of the
TalosClusterConfig that replace a stock installer image. Credentials and the secrets bundle are written only to --secrets-file.
Comments are not kept. If a setting cannot be converted, the error gives its location and an alternative, and nothing is written.

To validate the patch, it is rendered for a new machine with a throwaway secrets bundle: for --machine-type, or for both types.
Use --no-render for a patch that depends on other patches.

The patch has no clusterName or clusterSelector. Until you set one, it applies only through spec.patchRefs of a TalosConfig.

If the files have objects of Sidero's Talos providers, these become Ichor's, and the references to them are switched. Other objects and
${VARIABLES} stay. Each new config is compared with the old one, and so is the output of each local kustomization. The manifests are
printed, or replaced with --write. They are for new clusters: hand a running cluster over with migrate.`,
		Example: `  clusterctl ichor convert -f patch.yaml > talosconfigpatch.yaml
  clusterctl ichor convert -f controlplane-patch.yaml --contract v1.13 --machine-type controlplane
  talosctl get machineconfig -n 192.0.2.21 -o yaml | clusterctl ichor convert -f - --name workers
  clusterctl ichor convert -f wireguard.yaml --layer Machine --name node-1 --secrets-file node-1-secret.yaml
  clusterctl ichor convert -R -f clusters/ --write --secrets-file ../credentials.yaml`,
		RunE: func(command *cobra.Command, args []string) error {
			if !o.HasFiles() {
				return cmp.Or(noArguments(command, args), fmt.Errorf("-f is required: specify the Talos documents to convert (see '%s --help')", command.CommandPath()))
			}

			addFileArguments(&o.Options, args)
			o.ContractSet = command.Flags().Changed("contract")

			return o.Run()
		},
	}

	flags := command.Flags()
	flags.StringArrayVarP(&o.Files, "file", "f", nil, `Talos documents or manifests to convert, or "-" for standard input; may be repeated`)
	flags.StringArrayVarP(&o.Kustomizations, "kustomize", "k", nil, kustomizeHelp)
	flags.BoolVarP(&o.Recursive, "recursive", "R", false, "read subdirectories too")
	flags.BoolVar(&o.Write, "write", false, "replace the objects of Sidero's providers in their files")
	flags.StringVar(&o.Name, "name", "", "name of the TalosConfigPatch, and of its Secret (default: derived from the first file name)")
	flags.StringVarP(&o.Namespace, "namespace", "n", "", "namespace of the generated objects (default: none)")
	flags.StringVar(&o.Layer, "layer", "", "layer of the patch: "+strings.Join(patches.Layers, ", ")+" (default: Role with --machine-type, else Cluster)")
	flags.StringVar(&o.Contract, "contract", version.Newest().String(), "config contract to render for")
	flags.StringVar(&o.MachineType, "machine-type", "", "machines to render for, and the role with layer Role: "+strings.Join(patches.MachineTypes, ", ")+" (default: both)")
	flags.StringVar(&o.Node, "node", "", "node to convert, if the output of talosctl get machineconfig has several")
	flags.StringVar(&o.SecretsFile, "secrets-file", "", "output file for Secrets with credentials and the secrets bundle; written with mode 0600")
	flags.StringSliceVar(&o.Allow, "allow", nil, "IDs of validation rules whose errors become warnings; stored in an annotation on the patch")
	flags.BoolVar(&o.NoRender, "no-render", false, "validate the documents without rendering a machine config")
	flags.StringVarP((*string)(&o.Output), "output", "o", string(console.YAML), "output format: yaml, json")

	command.MarkFlagsMutuallyExclusive("kustomize", "file")
	command.MarkFlagsMutuallyExclusive("kustomize", "write")
	completeChoices(command, "layer", patches.Layers)
	completeChoices(command, "machine-type", patches.MachineTypes)
	completeChoices(command, "output", patches.ObjectFormats)

	return command
}
