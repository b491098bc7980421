// SPDX-License-Identifier: Apache-2.0

package localvolume

import (
	"regexp"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/maesh-dev/ichor/internal/core/storage"
)

// placement is where the data of a volume can be.
type placement int

const (
	// elsewhere is a cloud or network disk, or a system that has its own check.
	elsewhere placement = iota

	// pinned is any of the nodes that match the volume's affinity. That does not show which of them has the data.
	pinned

	// hidden is any node at all.
	hidden
)

// nodeKey matches the topology keys that identify a node and not a zone, such as kubernetes.io/hostname,
// topology.topolvm.io/node and openebs.io/nodeid.
var nodeKey = regexp.MustCompile(`(?i)(hostname|node|node-?name|node-?id)$`)

// Parts of the names of CSI drivers, to which installations may add a prefix or suffix.
var (
	// poolingDrivers serve the disks of some nodes to others, so an affinity says only where a volume can be mounted.
	poolingDrivers = []string{"csi-mayastor", "linstor", "cstor.csi.openebs.io", "jiva.csi.openebs.io", "portworx", "storageos"}

	// remoteDrivers keep no data on the nodes, although their volumes may have no zone.
	remoteDrivers = []string{
		"nfs", "smb", "iscsi", "democratic-csi", "synology", "netapp", "dellemc", "csi.hpe.com", "nutanix", ".csi.ceph.com",
		"csi.aws.com", "csi.azure.com", "storage.gke.io", "csi.openstack.org", "oraclecloud", "digitalocean", "linode", "vultr",
		"hetzner", "vsphere", "proxmox", "kubevirt", "harvester", "ovirt",
	}
)

// placementOf returns where a volume keeps its data. If neither its type, driver nor topology shows that, it is hidden.
func placementOf(spec *corev1.PersistentVolumeSpec) placement {
	driver := driverOf(spec)
	affinity := affinityOf(spec)
	directory := spec.Local != nil || spec.HostPath != nil
	isDriver := func(part string) bool { return strings.Contains(driver, part) }

	switch {
	case driver == storage.LonghornCSIDriver:
		return elsewhere
	case isPoolingDriver(driver):
		return hidden
	case affinity != nil && (directory || len(hostsOf(affinity)) > 0):
		return pinned
	case affinity != nil: // A zonal disk, even if its zone has one node.
		return elsewhere
	case directory, driver != "" && !slices.ContainsFunc(remoteDrivers, isDriver):
		return hidden
	default:
		return elsewhere
	}
}

func isPoolingDriver(driver string) bool {
	return slices.ContainsFunc(poolingDrivers, func(part string) bool { return strings.Contains(driver, part) })
}

func driverOf(spec *corev1.PersistentVolumeSpec) string {
	if spec.CSI == nil {
		return ""
	}

	return spec.CSI.Driver
}

func affinityOf(spec *corev1.PersistentVolumeSpec) *corev1.NodeSelector {
	if spec.NodeAffinity == nil {
		return nil
	}

	return spec.NodeAffinity.Required
}

func hostsOf(selector *corev1.NodeSelector) []string {
	var hosts []string

	for _, term := range selector.NodeSelectorTerms {
		for _, requirement := range slices.Concat(term.MatchExpressions, term.MatchFields) {
			namesNode := requirement.Key == metav1.ObjectNameField || nodeKey.MatchString(requirement.Key)
			if namesNode && requirement.Operator == corev1.NodeSelectorOpIn {
				hosts = append(hosts, requirement.Values...)
			}
		}
	}

	return hosts
}
