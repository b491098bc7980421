// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"context"
	"fmt"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	utilruntime "k8s.io/apimachinery/pkg/util/runtime"
	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/cli-runtime/pkg/genericclioptions"

	"github.com/maesh-dev/ichor/internal/cli/console"
	"github.com/maesh-dev/ichor/internal/cli/load/input"
	"github.com/maesh-dev/ichor/internal/cli/load/secretsfile"
	"github.com/maesh-dev/ichor/internal/cli/upstate/local"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

const filesHelp = `FILE is a manifest with one or more YAML or JSON documents, a directory of them, or "-" for standard input. These kinds
are read: Cluster, Machine, MachinePool, MachineDeployment and MachineSet of Cluster API; TalosConfig, TalosConfigTemplate,
TalosClusterConfig, TalosConfigPatch, TalosStorage, TalosControlPlane, TalosHost and TalosHostMachineTemplate; Secret and ConfigMap.
A TalosControlPlane, MachineDeployment or MachineSet represents the machine that it would create, named NAME-template, or one machine for
each TalosHost that it can claim, named after the host. A TalosControlPlaneTemplate is checked by itself. In messages, documents are
counted from 0.

Without -f, these kinds are read from a namespace of the management cluster, selected with kubectl's flags.`

const kustomizeHelp = "directory of a kustomization to build, without remote bases or plugins"

func addInputFlags(command *cobra.Command, o *input.Options) {
	flags := command.Flags()
	flags.StringArrayVarP(&o.Files, "file", "f", nil, `manifest, directory, or "-" for standard input; may be repeated`)
	flags.StringArrayVarP(&o.Kustomizations, "kustomize", "k", nil, kustomizeHelp)
	flags.BoolVarP(&o.Recursive, "recursive", "R", false, "read subdirectories too")
	o.Connection = addConnectionFlags(command)
	flags.BoolVarP(&o.Verbose, "verbose", "v", false, "report ignored objects")
}

// addFileArguments treats positional arguments as files, which is how a shell expands -f *.yaml.
func addFileArguments(o *input.Options, args []string) {
	if len(o.Files) > 0 {
		o.Files = append(o.Files, args...)
	}
}

// runWithInputFlags returns a RunE that completes and validates the flags of addInputFlags, and then runs the command.
func runWithInputFlags(o *input.Options, run func(context.Context) error) func(*cobra.Command, []string) error {
	return func(command *cobra.Command, args []string) error {
		addFileArguments(o, args)

		if err := checkInputFlags(command, o, args); err != nil {
			return err
		}

		return run(command.Context())
	}
}

// checkInputFlags rejects stray arguments and input with neither files nor a kubeconfig, and sets o.Namespace.
func checkInputFlags(command *cobra.Command, o *input.Options, args []string) error {
	if len(o.Files) == 0 && len(args) > 0 {
		return noArguments(command, args)
	}

	if !o.HasFiles() {
		// Without any kubeconfig, kubectl's libraries would try localhost:8080.
		if config, err := o.Connection.ToRawKubeConfigLoader().RawConfig(); err == nil && len(config.Clusters) == 0 && *o.Connection.APIServer == "" {
			return fmt.Errorf("-f is required without a kubeconfig: specify the manifests to read (see '%s --help')", command.CommandPath())
		}
	}

	o.Namespace = metav1.NamespaceDefault
	if command.Flags().Changed("namespace") {
		o.Namespace = *o.Connection.Namespace
	}

	if errs := validation.IsDNS1123Label(o.Namespace); len(errs) > 0 {
		return fmt.Errorf("--namespace is %q: %s", o.Namespace, strings.Join(errs, "; "))
	}

	return nil
}

// noArguments rejects positional arguments with a hint about -f, whose omission is the usual cause.
func noArguments(command *cobra.Command, args []string) error {
	if len(args) > 0 {
		return fmt.Errorf("%q is not expected: specify files with -f (see '%s --help')", args[0], command.CommandPath())
	}

	return nil
}

func addConnectionFlags(command *cobra.Command) input.Connection {
	flags := genericclioptions.NewConfigFlags(true)
	flags.ClusterName = nil // In Cluster API's tools, --cluster names a Cluster object.
	flags.CacheDir = nil
	flags.AddFlags(command.Flags())

	return input.Connection{ConfigFlags: flags}
}

// targetFlags returns the flags that lead another command to the same Cluster, except those that may hold credentials.
func targetFlags(command *cobra.Command) []string {
	if command.Flags().Changed("dir") {
		return givenFlags(command, "dir")
	}

	return givenFlags(command, "kubeconfig", "context", "namespace", "cluster")
}

// forTarget returns a function that adds flags to the commands in a message, so that they reach the same Cluster.
func forTarget(command *cobra.Command) func(message string) string {
	return func(message string) string {
		message = prose.WithFlags(message, targetFlags(command)...)
		if !command.Flags().Changed("dir") {
			return message
		}

		// With --dir, --kubeconfig points into up's state directory, which also holds the cluster's credentials.
		state := filepath.Dir(command.Flag("kubeconfig").Value.String())

		return prose.WithCredentials(message, filepath.Join(state, local.TalosconfigFile), filepath.Join(state, local.KubeconfigFile))
	}
}

func givenFlags(command *cobra.Command, names ...string) []string {
	var words []string

	for _, name := range names {
		if command.Flags().Changed(name) {
			words = append(words, "--"+name, command.Flag(name).Value.String())
		}
	}

	return words
}

// addOutputFlag adds -o, and validates it before the command runs.
func addOutputFlag(command *cobra.Command, format *console.Format, extra ...string) {
	formats := append([]string{string(console.Text), string(console.YAML), string(console.JSON)}, extra...)

	command.Flags().StringVarP((*string)(format), "output", "o", string(console.Text), "output format: "+strings.Join(formats, ", "))
	completeChoices(command, "output", formats)

	command.PreRunE = func(*cobra.Command, []string) error { return console.CheckChoice("output", string(*format), formats) }
}

// completeChoices registers the shell completion of a flag that the command has already defined.
func completeChoices(command *cobra.Command, flag string, choices []string) {
	utilruntime.Must(command.RegisterFlagCompletionFunc(flag, cobra.FixedCompletions(choices, cobra.ShellCompDirectiveNoFileComp)))
}

// addVerifyFlags adds the flags of the commands that derive objects from running nodes.
func addVerifyFlags(command *cobra.Command, accepted, allowed *[]string) {
	command.Flags().StringArrayVar(accepted, "accept-change", nil, "path of a difference from the nodes' configs that Ichor may apply later")
	command.Flags().StringSliceVar(allowed, "allow", nil, "IDs of validation rules that the nodes' configs already break")
}

func addSecretsFileFlags(command *cobra.Command, file *secretsfile.File) {
	command.Flags().StringVar(&file.Name, "secrets-file", "", "file for the Secrets, outside the folder (default FOLDER-secrets.yaml)")
	command.Flags().BoolVar(&file.Encrypt, "sops", false, "encrypt the secrets file with sops, by the rules of your .sops.yaml")
}
