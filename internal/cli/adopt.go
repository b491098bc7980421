// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/cli-runtime/pkg/genericiooptions"

	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
	"github.com/maesh-dev/ichor/internal/cli/adopt"
	"github.com/maesh-dev/ichor/internal/cli/scaffold"
	"github.com/maesh-dev/ichor/internal/machineconfig/rules"
	"github.com/maesh-dev/ichor/internal/text/prose"
	"github.com/maesh-dev/ichor/internal/version"
)

// verifyFlags are the flags of the commands that derive objects from running nodes.
type verifyFlags struct {
	accepted, allow []string
}

// parseAllowFlag returns the validation rules that --allow names.
func parseAllowFlag(ids []string) ([]rules.ID, error) {
	allow, err := rules.ParseAllowed(strings.Join(ids, ","))
	if err != nil {
		return nil, usagef("--allow: %w", err)
	}

	return allow, nil
}

func (p *verifyFlags) addFlags(command *cobra.Command) {
	command.Flags().StringArrayVar(&p.accepted, "accept-change", nil, "path of a difference from the nodes' configs that Ichor may apply later")
	command.Flags().StringSliceVar(&p.allow, "allow", nil, "IDs of validation rules that the nodes' configs already break")
}

type adoptOptions struct {
	genericiooptions.IOStreams
	adopt.Options
	verifyFlags

	directory string
	secrets   secretsOutput

	talosconfig, talosContext string
	nodes, files, addresses   []string
}

func newAdoptCommand(streams genericiooptions.IOStreams) *cobra.Command {
	o := &adoptOptions{IOStreams: streams, Options: adopt.Options{NodeLabel: infrastructurev1.HostLabel}}

	command := &cobra.Command{
		Use:   "adopt --name NAME",
		Short: "Write the manifests that take over a running Talos cluster",
		Long: `Read the configs of a running cluster from its nodes, or from files with -f, and write manifests that render the same configs.
It changes no node, and neither does applying the manifests. Credentials, and files that may hold one, go to the secrets file.

The manifests are rendered and compared with each config before anything is written. A difference needs --accept-change.
What a validation rule finds in a config is a note, and is recorded as allowed, unless it would put a secret into the folder.`,
		Example: `  clusterctl ichor adopt --name lab --output-dir lab --secrets-file lab-secrets.yaml --nodes 192.0.2.11,192.0.2.12,192.0.2.13
  clusterctl ichor adopt --name lab --output-dir lab --secrets-file lab-secrets.yaml -f controlplane.yaml --address controlplane.yaml=192.0.2.11`,
		Args: cobra.NoArgs,
		RunE: func(command *cobra.Command, _ []string) error {
			if err := o.validate(); err != nil {
				return err
			}

			return o.run(command.Context())
		},
	}

	flags := command.Flags()
	flags.StringVar(&o.Name, "name", "", "name of the Cluster")
	flags.StringVarP(&o.Namespace, "namespace", "n", metav1.NamespaceDefault, "namespace of the manifests")
	flags.StringVar(&o.directory, "output-dir", "", "folder to create (default NAME)")
	flags.StringVar(&o.talosconfig, "talosconfig", "", "talosconfig with the role os:admin (default: $TALOSCONFIG or ~/.talos/config)")
	flags.StringVar(&o.talosContext, "talos-context", "", "context of the talosconfig")
	flags.StringSliceVar(&o.nodes, "nodes", nil, "IP addresses of all nodes (default: the nodes of the talosconfig)")
	flags.StringSliceVarP(&o.files, "file", "f", nil, "machine config of a node, or a folder of them, instead of the live nodes")
	flags.StringArrayVar(&o.addresses, "address", nil, "address of the node that runs a file, as FILE=IP; repeat it for each node of a shared file")
	flags.StringVar(&o.TalosVersion, "talos-version", "", "Talos version that the nodes of the files run (default: the tag of their installer image)")
	o.verifyFlags.addFlags(command)
	o.secrets.addFlags(command)

	return command
}

func (o *adoptOptions) validate() error {
	o.directory = cmp.Or(o.directory, o.Name)

	live := o.talosconfig != "" || o.talosContext != "" || len(o.nodes) > 0
	_, versionErr := version.ParseTalos(o.TalosVersion)

	switch {
	case o.Name == "":
		return usagef("--name is required")
	case len(o.files) > 0 && live:
		return usagef("-f reads files instead of nodes: remove it, or remove --talosconfig, --talos-context and --nodes")
	case len(o.files) == 0 && (len(o.addresses) > 0 || o.TalosVersion != ""):
		return usagef("--address and --talos-version describe files: add -f, or remove them")
	case o.TalosVersion != "" && versionErr != nil:
		return usagef("--talos-version: %w", versionErr)
	default:
		return cmp.Or(checkNewCluster(o.Name, o.Namespace), checkEmptyFolder(o.directory), o.secrets.complete(o.directory))
	}
}

func inFolder(file, folder string) bool {
	file, fileErr := filepath.Abs(file)
	folder, folderErr := filepath.Abs(folder)

	return fileErr == nil && folderErr == nil && strings.HasPrefix(file, folder+string(filepath.Separator))
}

func (o *adoptOptions) run(ctx context.Context) (err error) {
	if o.Allow, err = parseAllowFlag(o.allow); err != nil {
		return err
	}

	nodes, notes, err := o.read(ctx)
	if err != nil {
		return err
	}

	model, err := adopt.Analyze(nodes, o.Options)
	if err != nil {
		return &findingError{err}
	}

	folder, err := model.VerifiedFolder(o.accepted, crdRules())
	if err != nil {
		return &findingError{err}
	}

	if err := o.secrets.write(o.Namespace, o.Name, folder.KubernetesCA, folder.Secrets); err != nil {
		return err
	}

	if err := writeFolder(o.directory, folder.Files); err != nil {
		return err
	}

	printMessages(o.ErrOut, "note", append(notes, model.Notes...)...)

	return o.printSummary(folder, len(nodes))
}

func writeFolder(directory string, files []scaffold.File) error {
	if err := os.MkdirAll(directory, 0o755); err != nil {
		return err
	}

	for _, file := range files {
		if err := os.WriteFile(filepath.Join(directory, file.Name), file.Content, 0o644); err != nil {
			return err
		}
	}

	return nil
}

func (o *adoptOptions) printSummary(folder *adopt.Folder, nodes int) error {
	text := fmt.Sprintf("Wrote %s to %s. They render the configs of %s.\n%s\n\n",
		prose.Plural(len(folder.Files), "file"), o.directory, prose.Plural(nodes, "node"), o.secrets.advice())

	if len(folder.Incomplete) > 0 {
		text += fmt.Sprintf("INCOMPLETE: no address is known for %s. Complete the files that are marked so, or pass --address FILE=IP.\n\n",
			prose.Names(folder.Incomplete))
	}

	_, err := fmt.Fprintf(o.Out, "%[1]sReview the files, then take the cluster over. This changes no node:\n\n"+
		"  clusterctl-ichor up %[3]s --secrets-file %[2]s\n\nOr, with a management cluster of your own:\n\n"+
		"  %[6]s\n  clusterctl ichor plan -n %[4]s\n\nThen delete %[5]s, which must be applied only once.\n",
		text, o.secrets.name, o.directory, o.Namespace, filepath.Join(o.directory, adopt.ControlPlaneMachinesFile), o.secrets.kubectlApply(o.directory))

	return err
}
