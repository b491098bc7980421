// SPDX-License-Identifier: Apache-2.0

package rules

import (
	"slices"

	"github.com/siderolabs/talos/pkg/machinery/config/config"
	"github.com/siderolabs/talos/pkg/machinery/config/types/k8s"
	"github.com/siderolabs/talos/pkg/machinery/config/types/meta"
	"github.com/siderolabs/talos/pkg/machinery/config/types/v1alpha1"
)

var kubeletComponent = component{
	denied: []string{"bootstrap-kubeconfig", "cert-dir", "config", "kubeconfig"},
	flags: []string{
		"anonymous-auth", "authentication-token-webhook", "authorization-mode", "cgroup-root", "client-ca-file",
		"config-dir", "container-runtime", "container-runtime-endpoint", "hostname-override", "kubelet-cgroups", "pod-manifest-path", "port",
		kernelDefaultsFlag, "resolv-conf", "root-dir", "rotate-certificates", "system-cgroups",
	},
	usual: map[string]string{
		"anonymous-auth": "false", "authentication-token-webhook": "true", "authorization-mode": "Webhook", kernelDefaultsFlag: "true",
		"rotate-certificates": "true",
	},
	cluster:       map[string]string{"cluster-domain": serviceDomain, "pod-cidr": podNetworks},
	legacyPointer: "/machine/kubelet/extraArgs/",
	known:         kubeletKnown,
	removed:       kubeletRemoved,
	legacy: func(machine *v1alpha1.MachineConfig, _ *v1alpha1.ClusterConfig) meta.Args {
		return orEmpty(machine.MachineKubelet).KubeletExtraArgs
	},
	modern: argsIn(func(kubelet *k8s.KubeletConfigV1Alpha1) meta.Args { return kubelet.KubeletArgs }),
}

var etcdComponent = component{
	denied: []string{
		"auto-tls", "cert-file", "client-cert-auth", "data-dir", "key-file", "peer-auto-tls", "peer-cert-file", "peer-client-cert-auth",
		"peer-key-file", "peer-trusted-ca-file", "trusted-ca-file",
	},
	flags: []string{
		"client-cert-file", "client-key-file", "config-file",
		"discovery", "discovery-cacert", "discovery-cert", "discovery-dial-timeout", "discovery-endpoints", "discovery-fallback",
		"discovery-insecure-skip-tls-verify", "discovery-insecure-transport", "discovery-keepalive-time", "discovery-keepalive-timeout",
		"discovery-key", "discovery-password", "discovery-proxy", "discovery-request-timeout", "discovery-srv", "discovery-srv-name",
		"discovery-token", "discovery-user", "force-new-cluster", "initial-cluster",
		"initial-cluster-state", "initial-cluster-token", "listen-client-urls", "listen-peer-urls", "name",
		"peer-client-cert-file", "peer-client-key-file", "version", "wal-dir",
	},
	open:          checkUnsafeEtcdFlag,
	legacyPointer: "/cluster/etcd/extraArgs/",
	legacy: func(_ *v1alpha1.MachineConfig, cluster *v1alpha1.ClusterConfig) meta.Args {
		return orEmpty(cluster.EtcdConfig).EtcdExtraArgs
	},
	modern: func(config.Document) (meta.Args, bool) { return nil, false },
}

// reservedEtcdFlags are checked by managedFlags.
var reservedEtcdFlags = slices.Concat(etcdComponent.denied, etcdComponent.flags)

var apiServerComponent = component{
	denied: []string{
		"client-ca-file", "encryption-provider-config", "etcd-cafile", "etcd-certfile", "etcd-keyfile", "etcd-servers",
		"kubelet-client-certificate", "kubelet-client-key", "proxy-client-cert-file", "proxy-client-key-file",
		"requestheader-client-ca-file", "service-account-key-file", "service-account-signing-key-file", "tls-cert-file", "tls-private-key-file",
	},
	legacyDenied:  []string{"authorization-config"}, // machinery rejects it in the modern document
	flags:         []string{"etcd-prefix", "secure-port"},
	cluster:       map[string]string{"service-cluster-ip-range": serviceNetworks},
	open:          checkAPIServerFlag,
	legacyPointer: "/cluster/apiServer/extraArgs/",
	known:         apiServerKnown,
	removed:       apiServerRemoved,
	legacy: func(_ *v1alpha1.MachineConfig, cluster *v1alpha1.ClusterConfig) meta.Args {
		return orEmpty(cluster.APIServerConfig).ExtraArgsConfig
	},
	modern: argsIn(func(server *k8s.KubeAPIServerConfigV1Alpha1) meta.Args { return server.PodArgs }),
}

var controllerManagerComponent = component{
	denied: []string{
		"authentication-kubeconfig", "authorization-kubeconfig", "cluster-signing-cert-file", "cluster-signing-key-file",
		"root-ca-file", "service-account-private-key-file",
	},
	flags: []string{
		"cluster-signing-kube-apiserver-client-cert-file", "cluster-signing-kube-apiserver-client-key-file",
		"cluster-signing-kubelet-client-cert-file", "cluster-signing-kubelet-client-key-file",
		"cluster-signing-kubelet-serving-cert-file", "cluster-signing-kubelet-serving-key-file",
		"cluster-signing-legacy-unknown-cert-file", "cluster-signing-legacy-unknown-key-file",
		"kubeconfig", "master",
	},
	cluster:       map[string]string{"cluster-cidr": podNetworks, "service-cluster-ip-range": serviceNetworks},
	legacyPointer: "/cluster/controllerManager/extraArgs/",
	known:         controllerManagerKnown,
	removed:       controllerManagerRemoved,
	legacy: func(_ *v1alpha1.MachineConfig, cluster *v1alpha1.ClusterConfig) meta.Args {
		return orEmpty(cluster.ControllerManagerConfig).ExtraArgsConfig
	},
	modern: argsIn(func(manager *k8s.KubeControllerManagerConfigV1Alpha1) meta.Args { return manager.PodArgs }),
}

var components = []component{
	kubeletComponent,
	apiServerComponent,
	controllerManagerComponent,
	{
		denied:        []string{"authentication-kubeconfig", "authorization-kubeconfig", "config", "kubeconfig"},
		flags:         []string{"master"},
		legacyPointer: "/cluster/scheduler/extraArgs/",
		known:         schedulerKnown,
		legacy: func(_ *v1alpha1.MachineConfig, cluster *v1alpha1.ClusterConfig) meta.Args {
			return orEmpty(cluster.SchedulerConfig).ExtraArgsConfig
		},
		modern: argsIn(func(scheduler *k8s.KubeSchedulerConfigV1Alpha1) meta.Args { return scheduler.PodArgs }),
	},
	{
		legacyDenied:  []string{"kubeconfig"},
		modernDenied:  []string{"config"},
		flags:         []string{"config", "kubeconfig", "master"},
		cluster:       map[string]string{"cluster-cidr": podNetworks},
		legacyPointer: "/cluster/proxy/extraArgs/",
		known:         proxyKnown,
		legacy: func(_ *v1alpha1.MachineConfig, cluster *v1alpha1.ClusterConfig) meta.Args {
			return orEmpty(cluster.ProxyConfig).ExtraArgsConfig
		},
		modern: argsIn(func(proxy *k8s.KubeProxyConfigV1Alpha1) meta.Args { return proxy.ProxyExtraArgs }),
	},
	etcdComponent,
}

// argsIn returns a component.modern for the documents of type T.
func argsIn[T config.Document](args func(T) meta.Args) func(config.Document) (meta.Args, bool) {
	return func(document config.Document) (meta.Args, bool) {
		typed, ok := document.(T)
		if !ok {
			return nil, false
		}

		return args(typed), true
	}
}
