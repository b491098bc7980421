// SPDX-License-Identifier: Apache-2.0

package folder

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"k8s.io/cli-runtime/pkg/genericiooptions"
	"k8s.io/cli-runtime/pkg/printers"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/talos"
	"github.com/maesh-dev/ichor/internal/cli/console"
	"github.com/maesh-dev/ichor/internal/cli/load/secretsfile"
	"github.com/maesh-dev/ichor/internal/cli/upstate/share/statekey"
	"github.com/maesh-dev/ichor/internal/core/hosts"
	"github.com/maesh-dev/ichor/internal/core/machineconfig/rules"
	"github.com/maesh-dev/ichor/internal/core/scaffold"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

var keySources = map[string]bootstrapv1.StorageEncryptionKeySource{
	"": "", "node-id": bootstrapv1.StorageEncryptionKeyNodeID, "tpm": bootstrapv1.StorageEncryptionKeyTPM,
}

// InitOptions configure the init command.
type InitOptions struct {
	genericiooptions.IOStreams
	scaffold.Options

	// ControlPlanes and Workers are the addresses of the hosts.
	ControlPlanes, Workers []string

	// VIPAddress and KeySource are the unparsed forms of VIP and Encryption.
	VIPAddress, KeySource string

	Directory string
	Secrets   secretsfile.File
}

func (o *InitOptions) validateNames() error {
	if err := checkNewCluster(o.Name, o.Namespace); err != nil {
		return err
	}

	encryption, known := keySources[o.KeySource]
	o.Encryption = encryption

	switch {
	case !known:
		return fmt.Errorf("--encrypt is %q: must be node-id or tpm", o.KeySource)
	case o.Endpoint != "" && !rules.IsHost(o.Endpoint):
		return fmt.Errorf("--endpoint is %q: must be an address or a DNS name, without a port", o.Endpoint)
	case slices.ContainsFunc(o.Extensions, func(name string) bool { return !strings.Contains(name, "/") }):
		return errors.New("--extension needs full names, such as siderolabs/iscsi-tools")
	default:
		return cmp.Or(checkEmptyFolder(o.Directory), o.Secrets.Complete(o.Directory))
	}
}

func (o *InitOptions) validateAddresses() (err error) {
	if len(o.ControlPlanes) == 0 {
		return errors.New("--control-plane is required: list the addresses that the machines show on their consoles")
	}

	if o.VIPAddress != "" {
		if o.VIP, err = netip.ParseAddr(o.VIPAddress); err != nil {
			return fmt.Errorf("--vip is %q: must be an IP address", o.VIPAddress)
		}
	}

	all := slices.Concat(o.ControlPlanes, o.Workers)

	for i, address := range all {
		if parsed, err := netip.ParseAddr(address); err != nil || parsed.String() != address {
			return fmt.Errorf("host %q: must be an IP address in canonical form, such as 192.0.2.11 or 2001:db8::11", address)
		}

		if slices.Contains(all[:i], address) {
			return fmt.Errorf("host %s is listed twice", address)
		}
	}

	return o.validateChoices(all)
}

// validateChoices rejects an --install-disk, --longhorn-disk or --link for a host on which it would have no effect.
func (o *InitOptions) validateChoices(all []string) error {
	var storageNodes, vipNodes []string

	if o.Longhorn {
		if storageNodes = o.Workers; len(storageNodes) == 0 {
			storageNodes = o.ControlPlanes
		}
	}

	if o.VIP.IsValid() {
		vipNodes = o.ControlPlanes
	}

	check := func(flag string, choices map[string]string, addresses []string, what string) error {
		for address := range choices {
			if !slices.Contains(addresses, address) {
				return fmt.Errorf("--%s names %s, which is not %s", flag, address, what)
			}
		}

		return nil
	}

	return cmp.Or(
		check("install-disk", o.InstallDisks, all, "one of the hosts"),
		check("longhorn-disk", o.LonghornDisks, storageNodes, "a host that --longhorn prepares"),
		check("link", o.Links, vipNodes, "a control-plane host with a --vip"))
}

// Run inspects the hosts, and writes the manifests of a new cluster on them.
func (o *InitOptions) Run(ctx context.Context) error {
	o.Directory = cmp.Or(o.Directory, o.Name)

	if err := errors.Join(o.validateNames(), o.validateAddresses()); err != nil {
		return err
	}

	found, err := o.inspect(ctx)
	if err != nil {
		return err
	}

	if _, err := fmt.Fprint(o.Out, hostsTable(found)); err != nil {
		return err
	}

	if warning := scaffold.Warning(found); warning != "" {
		console.PrintMessages(o.ErrOut, "Warning", warning)
	}

	if printers.IsTerminal(o.In) {
		in := bufio.NewReader(o.In)
		o.Ask = func(question scaffold.Question) (string, error) {
			return console.Choose(in, o.ErrOut, question.Subject, question.Choices)
		}
	}

	files, erased, err := scaffold.Files(o.Options, found)
	if err != nil {
		return err
	}

	ca, err := statekey.NewCA(time.Now())
	if err != nil {
		return err
	}

	if err := o.Secrets.Write(o.Namespace, o.Name, ca, nil); err != nil {
		return err
	}

	if err := writeFolder(o.Directory, files); err != nil {
		return err
	}

	_, err = fmt.Fprintf(o.Out, "Wrote %s to %s.\n%[4]s\n\nReview the files, then install Talos on the hosts with:\n\n"+
		"  %[5]s\n\nWith a management cluster of your own, run '%[6]s' instead.\n%[3]s",
		prose.Plural(len(files), "file"), o.Directory, erasedDisksTable(erased), o.Secrets.Advice(),
		prose.ShellWords("clusterctl-ichor", "up", o.Directory, "--secrets-file", o.Secrets.Name), prose.ShellWords("kubectl", "apply", "-f", o.Directory))

	return err
}

// inspect queries all hosts at once, and fails unless each is in maintenance mode.
func (o *InitOptions) inspect(ctx context.Context) ([]scaffold.Host, error) {
	addresses := slices.Concat(o.ControlPlanes, o.Workers)
	found := make([]scaffold.Host, len(addresses))

	var queries sync.WaitGroup

	for i, address := range addresses {
		queries.Go(func() {
			found[i] = scaffold.Host{Node: talos.InspectMaintenance(ctx, address), Address: address, ControlPlane: i < len(o.ControlPlanes)}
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
