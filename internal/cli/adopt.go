// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"github.com/spf13/cobra"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/cli-runtime/pkg/genericiooptions"

	"github.com/maesh-dev/ichor/internal/cli/command/folder"
)

func newAdoptCommand(streams genericiooptions.IOStreams) *cobra.Command {
	o := &folder.AdoptOptions{IOStreams: streams}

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
		RunE: func(command *cobra.Command, _ []string) error { return o.Run(command.Context()) },
	}

	flags := command.Flags()
	flags.StringVar(&o.Name, "name", "", "name of the Cluster")
	flags.StringVarP(&o.Namespace, "namespace", "n", metav1.NamespaceDefault, "namespace of the manifests")
	flags.StringVar(&o.Directory, "output-dir", "", "folder to create (default NAME)")
	flags.StringVar(&o.Talosconfig, "talosconfig", "", "talosconfig with the role os:admin (default: $TALOSCONFIG or ~/.talos/config)")
	flags.StringVar(&o.TalosContext, "talos-context", "", "context of the talosconfig")
	flags.StringSliceVar(&o.Nodes, "nodes", nil, "IP addresses of all nodes (default: the nodes of the talosconfig)")
	flags.StringSliceVarP(&o.Files, "file", "f", nil, "machine config of a node, or a folder of them, instead of the live nodes")
	flags.StringArrayVar(&o.Addresses, "address", nil, "address of the node that runs a file, as FILE=IP; repeat it for each node of a shared file")
	flags.StringVar(&o.TalosVersion, "talos-version", "", "Talos version that the nodes of the files run (default: the tag of their installer image)")
	addVerifyFlags(command, &o.Accepted, &o.Allowed)
	addSecretsFileFlags(command, &o.Secrets)

	return command
}
