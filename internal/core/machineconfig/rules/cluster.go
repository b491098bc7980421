// SPDX-License-Identifier: Apache-2.0

package rules

import (
	"errors"
	"fmt"
	"strings"

	"github.com/google/go-containerregistry/pkg/name"
	"github.com/siderolabs/gen/xslices"
	"github.com/siderolabs/talos/pkg/machinery/config/config"
	"github.com/siderolabs/talos/pkg/machinery/config/types/k8s"
	"github.com/siderolabs/talos/pkg/machinery/config/types/runtime"
	"github.com/siderolabs/talos/pkg/machinery/config/types/v1alpha1"
	"k8s.io/utils/ptr"

	"github.com/maesh-dev/ichor/internal/core/machineconfig/merge"
	"github.com/maesh-dev/ichor/internal/core/version"
)

// fromCluster finds patched networks and versions that differ from the Cluster and Machine. Cluster API relies on those
// objects: a kubelet with another version would never be upgraded, and a machine with other networks cannot reach pods.
func (m *Machine) fromCluster(documents []config.Document) []Finding {
	var findings []Finding

	inBase := xslices.ToMap(networksIn(m.Base), func(each networkSetting) (string, string) { return each.from, fmt.Sprint(each.value) })

	_, modern := merge.Find[*k8s.KubeNetworkConfigV1Alpha1](documents)

	for _, each := range networksIn(documents) {
		// Beside the modern document, an unset legacy field overrides nothing.
		value := fmt.Sprint(each.value)
		unused := modern && each.id == legacyID && (value == "" || value == "[]")

		if !unused && inBase[each.from] != value {
			findings = append(findings, Finding{Document: each.id, Field: each.pointer, Err: fromClusterError(each.from)})
		}
	}

	for _, each := range imagesIn(documents) {
		if !m.ControlPlane && merge.WithinAny(each.pointer, controlPlaneSections) {
			continue // a worker does not run it
		}

		if err := m.checkImage(each); err != nil {
			findings = append(findings, Finding{Document: each.id, Field: each.pointer, Err: err})
		}
	}

	return findings
}

func fromClusterError(field string) error {
	return withRule(ClusterNetwork, fmt.Errorf("comes from %s of the Cluster: set it there and remove it here", field))
}

type networkSetting struct {
	address
	value any
	from  string
}

func networksIn(documents []config.Document) []networkSetting {
	var all []networkSetting

	if modern, ok := merge.Find[*k8s.KubeNetworkConfigV1Alpha1](documents); ok {
		id := merge.IDOf(modern)
		all = append(all,
			networkSetting{address{id, "/podSubnets"}, modern.NetworkPodSubnets, podNetworks},
			networkSetting{address{id, "/serviceSubnets"}, modern.NetworkServiceSubnets, serviceNetworks},
			networkSetting{address{id, "/dnsDomain"}, modern.NetworkDNSDomain, serviceDomain},
		)
	}

	if _, cluster := merge.Legacy(documents); cluster.ClusterNetwork != nil {
		all = append(all,
			networkSetting{address{legacyID, "/cluster/network/podSubnets"}, cluster.ClusterNetwork.PodSubnet, podNetworks},
			networkSetting{address{legacyID, "/cluster/network/serviceSubnets"}, cluster.ClusterNetwork.ServiceSubnet, serviceNetworks},
			networkSetting{address{legacyID, "/cluster/network/dnsDomain"}, cluster.ClusterNetwork.DNSDomain, serviceDomain},
		)
	}

	return all
}

// componentImage is a component's image. Kubernetes images must match the Machine's version.
type componentImage struct {
	address
	image      string
	kubernetes bool
}

func imagesIn(documents []config.Document) []componentImage {
	all := legacyImages(documents)

	for _, document := range documents {
		id := merge.IDOf(document)

		switch typed := document.(type) {
		case *k8s.KubeletConfigV1Alpha1:
			all = append(all, componentImage{address{id, "/image"}, typed.KubeletImage, true})
		case *k8s.KubeAPIServerConfigV1Alpha1:
			all = append(all, componentImage{address{id, "/image"}, typed.PodImage, true})
		case *k8s.KubeControllerManagerConfigV1Alpha1:
			all = append(all, componentImage{address{id, "/image"}, typed.PodImage, typed.Enabled()})
		case *k8s.KubeSchedulerConfigV1Alpha1:
			all = append(all, componentImage{address{id, "/image"}, typed.PodImage, typed.Enabled()})
		case *k8s.KubeProxyConfigV1Alpha1:
			all = append(all, componentImage{address{id, "/image"}, typed.ProxyImage, typed.Enabled()})
		case *k8s.KubeCoreDNSConfigV1Alpha1:
			all = append(all, componentImage{address{id, "/image"}, typed.PodImage, false})
		case *runtime.UnattendedInstallConfigV1Alpha1:
			all = append(all, componentImage{address{id, "/installer/image"}, typed.Installer.Image, false})
		}
	}

	return all
}

func legacyImages(documents []config.Document) []componentImage {
	machine, cluster := merge.Legacy(documents)
	legacy := &v1alpha1.Config{MachineConfig: machine, ClusterConfig: cluster}

	var all []componentImage

	add := func(pointer, image string, kubernetes bool) {
		all = append(all, componentImage{address{legacyID, pointer}, image, kubernetes})
	}

	if machine.MachineKubelet != nil {
		add("/machine/kubelet/image", machine.MachineKubelet.KubeletImage, true)
	}

	add("/machine/install/image", orEmpty(machine.MachineInstall).InstallImage, false)

	if cluster.APIServerConfig != nil {
		add("/cluster/apiServer/image", cluster.APIServerConfig.ContainerImage, true)
	}

	if cluster.ControllerManagerConfig != nil {
		add("/cluster/controllerManager/image", cluster.ControllerManagerConfig.ContainerImage, legacy.K8sControllerManagerConfig().Enabled())
	}

	if cluster.SchedulerConfig != nil {
		add("/cluster/scheduler/image", cluster.SchedulerConfig.ContainerImage, legacy.K8sSchedulerConfig().Enabled())
	}

	if cluster.ProxyConfig != nil {
		add("/cluster/proxy/image", cluster.ProxyConfig.ContainerImage, !ptr.Deref(cluster.ProxyConfig.Disabled, false))
	}

	add("/cluster/coreDNS/image", orEmpty(cluster.CoreDNSConfig).CoreDNSImage, false)
	add("/cluster/etcd/image", orEmpty(cluster.EtcdConfig).ContainerImage, false)

	return all
}

var errImage = errors.New("is not a valid image reference, so the component would not start: write it as registry.example.com/folder/name:tag")

// checkImage rejects an invalid image reference, and a tag with a Kubernetes version other than the Machine's.
func (m *Machine) checkImage(each componentImage) error {
	if each.image == "" {
		return nil
	}

	if _, err := name.ParseReference(each.image); err != nil {
		return errImage
	}

	// staleDigests checks an image with a digest.
	pinned, mismatched := m.mismatch(each)
	if !mismatched || each.hasDigest() {
		return nil
	}

	return withRule(KubernetesVersion, fmt.Errorf("has Kubernetes version %s, but the Machine specifies %s (spec.version): remove image, or use the tag of that version",
		pinned, m.KubernetesVersion))
}

// mismatch returns the version in an image's tag, and whether it differs from the Machine's.
func (m *Machine) mismatch(image componentImage) (version.Kubernetes, bool) {
	pinned, ok := image.pinned()
	want, err := version.ParseKubernetes(m.KubernetesVersion)

	return pinned, ok && err == nil && pinned.String() != want.String()
}

func (i componentImage) hasDigest() bool { return strings.Contains(i.image, "@") }

// pinned returns the Kubernetes version in the image tag, which may be followed by a digest.
func (i componentImage) pinned() (version.Kubernetes, bool) {
	withoutDigest, _, _ := strings.Cut(i.image, "@")
	reference, err := name.ParseReference(withoutDigest)
	tag, tagged := reference.(name.Tag)

	if err != nil || !tagged || !i.kubernetes {
		return version.Kubernetes{}, false
	}

	// The suffixes name variants of the official kubelet image.
	pinned, err := version.ParseKubernetes(strings.TrimSuffix(strings.TrimSuffix(tag.TagStr(), "-fat"), "-slim"))

	return pinned, err == nil
}

// PinnedKubernetes returns the Kubernetes version in the first image tag of an enabled component.
func PinnedKubernetes(documents []config.Document) (version.Kubernetes, bool) {
	for _, image := range imagesIn(documents) {
		if pinned, ok := image.pinned(); ok {
			return pinned, true
		}
	}

	return version.Kubernetes{}, false
}
