// SPDX-License-Identifier: Apache-2.0

// Package scaffold turns what hosts in maintenance mode report into the manifests of a new cluster.
//
// It is pure, and only the CLI's packages import it.
package scaffold

import (
	"cmp"
	"errors"
	"fmt"
	"net/netip"
	"slices"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/hosts"
	"github.com/maesh-dev/ichor/internal/core/lists"
	"github.com/maesh-dev/ichor/internal/core/version"
)

// Options are the user's choices. Errors name them by their flags.
type Options struct {
	Name, Namespace string

	// VIP is the control plane's virtual IP, and Endpoint a load balancer's host. One control-plane host needs neither.
	VIP      netip.Addr
	Endpoint string

	// TalosVersion defaults to the newest that a host runs, and KubernetesVersion to the default of that release.
	TalosVersion, KubernetesVersion string

	// Extensions replace those of the image that the hosts booted.
	Extensions []string

	// ImageFactory is the URL of the Image Factory. Empty selects the public one.
	ImageFactory string

	Longhorn bool

	// Encryption is the source of the disk encryption key. Empty disables encryption.
	Encryption bootstrapv1.StorageEncryptionKeySource

	// InstallDisks, LonghornDisks and Links hold choices by host address.
	InstallDisks, LonghornDisks, Links map[string]string

	// Ask returns one of the question's choices. If it is nil, an ambiguous choice is an error.
	Ask func(Question) (string, error)
}

// Host is a machine in maintenance mode.
type Host struct {
	hosts.Node

	Address      string
	ControlPlane bool
}

// File is a file of a folder that a command writes.
type File struct {
	Name    string
	Content []byte
}

// Erasure is a disk that Talos overwrites once the manifests are applied.
type Erasure struct {
	Host Host
	Disk infrastructurev1.HostDisk

	// Purpose is "Talos" or "Longhorn".
	Purpose string
}

type cluster struct {
	Options

	Platform              string
	Container, SecureBoot bool

	// BootVersion is set if a host has an older Talos than TalosVersion. Contract is the format that all hosts accept.
	BootVersion string
	Contract    version.Contract

	Schematic   bootstrapv1.Schematic
	SchematicID string

	ControlPlanes, Workers int

	PodSubnet, ServiceSubnet string

	// ProxyTalosAPI is true if the endpoint is the address of the only control-plane host.
	ProxyTalosAPI bool

	// DiskKey is the hosts' value key that selects the install disk. It is empty if they need different fields or no disk.
	DiskKey string

	// SharedStorage is true if all storage nodes keep Longhorn's data on the system disk. A TalosStorage takes no values.
	SharedStorage bool

	erased []Erasure
}

type host struct {
	Host

	Cluster *cluster
	Name    string
	VIPLink string

	// Longhorn is true for a storage node. LonghornDisk is then nil if it keeps its data on the system disk.
	Longhorn                  bool
	InstallDisk, LonghornDisk *diskSelector

	sharedUUID bool
}

// Files returns the manifests in the order of their names, in which kubectl applies a folder. Each host follows its
// patches, and so is never claimed without them. It also returns the disks that applying them erases.
func Files(options Options, found []Host) ([]File, []Erasure, error) {
	c := &cluster{Options: options}

	for _, h := range found {
		if h.ControlPlane {
			c.ControlPlanes++
		} else {
			c.Workers++
		}
	}

	if err := errors.Join(
		c.chooseEndpoint(found), c.chooseSubnets(found), c.choosePlatform(found), c.checkKeySource(found), c.chooseVersions(found), c.chooseSchematic(found),
	); err != nil {
		return nil, nil, err
	}

	planned, err := c.planHosts(found)
	if err != nil {
		return nil, nil, err
	}

	c.chooseShared(planned)

	rendered, err := c.render(planned)

	return rendered, c.erased, err
}

func (c *cluster) chooseEndpoint(found []Host) error {
	switch {
	case c.ControlPlanes%2 == 0:
		return fmt.Errorf("--control-plane has %d addresses: etcd needs an odd number, usually 1 or 3", c.ControlPlanes)
	case c.VIP.IsValid() && c.Endpoint != "":
		return errors.New("--vip and --endpoint exclude each other")
	case c.VIP.IsValid():
		c.Endpoint = c.VIP.String()
	case c.Endpoint == "" && c.ControlPlanes > 1:
		return errors.New("several control-plane hosts need a shared address: set --vip to a free address in their subnet, or --endpoint to a load balancer")
	case c.Endpoint == "":
		c.Endpoint = lists.First(found, func(h Host) bool { return h.ControlPlane }).Address
		c.ProxyTalosAPI = true

		return nil
	}

	if slices.ContainsFunc(found, func(h Host) bool { return h.Address == c.Endpoint }) {
		return fmt.Errorf("%s is the address of a host: --vip and --endpoint need an address of their own", c.Endpoint)
	}

	return nil
}

// choosePlatform requires one installer image to suit all hosts.
func (c *cluster) choosePlatform(found []Host) error {
	first := found[0]
	c.Platform = first.Platform
	c.Container = first.InContainer()
	c.SecureBoot = first.SecureBoot

	for _, h := range found {
		if h.Platform != first.Platform || h.SecureBoot != first.SecureBoot {
			return fmt.Errorf("hosts %s and %s differ in their platform or Secure Boot state: start with hosts of one kind, and add the "+
				"others later in a pool of the TalosClusterConfig", first.Address, h.Address)
		}
	}

	if c.Container && (c.Longhorn || c.Encryption != "" || len(c.Extensions) > 0) {
		return errors.New("the hosts are containers, which have no disks and no installer: remove --longhorn, --encrypt and --extension")
	}

	if c.Encryption == bootstrapv1.StorageEncryptionKeyTPM && !c.SecureBoot {
		return errors.New("--encrypt tpm needs hosts that booted a Secure Boot image")
	}

	return nil
}

func (c *cluster) chooseVersions(found []Host) error {
	running := make([]version.Talos, len(found))

	for i, h := range found {
		var err error
		if running[i], err = version.ParseKnownTalos(h.Version); err != nil {
			return fmt.Errorf("host %s: %w", h.Address, err)
		}
	}

	oldest := slices.MinFunc(running, version.Talos.Compare)
	newest := slices.MaxFunc(running, version.Talos.Compare)

	target, err := version.ParseKnownTalos(cmp.Or(c.TalosVersion, defaultTalos(found, newest).String()))
	if err != nil {
		return fmt.Errorf("--talos-version: %w", err)
	}

	if target.Compare(newest) < 0 {
		return fmt.Errorf("--talos-version is %s, but a host runs %s, and Ichor does not downgrade", target, newest)
	}

	if err := c.chooseBootVersion(found, running, target); err != nil {
		return err
	}

	c.TalosVersion = target.String()
	c.Contract = oldest.Contract()

	kubernetes, err := version.ParseKubernetes(cmp.Or(c.KubernetesVersion, version.DefaultKubernetes(oldest)))
	if err == nil {
		err = cmp.Or(version.CheckKubernetes(oldest, kubernetes), version.CheckKubernetes(target, kubernetes))
	}

	if err != nil {
		return fmt.Errorf("--kubernetes-version: %w", err)
	}

	c.KubernetesVersion = kubernetes.String()

	return nil
}

// defaultTalos returns the recommended patch release of the booted minor version. It returns booted itself if that is
// newer or a pre-release, or if a host is already installed.
func defaultTalos(found []Host, booted version.Talos) version.Talos {
	good := version.Recommended(booted.Minor())
	if slices.ContainsFunc(found, keepsItsTalos) || booted.PreRelease() || good.Compare(booted) < 0 {
		return booted
	}

	return good
}

func keepsItsTalos(h Host) bool { return h.InContainer() || slices.ContainsFunc(h.Disks, isSystemDisk) }

// chooseBootVersion sets BootVersion to the oldest Talos on an installed host or a container, unless that is target.
func (c *cluster) chooseBootVersion(found []Host, running []version.Talos, target version.Talos) error {
	oldest := target

	for i, h := range found {
		if keepsItsTalos(h) && running[i].Compare(oldest) < 0 {
			oldest = running[i]
		}
	}

	if oldest.Equal(target) {
		return nil
	}

	if err := version.CheckTalosUpgrade(oldest, target); err != nil {
		return fmt.Errorf("--talos-version: a host has an older Talos installed: %w", err)
	}

	c.BootVersion = oldest.String()

	return nil
}

func (c *cluster) planHosts(found []Host) ([]host, error) {
	var (
		planned []host
		errs    []error
		counts  = map[string]int{}
	)

	for _, each := range found {
		role := "worker"
		if each.ControlPlane {
			role = "cp"
		}

		counts[role]++

		h := host{Host: each, Cluster: c, Name: fmt.Sprintf("%s-%s-%d", c.Name, role, counts[role]), sharedUUID: each.sharesUUID(found)}
		h.Longhorn = c.Longhorn && (!h.ControlPlane || c.Workers == 0)

		errs = append(errs, h.chooseDisks(), h.chooseLink())
		planned = append(planned, h)
	}

	return planned, errors.Join(errs...)
}

// HasSpareStorage reports whether there are more storage nodes than Longhorn's three replicas, so one can be evacuated.
func (c *cluster) HasSpareStorage() bool { return cmp.Or(c.Workers, c.ControlPlanes) > 3 }

// HostLabel returns the key of the label that names a Machine's TalosHost, for the templates.
func (host) HostLabel() string { return infrastructurev1.HostLabel }
