// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/cli-runtime/pkg/genericiooptions"
	"k8s.io/cli-runtime/pkg/printers"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/cli/scaffold"
	"github.com/maesh-dev/ichor/internal/cli/statekey"
	"github.com/maesh-dev/ichor/internal/hosts"
	"github.com/maesh-dev/ichor/internal/machineconfig/rules"
	"github.com/maesh-dev/ichor/internal/talos"
	"github.com/maesh-dev/ichor/internal/text/prose"
)

// maxClusterNameLength leaves room for the suffixes of the names of hosts and Machines.
const maxClusterNameLength = 37

var keySources = map[string]bootstrapv1.StorageEncryptionKeySource{
	"": "", "node-id": bootstrapv1.StorageEncryptionKeyNodeID, "tpm": bootstrapv1.StorageEncryptionKeyTPM,
}

type initOptions struct {
	genericiooptions.IOStreams
	scaffold.Options

	controlPlanes, workers  []string
	vip, encrypt, directory string
	secrets                 secretsOutput
}

func newInitCommand(streams genericiooptions.IOStreams) *cobra.Command {
	o := &initOptions{IOStreams: streams}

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
				return usagef("specify the name of the cluster (see '%s --help')", command.CommandPath())
			}

			o.Name, o.directory = args[0], cmp.Or(o.directory, args[0])

			if err := errors.Join(o.validateNames(), o.validateAddresses()); err != nil {
				return err
			}

			return o.run(command.Context())
		},
	}

	flags := command.Flags()
	flags.StringSliceVar(&o.controlPlanes, "control-plane", nil, "IP addresses of the control-plane hosts")
	flags.StringSliceVar(&o.workers, "worker", nil, "IP addresses of the workers; without any, pods run on the control plane")
	flags.StringVar(&o.vip, "vip", "", "free address in the control plane's subnet, at which Talos serves the Kubernetes API")
	flags.StringVar(&o.Endpoint, "endpoint", "", "name or address of your load balancer for port 6443, instead of --vip")
	flags.StringVar(&o.directory, "output-dir", "", "folder to create (default NAME)")
	flags.StringVarP(&o.Namespace, "namespace", "n", metav1.NamespaceDefault, "namespace of the manifests")
	flags.StringVar(&o.TalosVersion, "talos-version", "", "Talos version to run (default: the newest that a host booted)")
	flags.StringVar(&o.KubernetesVersion, "kubernetes-version", "", "Kubernetes version to run (default: that of the Talos release)")
	flags.StringSliceVar(&o.Extensions, "extension", nil, "official system extensions (default: those that the hosts booted)")
	flags.StringVar(&o.ImageFactory, "image-factory", "", "URL of your own Image Factory")
	flags.BoolVar(&o.Longhorn, "longhorn", false, "prepare the workers for Longhorn, and add its extensions")
	flags.StringVar(&o.encrypt, "encrypt", "", "encrypt the system and Longhorn volumes with a key from node-id or tpm")
	flags.StringToStringVar(&o.InstallDisks, "install-disk", nil, "disk to install Talos on, as ADDRESS=/dev/NAME")
	flags.StringToStringVar(&o.LonghornDisks, "longhorn-disk", nil, "disk for Longhorn, as ADDRESS=/dev/NAME or ADDRESS="+scaffold.SystemDisk)
	flags.StringToStringVar(&o.Links, "link", nil, "link for the virtual IP, as ADDRESS=NAME")
	o.secrets.addFlags(command)

	return command
}

func (o *initOptions) validateNames() error {
	var known bool

	o.Encryption, known = keySources[o.encrypt]

	if err := checkNewCluster(o.Name, o.Namespace); err != nil {
		return err
	}

	switch {
	case !known:
		return usagef("--encrypt is %q: must be node-id or tpm", o.encrypt)
	case o.Endpoint != "" && !rules.IsHost(o.Endpoint):
		return usagef("--endpoint is %q: must be an address or a DNS name, without a port", o.Endpoint)
	case slices.ContainsFunc(o.Extensions, func(name string) bool { return !strings.Contains(name, "/") }):
		return usagef("--extension needs full names, such as siderolabs/iscsi-tools")
	default:
		return cmp.Or(checkEmptyFolder(o.directory), o.secrets.complete(o.directory))
	}
}

func checkNewCluster(name, namespace string) error {
	switch {
	case len(validation.IsDNS1123Label(name)) > 0 || len(name) > maxClusterNameLength:
		return usagef("the cluster name is %q: use at most %d lowercase letters, digits and hyphens", name, maxClusterNameLength)
	case len(validation.IsDNS1123Label(namespace)) > 0:
		return usagef("--namespace is %q: use lowercase letters, digits and hyphens", namespace)
	default:
		return nil
	}
}

func checkEmptyFolder(directory string) error {
	// Any other problem shows when the folder is written.
	if entries, _ := os.ReadDir(directory); len(entries) > 0 {
		return usagef("folder %s is not empty: remove it, or choose another with --output-dir", directory)
	}

	return nil
}

func (o *initOptions) validateAddresses() (err error) {
	if len(o.controlPlanes) == 0 {
		return usagef("--control-plane is required: list the addresses that the machines show on their consoles")
	}

	if o.vip != "" {
		if o.VIP, err = netip.ParseAddr(o.vip); err != nil {
			return usagef("--vip is %q: must be an IP address", o.vip)
		}
	}

	all := slices.Concat(o.controlPlanes, o.workers)

	for i, address := range all {
		if parsed, err := netip.ParseAddr(address); err != nil || parsed.String() != address {
			return usagef("host %q: must be an IP address in canonical form, such as 192.0.2.11 or 2001:db8::11", address)
		}

		if slices.Contains(all[:i], address) {
			return usagef("host %s is listed twice", address)
		}
	}

	return o.validateChoices(all)
}

// validateChoices rejects a choice that would have no effect.
func (o *initOptions) validateChoices(all []string) error {
	var storageNodes, vipNodes []string

	if o.Longhorn {
		if storageNodes = o.workers; len(storageNodes) == 0 {
			storageNodes = o.controlPlanes
		}
	}

	if o.VIP.IsValid() {
		vipNodes = o.controlPlanes
	}

	check := func(flag string, choices map[string]string, addresses []string, what string) error {
		for address := range choices {
			if !slices.Contains(addresses, address) {
				return usagef("--%s names %s, which is not %s", flag, address, what)
			}
		}

		return nil
	}

	return cmp.Or(
		check("install-disk", o.InstallDisks, all, "one of the hosts"),
		check("longhorn-disk", o.LonghornDisks, storageNodes, "a host that --longhorn prepares"),
		check("link", o.Links, vipNodes, "a control-plane host with a --vip"))
}

func (o *initOptions) run(ctx context.Context) error {
	found, err := o.inspect(ctx)
	if err != nil {
		return err
	}

	if _, err := fmt.Fprint(o.Out, hostsTable(found)); err != nil {
		return err
	}

	if warning := scaffold.Warning(found); warning != "" {
		printMessages(o.ErrOut, "Warning", warning)
	}

	if printers.IsTerminal(o.In) {
		o.Ask = newAsker(bufio.NewReader(o.In), o.ErrOut)
	}

	files, erased, err := scaffold.Files(o.Options, found)
	if err != nil {
		return err
	}

	ca, err := statekey.NewCA(time.Now())
	if err != nil {
		return err
	}

	if err := o.secrets.write(o.Namespace, o.Name, ca, nil); err != nil {
		return err
	}

	if err := writeFolder(o.directory, files); err != nil {
		return err
	}

	_, err = fmt.Fprintf(o.Out, "Wrote %s to %s.\n%[4]s\n\nReview the files, then install Talos on the hosts with:\n\n"+
		"  clusterctl-ichor up %[2]s --secrets-file %[5]s\n\nWith a management cluster of your own, run 'kubectl apply -f %[2]s' instead.\n\n%[3]s",
		prose.Plural(len(files), "file"), o.directory, erasedDisksTable(erased), o.secrets.advice(), o.secrets.name)

	return err
}

// inspect queries all hosts at once, and fails unless each is in maintenance mode.
func (o *initOptions) inspect(ctx context.Context) ([]scaffold.Host, error) {
	addresses := slices.Concat(o.controlPlanes, o.workers)
	found := make([]scaffold.Host, len(addresses))

	var queries sync.WaitGroup

	for i, address := range addresses {
		queries.Go(func() {
			found[i] = scaffold.Host{Node: talos.InspectMaintenance(ctx, address), Address: address, ControlPlane: i < len(o.controlPlanes)}
		})
	}

	queries.Wait()

	var errs []error

	for _, host := range found {
		if host.Mode == hosts.Foreign {
			errs = append(errs, fmt.Errorf("host %s already has a config: correct the address, reset the machine to maintenance mode, or use adopt for a running cluster",
				host.Address))
		} else if host.Mode != hosts.Maintenance {
			errs = append(errs, fmt.Errorf("host %s: %s", host.Address, host.Problem))
		}
	}

	return found, errors.Join(errs...)
}
