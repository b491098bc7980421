// SPDX-License-Identifier: Apache-2.0

package talossim

import (
	"fmt"
	"net/netip"
	"net/url"
	"slices"
	"strings"

	"github.com/siderolabs/talos/pkg/machinery/config/config"
	"github.com/siderolabs/talos/pkg/machinery/constants"
)

// dial returns the error with which a node fails to reach a server outside the cluster, or nil. No traffic is sent:
// every server responds except Faults.DeadServer, and every name exists outside the domain "invalid". The messages are
// those of Go's package net.
func (n *Node) dial(c *nodeConfig, host string) error {
	dead := n.Faults().DeadServer
	_, notAnAddress := netip.ParseAddr(host)

	switch named := notAnAddress != nil; {
	case named && c != nil && c.onlyResolver(dead):
		return fmt.Errorf("lookup %s on 127.0.0.53:53: server misbehaving", host)
	case strings.HasSuffix(strings.TrimSuffix(host, "."), ".invalid"):
		return fmt.Errorf("lookup %s on 127.0.0.53:53: no such host", host)
	case dead != "" && host == dead:
		return fmt.Errorf("dial %s: connection refused", host)
	default:
		return nil
	}
}

func (c *nodeConfig) onlyResolver(address string) bool {
	settings := c.NetworkResolverConfig()
	another := func(resolver config.NetworkResolver) bool { return resolver.Addr.String() != address }

	return settings != nil && len(settings.Resolvers()) > 0 && !slices.ContainsFunc(settings.Resolvers(), another)
}

func (c *nodeConfig) timeServers() []string {
	if settings := c.NetworkTimeSyncConfig(); settings != nil && len(settings.Servers()) > 0 {
		return settings.Servers()
	}

	return []string{constants.DefaultNTPServer}
}

func (c *nodeConfig) timeSyncDisabled() bool {
	return c.NetworkTimeSyncConfig() != nil && c.NetworkTimeSyncConfig().Disabled()
}

// dialRegistry tries the mirrors of an image's registry, and then the registry itself.
// Source: Talos, internal/pkg/containers/image/resolver.go.
func (n *Node) dialRegistry(c *nodeConfig, ref string) (err error) {
	registry, _, _ := strings.Cut(ref, "/")
	if c == nil {
		return n.dial(c, registry)
	}

	mirror, exact := c.RegistryMirrorConfigs()[registry]
	if !exact {
		mirror = c.RegistryMirrorConfigs()["*"]
	}

	if mirror == nil {
		return n.dial(c, registry)
	}

	for _, endpoint := range mirror.Endpoints() {
		var address *url.URL
		if address, err = url.Parse(endpoint.Endpoint()); err == nil {
			err = n.dial(c, address.Hostname())
		}

		if err == nil {
			return nil
		}
	}

	if mirror.SkipFallback() {
		return err
	}

	return n.dial(c, registry)
}
