// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"fmt"

	"github.com/spf13/cobra"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/cli-runtime/pkg/genericiooptions"

	"github.com/maesh-dev/ichor/internal/cli/command/folder"
	"github.com/maesh-dev/ichor/internal/core/scaffold"
)

func newInitCommand(streams genericiooptions.IOStreams) *cobra.Command {
	o := &folder.InitOptions{IOStreams: streams}

	command := &cobra.Command{
		Use:   "init NAME --control-plane ADDRESS,...",
		Short: "Write the manifests of a new cluster for machines in maintenance mode",
		Long: `Show the disks and links of Talos machines in maintenance mode, and write the manifests of a cluster on them into a new folder.
The folder holds no secret: the key of up's state goes to the secrets file. The command changes no machine.
Applying the folder installs Talos, which erases each install disk.

A disk is chosen automatically only if there is no alternative. Otherwise the command asks on a terminal, or names the flag to set.
The boot medium is never a choice. Each address must be static or reserved in DHCP.`,
		Example: `  clusterctl ichor init lab --control-plane 192.0.2.11,192.0.2.12,192.0.2.13 --worker 192.0.2.21 --vip 192.0.2.10
  clusterctl ichor init lab --control-plane 192.0.2.11 --install-disk 192.0.2.11=/dev/nvme0n1 --longhorn --encrypt node-id`,
		RunE: func(command *cobra.Command, args []string) error {
			if len(args) != 1 {
				return fmt.Errorf("specify the name of the cluster (see '%s --help')", command.CommandPath())
			}

			o.Name = args[0]

			return o.Run(command.Context())
		},
	}

	flags := command.Flags()
	flags.StringSliceVar(&o.ControlPlanes, "control-plane", nil, "IP addresses of the control-plane hosts")
	flags.StringSliceVar(&o.Workers, "worker", nil, "IP addresses of the workers; without any, pods run on the control plane")
	flags.StringVar(&o.VIPAddress, "vip", "", "free address in the control plane's subnet, at which Talos serves the Kubernetes API")
	flags.StringVar(&o.Endpoint, "endpoint", "", "name or address of your load balancer for port 6443, instead of --vip")
	flags.StringVar(&o.Directory, "output-dir", "", "folder to create (default NAME)")
	flags.StringVarP(&o.Namespace, "namespace", "n", metav1.NamespaceDefault, "namespace of the manifests")
	flags.StringVar(&o.TalosVersion, "talos-version", "", "Talos version to run (default: the newest good release of the hosts' minor version; with Talos installed, the newest that a host runs)")
	flags.StringVar(&o.KubernetesVersion, "kubernetes-version", "", "Kubernetes version to run (default: that of the Talos release)")
	flags.StringSliceVar(&o.Extensions, "extension", nil, "official system extensions (default: those that the hosts booted)")
	flags.StringVar(&o.ImageFactory, "image-factory", "", "URL of your own Image Factory")
	flags.BoolVar(&o.Longhorn, "longhorn", false, "prepare the workers for Longhorn, and add its extensions")
	flags.StringVar(&o.KeySource, "encrypt", "", "encrypt the system and Longhorn volumes with a key from node-id or tpm")
	flags.StringToStringVar(&o.InstallDisks, "install-disk", nil, "disk to install Talos on, as ADDRESS=/dev/NAME")
	flags.StringToStringVar(&o.LonghornDisks, "longhorn-disk", nil, "disk for Longhorn, as ADDRESS=/dev/NAME or ADDRESS="+scaffold.SystemDisk)
	flags.StringToStringVar(&o.Links, "link", nil, "link for the virtual IP, as ADDRESS=NAME")
	addSecretsFileFlags(command, &o.Secrets)

	return command
}
