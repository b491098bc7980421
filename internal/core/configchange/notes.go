// SPDX-License-Identifier: Apache-2.0

package configchange

import (
	"slices"
	"strings"

	"github.com/maesh-dev/ichor/internal/core/storage"
)

// notes name what a change leaves alone, or does unexpectedly. Talos creates a manifest's objects once and deletes none.
var notes = []struct {
	at   []string
	when func(*comparison, Change) bool
	text string
}{
	{
		[]string{"/cluster/network/cni/name", "KubeFlannelCNIConfig"},
		switchesOff("/K8sFlannelCNIConfig"),
		"the existing Flannel DaemonSet stays until you delete it",
	},
	{
		[]string{"/cluster/proxy", "KubeProxyConfig"},
		switchesOff("/K8sProxyConfig/Enabled"),
		"the existing kube-proxy DaemonSet stays until you delete it",
	},
	{
		[]string{"/cluster/coreDNS", "KubeCoreDNSConfig"},
		switchesOff("/K8sCoreDNSConfig/Enabled"),
		"the existing CoreDNS Deployment stays until you delete it",
	},
	{
		[]string{"/machine/features/kubernetesTalosAPIAccess", "KubeTalosAPIAccessConfig"},
		switchesOff("/K8sTalosAPIAccessConfig"),
		"the existing Talos service accounts and their Secrets stay until you delete them",
	},
	{
		[]string{"/machine/features/kubePrism", "KubePrismConfig"},
		(*comparison).movesKubePrism,
		"the existing kube-proxy and Flannel objects keep their API server address until the next Kubernetes upgrade",
	},
	{
		[]string{"KubeNetworkConfig/nodeCIDRMaskSizeIPv4", "KubeNetworkConfig/nodeCIDRMaskSizeIPv6"},
		(*comparison).onControlPlane,
		"existing Nodes keep their pod CIDRs",
	},
	{
		[]string{
			"/machine/kubelet/extraConfig/registerWithTaints", "/machine/kubelet/extraArgs/register-with-taints", "/machine/kubelet/extraArgs/node-labels",
			"KubeletConfig/config/registerWithTaints", "KubeletConfig/extraArgs/register-with-taints", "KubeletConfig/extraArgs/node-labels",
		},
		func(*comparison, Change) bool { return true },
		"the existing Node keeps the taints and labels that it registered with",
	},
	{
		[]string{"/machine/nodeAnnotations", "KubeNodeConfig/annotations"},
		editsLonghornDefaults,
		"Longhorn reads its annotations only for a node without disks or tags, so edit existing ones in its Node object",
	},
	{
		[]string{"/machine/sysctls", "SysctlConfig", "/machine/sysfs", "SysfsConfig"},
		(*comparison).setsHugePages,
		"the Node offers the new number of huge pages only after its kubelet restarts, so request a reboot afterwards",
	},
	{
		installSettings,
		(*comparison).changesInstallDisk,
		"Talos stays on its disk, because only a first install reads the install disk and wipe. To move it, replace the Machine",
	},
	{
		volumeSizes,
		(*comparison).growsPastPercentage,
		"Talos ignores a maxSize in percent when it grows a volume, and takes all the free space that follows it",
	},
}

func editsLonghornDefaults(_ *comparison, change Change) bool {
	key := change.Path[len(change.Path)-1]

	return change.Type == Modified && (key == storage.LonghornDisksConfigAnnotation || key == storage.LonghornNodeTagsAnnotation)
}

func (c *comparison) setsHugePages(Change) bool { return c.changesValue("nr_hugepages") }

// changesInstallDisk reports whether a first install would use another disk, or wipe it differently.
func (c *comparison) changesInstallDisk(Change) bool {
	if !c.loaded() {
		return false
	}

	changed := c.installChanges()

	return slices.Contains(changed, "/Machine/Install/Disk") || slices.Contains(changed, "/Machine/Install/Zero")
}

// changesValue reports whether Talos reads another value at a path with the suffix, whichever document sets it.
func (c *comparison) changesValue(suffix string) bool {
	before, after := c.values()

	return slices.ContainsFunc(before.differences(after), func(path string) bool { return strings.HasSuffix(path, suffix) })
}

func (c *comparison) onControlPlane(Change) bool { return !c.desired.isWorker() }

func (c *comparison) movesKubePrism(change Change) bool {
	const port = "/K8sKubePrismConfig/Port"

	before, after := c.values()

	return c.onControlPlane(change) && before[port] != after[port]
}

// switchesOff returns a condition that holds if a value is true only in the running config of a control-plane node.
func switchesOff(path string) func(*comparison, Change) bool {
	return func(c *comparison, change Change) bool {
		before, after := c.values()

		return c.onControlPlane(change) && before[path] == true && after[path] != true
	}
}

func (c *comparison) noteFor(change Change) string {
	for _, note := range notes {
		if change.under(note.at...) && note.when(c, change) {
			return note.text
		}
	}

	return ""
}

// Notes returns a sentence for each thing that the changes leave as it is, or do unexpectedly.
func (c Changes) Notes() []string {
	var texts []string

	for _, change := range c {
		if change.note != "" && !slices.Contains(texts, change.note) {
			texts = append(texts, change.note)
		}
	}

	return texts
}
