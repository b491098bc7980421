// SPDX-License-Identifier: Apache-2.0

package rules

import (
	"maps"
	"slices"
	"strings"

	"github.com/siderolabs/gen/xslices"
	"github.com/siderolabs/talos/pkg/machinery/config/config"
	"github.com/siderolabs/talos/pkg/machinery/config/types/k8s"

	"github.com/maesh-dev/ichor/internal/core/machineconfig/merge"
	"github.com/maesh-dev/ichor/internal/core/version"
)

var legacyKubelet = address{legacyID, "/machine/kubelet/"}

// UpgradeFindings applies the rules that depend on the Kubernetes version, by which an upgrade can break a setting.
func (m *Machine) UpgradeFindings(documents []config.Document) []Finding {
	return slices.Concat(
		tag(RemovedSetting, m.unlessRunning(m.removedSettings, documents)),
		tag(PinnedDigest, m.staleDigests(documents)),
		tag(KubernetesVersion, m.movedDuringUpgrade(documents)),
		tag(KubernetesDiscovery, m.lostDiscovery(documents)),
	)
}

// runningImages returns the images of the Kubernetes components that the machine runs or deploys.
func (m *Machine) runningImages(documents []config.Document) []componentImage {
	return xslices.Filter(imagesIn(documents), func(image componentImage) bool {
		isKubelet := image.id.Kind == k8s.KubeletConfig || strings.HasPrefix(image.pointer, legacyKubelet.pointer)

		return image.kubernetes && (m.ControlPlane || isKubelet)
	})
}

// versionOf returns the Kubernetes version in an image's tag, or the Machine's if the tag is not a version.
func (m *Machine) versionOf(image componentImage) version.Kubernetes {
	kubernetes, ok := image.pinned()
	if !ok {
		kubernetes, _ = version.ParseKubernetes(m.KubernetesVersion) // rendering has checked it
	}

	return kubernetes
}

// staleDigests finds images with a digest whose tag is not the Machine's version. Nodes may run such a config, so it is
// an error only for a new machine, and for a change of any component's version.
func (m *Machine) staleDigests(documents []config.Document) []Finding {
	var findings []Finding

	for _, image := range m.runningImages(documents) {
		pinned, mismatched := m.mismatch(image)
		if !image.hasDigest() || !mismatched {
			continue
		}

		found := image.findingf("is pinned by digest to Kubernetes %s, but the Machine specifies %s (spec.version): "+
			"remove image, or use the tag and digest of that version", pinned, m.KubernetesVersion)
		findings = append(findings, found.enforcedIf(m.FirstInstall || m.changesVersion(documents)))
	}

	return findings
}

// movedDuringUpgrade finds an image that moves between the legacy and its own document while versions change. That
// would upgrade all moved components at once, instead of in order.
func (m *Machine) movedDuringUpgrade(documents []config.Document) []Finding {
	if !m.changesVersion(documents) {
		return nil
	}

	onlyIn := func(these, others []config.Document) []componentImage {
		return slices.DeleteFunc(m.runningImages(these), func(image componentImage) bool {
			return slices.ContainsFunc(imagesIn(others), func(other componentImage) bool { return other.address == image.address })
		})
	}

	added, removed := onlyIn(documents, m.Running), onlyIn(m.Running, documents)
	if len(added) == 0 || len(removed) == 0 {
		return nil
	}

	return []Finding{added[0].findingf("moves to another document while the Kubernetes version changes, " +
		"so the components would not be upgraded in order: revert one of the two changes until the nodes have the other")}
}

// changesVersion reports whether a running node gets another version of a component.
func (m *Machine) changesVersion(documents []config.Document) bool {
	return m.Running != nil && !maps.Equal(m.versionsIn(m.Running), m.versionsIn(documents))
}

func (m *Machine) versionsIn(documents []config.Document) map[string]struct{} {
	return xslices.ToSetFunc(m.runningImages(documents), func(image componentImage) string { return m.versionOf(image).String() })
}

// nodeSelectorsMinor is the version of Kubernetes from which a kubelet may read only its own Node.
const nodeSelectorsMinor = 32

// lostDiscovery warns if members can only discover each other by listing Nodes, which needs extra RBAC on new versions.
func (m *Machine) lostDiscovery(documents []config.Document) []Finding {
	_, cluster := merge.Legacy(documents)
	discovery := cluster.ClusterDiscoveryConfig

	if discovery == nil || !discovery.Enabled() {
		return nil
	}

	registries := discovery.DiscoveryRegistries
	onlyKubernetes := registries.RegistryKubernetes.Enabled() && !registries.RegistryService.Enabled()
	kubernetes, _ := version.ParseKubernetes(m.KubernetesVersion) // rendering has checked it

	if !onlyKubernetes || kubernetes.Minor() < nodeSelectorsMinor {
		return nil
	}

	return []Finding{findingf(legacyID, "/cluster/discovery/registries", "enables only the Kubernetes discovery registry, which finds no members "+
		"from Kubernetes 1.%d on, because a kubelet may no longer list Nodes: enable the service registry", nodeSelectorsMinor)}
}
