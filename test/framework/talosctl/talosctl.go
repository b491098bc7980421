// SPDX-License-Identifier: Apache-2.0

// Package talosctl creates configs and clusters without Ichor, with the generator, the patcher and the client that
// talosctl uses. Only tests may import it.
package talosctl

import (
	"context"
	"errors"

	machineapi "github.com/siderolabs/talos/pkg/machinery/api/machine"
	"github.com/siderolabs/talos/pkg/machinery/client"
	clientconfig "github.com/siderolabs/talos/pkg/machinery/client/config"
	"github.com/siderolabs/talos/pkg/machinery/config"
	"github.com/siderolabs/talos/pkg/machinery/config/configpatcher"
	"github.com/siderolabs/talos/pkg/machinery/config/generate"
	"github.com/siderolabs/talos/pkg/machinery/config/generate/secrets"
	"github.com/siderolabs/talos/pkg/machinery/config/machine"
	"github.com/siderolabs/talos/pkg/machinery/role"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
)

// Kubernetes is the Kubernetes version of the generated clusters. Talos 1.12 to 1.14 support it.
const Kubernetes = "v1.34.3"

// Cluster is the input of talosctl gen config.
type Cluster struct {
	Name, Endpoint string

	// Installer is the Talos installer image, and Disk is the install disk. Both may be empty.
	Installer, Disk string

	Contract *config.VersionContract
	Bundle   *secrets.Bundle
}

// New returns a cluster with new secrets, as the talosctl of Talos 1.minor would generate it.
func New(name, endpoint string, minor int) (*Cluster, error) {
	contract := &config.VersionContract{Major: 1, Minor: minor}
	bundle, err := secrets.NewBundle(secrets.NewClock(), contract, secrets.WithECDSAServiceAccountKey())

	return &Cluster{Name: name, Endpoint: endpoint, Contract: contract, Bundle: bundle}, err
}

// Config returns a machine config with strategic or JSON patches applied.
func (c *Cluster) Config(controlPlane bool, patches ...string) ([]byte, error) {
	input, err := generate.NewInput(c.Name, c.Endpoint, Kubernetes[1:], generate.WithVersionContract(c.Contract), generate.WithSecretsBundle(c.Bundle),
		generate.WithInstallDisk(c.Disk), generate.WithInstallImage(c.Installer), generate.WithClusterDiscovery(true))
	if err != nil {
		return nil, err
	}

	machineType := machine.TypeWorker
	if controlPlane {
		machineType = machine.TypeControlPlane
	}

	generated, err := input.Config(machineType)
	if err != nil {
		return nil, err
	}

	loaded, err := configpatcher.LoadPatches(patches)
	if err != nil {
		return nil, err
	}

	patched, err := configpatcher.Apply(configpatcher.WithConfig(generated), loaded)
	if err != nil {
		return nil, err
	}

	return patched.Bytes()
}

// Talosconfig returns a talosconfig with the given role and endpoints.
func (c *Cluster) Talosconfig(as role.Role, endpoints ...string) (*clientconfig.Config, error) {
	certificate, err := c.Bundle.GenerateTalosAPIClientCertificate(role.MakeSet(as))
	if err != nil {
		return nil, err
	}

	return clientconfig.NewConfig(c.Name, endpoints, c.Bundle.Certs.OS.Crt, certificate), nil
}

// Bootstrap starts etcd on a node.
func (c *Cluster) Bootstrap(ctx context.Context, address string) error {
	node, err := c.connect(ctx, address)
	if err != nil {
		return err
	}

	return errors.Join(node.Bootstrap(ctx, &machineapi.BootstrapRequest{}), node.Close())
}

// RESTConfig returns a client config from the admin kubeconfig that a node issues.
func (c *Cluster) RESTConfig(ctx context.Context, address string) (*rest.Config, error) {
	node, err := c.connect(ctx, address)
	if err != nil {
		return nil, err
	}

	kubeconfig, err := node.Kubeconfig(ctx)
	if err := errors.Join(err, node.Close()); err != nil {
		return nil, err
	}

	return clientcmd.RESTConfigFromKubeConfig(kubeconfig)
}

func (c *Cluster) connect(ctx context.Context, address string) (*client.Client, error) {
	talosconfig, err := c.Talosconfig(role.Admin, address)
	if err != nil {
		return nil, err
	}

	return client.New(ctx, client.WithConfig(talosconfig))
}
