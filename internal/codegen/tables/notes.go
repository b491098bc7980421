// SPDX-License-Identifier: Apache-2.0

package tables

import (
	"slices"
	"strings"

	"github.com/maesh-dev/ichor/internal/codegen/model"
)

// notes describes the fields that are not self-explanatory.
func notes() []model.Note {
	var rows []model.Note

	for _, texts := range []map[string]string{
		volumeNotes(), encryptionNotes(), linkNotes(), bondNotes(), tunnelNotes(), hostNotes(), firewallNotes(), kubernetesNotes(), systemNotes(), legacyNotes(),
	} {
		for field, text := range texts {
			rows = append(rows, model.Note{Go: "config/types/" + field, Text: text})
		}
	}

	// Sort to keep the order of errors deterministic.
	slices.SortFunc(rows, func(a, b model.Note) int { return strings.Compare(a.Go, b.Go) })

	return rows
}

func volumeNotes() map[string]string {
	const (
		user   = "block.UserVolumeConfigV1Alpha1."
		system = "block.VolumeConfigV1Alpha1."
		raw    = "block.RawVolumeConfigV1Alpha1."
		where  = "Disk and size of the volume."
		trim   = "Overrides FilesystemTrimConfig for this volume."
		scrub  = "Overrides FilesystemScrubConfig for this volume."
	)

	return map[string]string{
		user + "MetaName":         "Name of the volume: it is mounted at /var/mnt/<name>.",
		user + "VolumeType":       "partition (default), disk (a whole one) or directory (on EPHEMERAL).",
		user + "ProvisioningSpec": where + " Not for a directory.",
		user + "EncryptionSpec":   "Encrypts the volume. Does not change an existing volume.",
		user + "TrimSpec":         trim,
		user + "ScrubSpec":        scrub,

		system + "MetaName":         "EPHEMERAL (/var), STATE, IMAGECACHE; from Talos 1.14 on also ETCD, CRI, KUBELET, LOG.",
		system + "ProvisioningSpec": where + " Not for STATE.",
		system + "EncryptionSpec":   "Encrypts the volume when it is created.",
		system + "TrimSpec":         trim,
		system + "ScrubSpec":        scrub,

		raw + "MetaName":         "Name of the volume: a partition labeled r-<name>, without a filesystem.",
		raw + "ProvisioningSpec": where,

		"block.DiskSelector.Match":                       "CEL over disk and system_disk, such as disk.transport == \"nvme\" && !system_disk.",
		"block.ProvisioningSpec.ProvisioningGrow":        "Whether an existing volume grows up to maxSize at boot.",
		"block.ProvisioningSpec.ProvisioningMinSize":     "Minimum free space on the disk, such as 10GiB.",
		"block.ProvisioningSpec.DiskSelectorSpec":        "By disk.dev_path, serial, model, wwid, size or transport; uses a match with space.",
		"block.ProvisioningSpec.ProvisioningMaxSize":     "Such as 50GiB or 80%; default: all. Negative: space to leave free (Talos 1.13).",
		"block.FilesystemSpec.FilesystemType":            "xfs is the default.",
		"block.XFSSpec.MinAllocationGroupSizeConfig":     "Smallest allocation group that mkfs.xfs may create.",
		"block.FilesystemSpec.ProjectQuotaSupportConfig": "Enables project quotas for local ephemeral storage limits.",
		"block.UserMountSpec.MountSecure":                "Mounts with nosuid, nodev and, since Talos 1.14, noexec. On by default.",
		"block.UserMountSpec.MountDisableAccessTime":     "Mounts with noatime.",
		"block.MountSpec.MountDisableAccessTime":         "Mounts with noatime.",
		"block.MountSpec.MountSecure":                    "Mounts with nosuid and nodev, and ETCD and LOG also with noexec. On by default.",
		"block.ExistingVolumeConfigV1Alpha1.MetaName":    "Name of the mount: /var/mnt/<name>.",
		"block.VolumeSelector.Match":                     "CEL over volume and disk, such as volume.partition_label == \"data\".",
		"block.SwapVolumeConfigV1Alpha1.MetaName":        "Name of the volume: a partition labeled s-<name>.",
	}
}

func encryptionNotes() map[string]string {
	const (
		spec = "block.EncryptionSpec."
		key  = "block.EncryptionKey."
	)

	return map[string]string{
		spec + "EncryptionProvider":      "Required: must be luks2.",
		spec + "EncryptionKeys":          "Required: one or more ways to unlock the volume, one per LUKS slot.",
		spec + "EncryptionCipher":        "aes-xts-plain64 (default), or xchacha12 or xchacha20,aes-adiantum-plain64.",
		spec + "EncryptionKeySize":       "Bits: 512 or 256 with aes-xts-plain64, 256 with the others.",
		spec + "EncryptionBlockSize":     "Sector bytes: 512, 1024, 2048 or 4096.",
		spec + "EncryptionPerfOptions":   "cryptsetup flags, such as no_read_workqueue.",
		spec + "EncryptionAllowDiscards": "Passes TRIM to the disk.",
		key + "KeySlot":                  "LUKS slot: 0, 1 and so on. Must be unique; never reuse it for a new key.",
		key + "KeyNodeID":                "Derived from the machine UUID; not secret, protects lost disks only.",
		key + "KeyKMS":                   "Sealed by a key server on the network.",
		key + "KeyTPM":                   "Sealed by the machine's TPM.",

		"block.EncryptionKeyKMS.KMSEndpoint":                      "Address of the key server, such as https://kms.example.com:4050.",
		"block.EncryptionKeyTPM.TPMCheckSecurebootStatusOnEnroll": "Requires Secure Boot to enroll.",
		"block.EncryptionKeyTPMOptions.PCRs":                      "TPM PCRs to bind to. Default: 7 (Secure Boot state).",
		key + "KeyLockToSTATE":                                    "Binds the key to the STATE volume of this installation.",
	}
}

func linkNotes() map[string]string {
	const (
		common  = "network.CommonLinkConfig."
		address = "network.AddressConfig."
		route   = "network.RouteConfig."
	)

	return map[string]string{
		common + "LinkUp":                             "Whether the link is brought up.",
		address + "AddressAddress":                    "In CIDR form, such as 192.0.2.11/24.",
		address + "AddressPriority":                   "Metric of its route.",
		route + "RouteDestination":                    "A CIDR. Omit for the default route.",
		route + "RouteGateway":                        "Omit for an on-link route.",
		route + "RouteMetric":                         "The lowest wins.",
		route + "RouteSource":                         "Source address.",
		"network.LinkConfigV1Alpha1.MetaName":         "Name of the interface, such as enp1s0, or an alias of LinkAliasConfig.",
		"network.VLANConfigV1Alpha1.MetaName":         "Name of the new link.",
		"network.VLANConfigV1Alpha1.ParentLinkConfig": "Name of the link that carries the VLAN.",
		"network.VLANConfigV1Alpha1.VLANIDConfig":     "The tag, 1 to 4094.",
		"network.VLANConfigV1Alpha1.VLANModeConfig":   "802.1q is the default; 802.1ad for the outer tag of QinQ.",
		"network.LinkAliasConfigV1Alpha1.MetaName":    "Alias that other documents use for the link.",
		"network.LinkSelector.Match":                  "CEL over link, such as mac(link.permanent_addr) == \"00:1a:2b:3c:4d:5e\".",
		"network.BridgeConfigV1Alpha1.BridgeLinks":    "Names of the links in the bridge.",
		"network.Layer2VIPConfigV1Alpha1.MetaName":    "The shared IP address itself, such as 192.0.2.10.",
		"network.Layer2VIPConfigV1Alpha1.LinkName":    "Name of the link in the network of the address.",
	}
}

func bondNotes() map[string]string {
	const bond = "network.BondConfigV1Alpha1."

	return map[string]string{
		bond + "MetaName":            "Name of the new link, such as bond0.",
		bond + "BondLinks":           "Names of the links that are bonded; at least one.",
		bond + "BondMode":            "802.3ad is LACP and needs the switch; active-backup does not. Always set.",
		bond + "BondXmitHashPolicy":  "Transmit hash policy for balance-xor, 802.3ad and balance-tlb.",
		bond + "BondLACPRate":        "LACPDU rate of the partner: slow (30 s) or fast (1 s). 802.3ad only.",
		bond + "BondMIIMon":          "Link check interval in milliseconds, usually 100; 0 disables it.",
		bond + "BondUpDelay":         "Milliseconds to wait before using a recovered link.",
		bond + "BondDownDelay":       "Milliseconds to wait before disabling a failed link.",
		bond + "BondARPInterval":     "ARP check interval in milliseconds. Conflicts with miimon.",
		bond + "BondARPIPTargets":    "Addresses that answer those ARP requests.",
		bond + "BondMinLinks":        "Links that must be up for the bond to be up.",
		bond + "BondPrimaryReselect": "When the primary link is reselected.",
		bond + "BondFailOverMAC":     "Which hardware address an active-backup bond uses. Since Talos 1.12.2.",
		bond + "BondADSelect":        "How 802.3ad chooses among several aggregators.",
		bond + "BondNumPeerNotif":    "Gratuitous ARPs that are sent after a failover.",
	}
}

func tunnelNotes() map[string]string {
	const peer = "network.WireguardPeer."

	return map[string]string{
		"network.WireguardConfigV1Alpha1.MetaName":              "Name of the new link, such as wg0.",
		"network.WireguardConfigV1Alpha1.WireguardListenPort":   "UDP port; omit to use any free port for outbound connections.",
		"network.WireguardConfigV1Alpha1.WireguardFirewallMark": "Mark of the packets that WireGuard sends.",
		peer + "WireguardPublicKey":                             "The peer's key in base64.",
		peer + "WireguardEndpoint":                              "IP:port of the peer. Omit if the peer connects.",
		peer + "WireguardAllowedIPs":                            "Networks behind the peer: allowed sources and routed destinations.",
		peer + "WireguardPersistentKeepaliveInterval":           "Keeps a NAT open, such as 25s.",
	}
}

func hostNotes() map[string]string {
	const resolver = "network.ResolverConfigV1Alpha1."

	return map[string]string{
		"network.HostnameConfigV1Alpha1.ConfigAuto":         "Quote \"off\" in YAML: unquoted it is a boolean. Conflicts with hostname.",
		"network.HostnameConfigV1Alpha1.ConfigHostname":     "A fixed name, with or without domain. For one machine only: use layer Machine.",
		resolver + "ResolverNameservers":                    "DNS servers in query order.",
		resolver + "ResolverHostDNS":                        "The DNS cache on the machine.",
		"network.NameserverConfig.Protocol":                 "Do53 is plain DNS, DoT over TLS, DoH over HTTPS.",
		"network.NameserverConfig.TLSServerName":            "Name in the server's certificate, for DoT and DoH.",
		"network.SearchDomainsConfig.SearchDisableDefault":  "Omits the domain of the machine's hostname.",
		"network.HostDNSConfig.HostDNSForwardKubeDNSToHost": "CoreDNS queries the machine's cache, not the servers.",
		"network.HostDNSConfig.HostDNSResolveMemberNames":   "Resolves the names of the cluster's machines.",
		"network.TimeSyncConfigV1Alpha1.TimeEnabled":        "false disables time sync.",
		"network.TimeSyncConfigV1Alpha1.TimeBootTimeout":    "How long the boot waits for time sync; 0 waits forever.",
		"network.NTPConfig.Servers":                         "Host names or addresses.",
		"network.NTPConfig.UseNTS":                          "Authenticates the servers with NTS.",
		"network.PTPConfig.Devices":                         "Clock devices, such as /dev/ptp0. Conflicts with ntp.",
	}
}

func firewallNotes() map[string]string {
	return map[string]string{
		"network.DefaultActionConfigV1Alpha1.Ingress": "block needs rules for all required traffic: Talos API 50000, kubelet, etcd.",
		"network.RuleConfigV1Alpha1.MetaName":         "A name of your choice, which identifies the rule.",
		"network.RuleConfigV1Alpha1.Ingress":          "Allowed sources.",
		"network.RulePortSelector.Ports":              "Numbers, or ranges such as 30000-32767.",
		"network.IngressRule.Subnet":                  "An allowed subnet.",
		"network.IngressRule.Except":                  "An excluded part of it.",
	}
}

func kubernetesNotes() map[string]string {
	const (
		kubelet   = "k8s.KubeletConfigV1Alpha1."
		node      = "k8s.KubeNodeConfigV1Alpha1."
		apiServer = "k8s.KubeAPIServerConfigV1Alpha1."
		image     = "Derived from the Machine's version; omit it."
		flags     = "Flags by name, without the dashes. Talos rejects flags that it manages."
	)

	return map[string]string{
		kubelet + "KubeletImage":                               image,
		kubelet + "KubeletArgs":                                flags,
		kubelet + "KubeletClusterDNS":                          "Overrides the cluster DNS addresses.",
		kubelet + "KubeletDefaultRuntimeSeccompProfileEnabled": "Defaults pods to the runtime's seccomp profile.",

		node + "LabelsConfig":                 "Labels of the Node.",
		node + "AnnotationsConfig":            "Annotations of the Node.",
		node + "TaintsConfig":                 "By key: \"NoSchedule\", or \"value:NoSchedule\" with a value.",
		node + "NodeIPConfig":                 "Selects the Node's IP addresses.",
		node + "RegisterWithFQDNConfig":       "Names the Node by host and domain.",
		node + "SkipNodeRegistrationConfig":   "Runs static pods only: the machine does not become a Node.",
		"k8s.NodeIPConfig.NodeIPValidSubnets": "Subnets to choose the address from; prefix with ! to exclude one.",

		apiServer + "PodImage":         image,
		apiServer + "PodArgs":          flags,
		apiServer + "PodAPIPort":       "Port of the API server on the machine; 6443 by default.",
		apiServer + "PodCertExtraSANs": "More host names and addresses in the API server's certificate.",

		"k8s.KubeProxyConfigV1Alpha1.ProxyEnabled":                "false for a CNI that replaces it, such as Cilium.",
		"k8s.KubeProxyConfigV1Alpha1.ProxyImage":                  image,
		"k8s.KubeProxyConfigV1Alpha1.ProxyExtraArgs":              flags,
		"k8s.KubeProxyConfigV1Alpha1.ProxyMode":                   "nftables, iptables or ipvs.",
		"k8s.KubeNetworkConfigV1Alpha1.NetworkDNSDomain":          "cluster.local by default.",
		"k8s.KubeNetworkConfigV1Alpha1.NetworkPodSubnets":         "Networks of pods.",
		"k8s.KubeNetworkConfigV1Alpha1.NetworkServiceSubnets":     "Networks of services.",
		"k8s.KubePrismConfigV1Alpha1.PortConfig":                  "Local port of the API server load balancer, usually 7445.",
		"k8s.KubeTalosAPIAccessConfigV1Alpha1.AccessAllowedRoles": "Talos roles that pods may request, such as os:reader.",
	}
}

func systemNotes() map[string]string {
	const (
		mirror = "cri.RegistryMirrorConfigV1Alpha1."
		module = "runtime.KernelModuleConfigV1Alpha1."
	)

	return map[string]string{
		mirror + "MetaName":                         "Host of the registry, such as docker.io; * for all others.",
		"cri.RegistryAuthConfigV1Alpha1.MetaName":   "Host that is contacted: a mirror's own, if there is one.",
		"cri.RegistryTLSConfigV1Alpha1.MetaName":    "Host that is contacted: a mirror's own, if there is one.",
		mirror + "RegistryEndpoints":                "Mirrors in the order in which they are tried.",
		mirror + "RegistrySkipFallback":             "Disables fallback to the registry.",
		"cri.RegistryEndpoint.EndpointOverridePath": "The URL has the whole path, /v2 included; nothing is added.",
		module + "MetaName":                         "Name of the module, such as nvme_tcp.",
		module + "ModuleParameters":                 "Parameters of the module, such as max=4.",
		"runtime.SysctlConfigV1Alpha1.Params":       "By name, such as vm.nr_hugepages. Numbers are quoted.",
		"runtime.SysfsConfigV1Alpha1.Params":        "By path below /sys, with dots for slashes.",
		"runtime.InstallerSpec.Image":               "Derived from the Talos version; omit it.",
		"runtime.DiskSelectorSpec.Match":            "CEL over disk, such as disk.size > 100u * GB.",
		"runtime.ProvisioningSpec.Wipe":             "Erases the disk first.",
	}
}

func legacyNotes() map[string]string {
	const (
		machine = "v1alpha1.MachineConfig."
		cluster = "v1alpha1.ClusterConfig."
		modern  = " From contract v1.14 on "
	)

	return map[string]string{
		machine + "MachineKubelet":                 "The kubelet." + modern + "KubeletConfig and KubeNodeConfig.",
		machine + "MachineNetwork":                 "Network." + modern + "LinkConfig, BondConfig and the like.",
		machine + "MachineInstall":                 "Where Talos is installed." + modern + "UnattendedInstallConfig.",
		machine + "MachineRegistries":              "Registries. Prefer the Registry* kinds.",
		machine + "MachineSysctls":                 "Kernel parameters." + modern + "SysctlConfig.",
		machine + "MachineSysfs":                   "Values in /sys." + modern + "SysfsConfig.",
		machine + "MachineKernel":                  "Kernel modules." + modern + "KernelModuleConfig.",
		machine + "MachineNodeLabels":              "Labels of the Node." + modern + "KubeNodeConfig.",
		machine + "MachineNodeAnnotations":         "Annotations of the Node." + modern + "KubeNodeConfig.",
		machine + "MachineNodeTaints":              "Taints of the Node, value:effect by key." + modern + "KubeNodeConfig.",
		machine + "MachineDisks":                   "Disks to partition and mount. Prefer UserVolumeConfig.",
		machine + "MachineFiles":                   "Files to write; only below /var." + modern + "EtcFileConfig.",
		machine + "MachineCertSANs":                "More names and addresses in the certificate of the Talos API.",
		machine + "MachineTime":                    "Time servers. Prefer TimeSyncConfig.",
		machine + "MachineEnv":                     "Environment of Talos' services. Prefer EnvironmentConfig.",
		machine + "MachineFeatures":                "Talos features, such as KubePrism and host DNS.",
		cluster + "APIServerConfig":                "The API server." + modern + "KubeAPIServerConfig.",
		cluster + "ControllerManagerConfig":        "The controller manager." + modern + "KubeControllerManagerConfig.",
		cluster + "SchedulerConfig":                "The scheduler." + modern + "KubeSchedulerConfig.",
		cluster + "ProxyConfig":                    "kube-proxy." + modern + "KubeProxyConfig.",
		cluster + "CoreDNSConfig":                  "CoreDNS." + modern + "KubeCoreDNSConfig.",
		cluster + "ClusterNetwork":                 "CNI, pod and service networks. The networks follow from the Cluster.",
		cluster + "ClusterInlineManifests":         "Manifests that Talos applies." + modern + "KubeInlineManifestConfig.",
		cluster + "ExtraManifests":                 "URLs of manifests that Talos applies." + modern + "KubeExternalManifestConfig.",
		cluster + "AllowSchedulingOnControlPlanes": "Runs pods on control-plane machines." + modern + "KubeNodeConfig.",
	}
}
