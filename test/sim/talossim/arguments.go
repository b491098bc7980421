// SPDX-License-Identifier: Apache-2.0

package talossim

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/siderolabs/talos/pkg/machinery/api/machine"
	"github.com/siderolabs/talos/pkg/machinery/resources/k8s"

	"github.com/maesh-dev/ichor/internal/core/version"
)

// added lists the component arguments whose configured values are appended to Talos' own; all others replace them.
// Source: Talos 1.14, internal/app/machined/pkg/controllers/k8s, ControlPlaneAPIServerFinalController and similar;
// before, ControlPlaneStaticPodController.
var added = map[string][]string{
	k8s.APIServerID:         {"authorization-mode", "enable-admission-plugins", "feature-gates"},
	k8s.ControllerManagerID: {"controllers", "service-cluster-ip-range"},
}

// refused lists, by component, the extra arguments that Talos forbids. If a config sets one, Talos creates no pod for
// the component and leaves a running pod unchanged. Source: as above; for etcd,
// internal/app/machined/pkg/system/services/etcd.go, argsForControlPlane.
var refused = map[string][]string{
	k8s.APIServerID: {
		"authorization-config", "client-ca-file", "encryption-provider-config", "etcd-cafile", "etcd-certfile", "etcd-keyfile", "etcd-servers",
		"kubelet-client-certificate", "kubelet-client-key", "proxy-client-cert-file", "proxy-client-key-file", "requestheader-client-ca-file",
		"service-account-key-file", "service-account-signing-key-file", "tls-cert-file", "tls-private-key-file",
	},
	k8s.ControllerManagerID: {
		"authentication-kubeconfig", "authorization-kubeconfig", "cluster-signing-cert-file", "cluster-signing-key-file", "root-ca-file",
		"service-account-private-key-file",
	},
	k8s.SchedulerID: {"authentication-kubeconfig", "authorization-kubeconfig", "config", "kubeconfig"},
	etcdService: {
		"auto-tls", "cert-file", "client-cert-auth", "data-dir", "key-file", "listen-client-urls", "listen-peer-urls", "name", "peer-auto-tls",
		"peer-cert-file", "peer-client-cert-auth", "peer-key-file", "peer-trusted-ca-file", "trusted-ca-file",
	},
}

// refusedLater lists the component arguments that are also forbidden from Talos 1.14 on. Source: as above;
// siderolabs/talos pull request 13193.
var refusedLater = map[string][]string{
	k8s.APIServerID: {"tls-min-version"},
	etcdService:     {"feature-gates", "listen-client-http-urls", "watch-progress-notify-interval"},
}

const etcdService = "etcd"

// refusal returns why Talos does not start a component with the configured arguments, or nil.
func refusal(talos version.Talos, component string, extra map[string][]string) error {
	names := refused[component]
	if talos.Contract().AtLeast(14) {
		names = slices.Concat(names, refusedLater[component])
	}
	for _, name := range slices.Sorted(maps.Keys(extra)) {
		if slices.Contains(names, name) {
			return fmt.Errorf("extra arg %q is not allowed", name)
		}
	}
	return nil
}

// etcdFault returns why the node's etcd does not run, and its service state. Either Talos rejects the arguments, or
// etcd does and Talos restarts it forever. The rejection is simulated, because the tests' etcd binary accepts more
// flags than the etcd of Talos 1.14.
func (b *boot) etcdFault() (service machine.ServiceStateEvent_Action, fault error) {
	etcd := b.config().Cluster().Etcd()
	if err := refusal(b.image.version, etcdService, etcd.ExtraArgs()); err != nil {
		return machine.ServiceStateEvent_FAILED, fmt.Errorf("failed to run pre stage: %w", err)
	}
	if !b.image.version.Contract().AtLeast(14) || !laterEtcd.MatchString(etcd.Image()) {
		return 0, nil
	}
	for _, name := range slices.Sorted(maps.Keys(etcd.ExtraArgs())) {
		if strings.HasPrefix(name, "experimental-") {
			return machine.ServiceStateEvent_WAITING, fmt.Errorf("flag provided but not defined: -%s", name)
		}
	}
	return 0, nil
}

// laterEtcd matches the image of an etcd without experimental flags. Source: etcd, CHANGELOG-3.7.
var laterEtcd = regexp.MustCompile(`:v?3\.7\.`)

// withExtra returns a component's arguments: Talos' own plus the configured ones.
func withExtra(component string, ours, extra map[string][]string) map[string][]string {
	all := map[string][]string{}
	maps.Copy(all, ours)
	for name, values := range extra {
		if slices.Contains(added[component], name) {
			values = []string{strings.Join(union(ours[name], values), ",")}
		}
		all[name] = values
	}
	return all
}

// union returns the distinct elements of comma-separated lists.
func union(lists ...[]string) []string {
	var words []string
	for word := range strings.SplitSeq(strings.Join(slices.Concat(lists...), ","), ",") {
		if word = strings.TrimSpace(word); word != "" && !slices.Contains(words, word) {
			words = append(words, word)
		}
	}
	return words
}

// flags writes arguments in a fixed order.
func flags(args map[string][]string) []string {
	var all []string
	for _, name := range slices.Sorted(maps.Keys(args)) {
		for _, value := range args[name] {
			all = append(all, "--"+name+"="+value)
		}
	}
	return all
}
