// SPDX-License-Identifier: Apache-2.0

package talos

import (
	"context"
	"maps"
	"net/netip"
	"slices"
	"strings"

	sideronet "github.com/siderolabs/net"
	"github.com/siderolabs/talos/pkg/machinery/config/configloader"
	"github.com/siderolabs/talos/pkg/machinery/resources/k8s"
	"github.com/siderolabs/talos/pkg/machinery/resources/network"

	"github.com/maesh-dev/ichor/internal/core/nodeops/health"
)

func (n *Nodes) check(ctx context.Context, machine string, probe func(context.Context, *session) (health.Check, error)) (result health.Check, err error) {
	err = n.operate(ctx, machine, admin, func(ctx context.Context, s *session) error { result, err = probe(ctx, s); return err })

	return result, err
}

func (s *session) kubeletSpec(ctx context.Context) (spec *k8s.KubeletSpecSpec, err error) {
	err = read(ctx, s, k8s.NewKubeletSpec(k8s.NamespaceName, k8s.KubeletID), func(r *k8s.KubeletSpec) { spec = r.TypedSpec() })

	return spec, err
}

// CheckKubeletSpec tests whether Talos can build the kubelet's spec from the active config. If it cannot, the previous
// kubelet keeps running, and none starts after a reboot. Source: Talos, internal/app/machined/pkg/controllers/k8s,
// nodeip.go and kubelet_spec.go.
func (n *Nodes) CheckKubeletSpec(ctx context.Context, machine string, active []byte) (health.Check, error) {
	config, err := configloader.NewFromBytes(active)
	if err != nil || config.K8sKubeletConfig() == nil {
		return health.Skips("its config has no kubelet settings that Ichor can read"), nil //nolint:nilerr // The error may quote the config.
	}

	arguments := config.K8sKubeletConfig().ExtraArgs()

	return n.check(ctx, machine, func(ctx context.Context, s *session) (health.Check, error) {
		if _, explicit := arguments["node-ip"]; !explicit {
			if result, err := s.checkNodeIP(ctx); result.Problem != "" || err != nil {
				return result, err
			}
		}

		spec, err := s.kubeletSpec(ctx)
		if spec == nil {
			return health.Fails("Talos has not built the kubelet's spec"), err
		}

		for _, name := range slices.Sorted(maps.Keys(arguments)) {
			missing := func(value string) bool { return !slices.Contains(spec.Args, "--"+name+"="+value) }
			if slices.ContainsFunc(arguments[name], missing) {
				return health.Fails("Talos does not pass --%s to the kubelet, so no kubelet would start after a reboot", name), nil
			}
		}

		return health.Check{}, nil
	})
}

// checkNodeIP repeats Talos' selection of the node IP, because Talos keeps its previous result if no address matches.
func (s *session) checkNodeIP(ctx context.Context) (health.Check, error) {
	var (
		filters   []string
		addresses []netip.Addr
	)

	if err := read(ctx, s, k8s.NewNodeIPConfig(k8s.NamespaceName, k8s.KubeletID), func(r *k8s.NodeIPConfig) {
		filters = r.TypedSpec().ValidSubnets
		for _, subnet := range r.TypedSpec().ExcludeSubnets {
			filters = append(filters, "!"+subnet)
		}
	}); err != nil || len(filters) == 0 {
		return health.Check{}, err
	}

	routed := network.NewNodeAddress(network.NamespaceName, network.FilteredNodeAddressID(network.NodeAddressRoutedID, k8s.NodeAddressFilterNoK8s))
	if err := read(ctx, s, routed, func(r *network.NodeAddress) { addresses = r.TypedSpec().IPs() }); err != nil {
		return health.Check{}, err
	}

	if matching, _ := sideronet.FilterIPs(addresses, filters); len(matching) == 0 {
		return health.Fails("none of its addresses %v matches the kubelet's node IP subnets, so no kubelet would start after a reboot", addresses), nil
	}

	return health.Check{}, nil
}

// protectedSysctls are the values without which a kubelet with protectKernelDefaults exits at start.
// Source: Kubernetes, pkg/kubelet/cm/container_manager_linux.go, setupKernelTunables.
var protectedSysctls = []struct{ name, value string }{
	{"vm.overcommit_memory", "1"},
	{"vm.panic_on_oom", "0"},
	{"kernel.panic", "10"},
	{"kernel.panic_on_oops", "1"},
	{"kernel.keys.root_maxkeys", "1000000"},
	{"kernel.keys.root_maxbytes", "25000000"},
}

// CheckSysctls tests whether the kubelet could start with the kernel's current parameters.
func (n *Nodes) CheckSysctls(ctx context.Context, machine string) (health.Check, error) {
	return n.check(ctx, machine, func(ctx context.Context, s *session) (health.Check, error) {
		// Talos turns the protection off in a container.
		spec, err := s.kubeletSpec(ctx)
		if spec == nil || spec.Config["protectKernelDefaults"] != true {
			return health.Skips("its kubelet does not check kernel parameters"), err
		}

		for _, sysctl := range protectedSysctls {
			value, err := s.readFile(ctx, "/proc/sys/"+strings.ReplaceAll(sysctl.name, ".", "/"))
			if err != nil {
				return health.Check{}, err
			}

			if value != sysctl.value {
				return health.Fails("sysctl %s is %s, and the kubelet starts only if it is %s", sysctl.name, value, sysctl.value), nil
			}
		}

		return health.Check{}, nil
	})
}

// KubePrismPort returns the port on which a node runs KubePrism, or 0.
func (n *Nodes) KubePrismPort(ctx context.Context, machine string) (port int, err error) {
	err = n.operate(ctx, machine, admin, func(ctx context.Context, s *session) error {
		return read(ctx, s, k8s.NewKubePrismConfig(k8s.NamespaceName, k8s.KubePrismConfigID), func(r *k8s.KubePrismConfig) { port = r.TypedSpec().Port })
	})

	return port, err
}
