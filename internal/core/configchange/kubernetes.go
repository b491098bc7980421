// SPDX-License-Identifier: Apache-2.0

package configchange

import (
	"cmp"
	"slices"
	"strings"

	"github.com/maesh-dev/ichor/internal/core/version"
)

// Component is a Kubernetes component. None is upgraded before one with a lower value.
type Component int

// The components of a Kubernetes upgrade.
const (
	NoComponent Component = iota
	APIServer
	ControllerManager
	Scheduler
	Proxy
	Kubelet
)

// components hold the locations of each component's image, and the legacy field and the document that can disable it.
var components = [...]struct {
	name           string
	images         []string
	disabled, kind string
}{
	APIServer: {name: "kube-apiserver", images: []string{"/cluster/apiServer/image", "KubeAPIServerConfig/image"}},
	ControllerManager: {
		name: "kube-controller-manager", images: []string{"/cluster/controllerManager/image", "KubeControllerManagerConfig/image"},
		disabled: "machine/controlPlane/controllerManager/disabled", kind: "KubeControllerManagerConfig",
	},
	Scheduler: {
		name: "kube-scheduler", images: []string{"/cluster/scheduler/image", "KubeSchedulerConfig/image"},
		disabled: "machine/controlPlane/scheduler/disabled", kind: "KubeSchedulerConfig",
	},
	Proxy: {
		name: "kube-proxy", images: []string{"/cluster/proxy/image", "KubeProxyConfig/image"},
		disabled: "cluster/proxy/disabled", kind: "KubeProxyConfig",
	},
	Kubelet: {name: "kubelet", images: []string{"/machine/kubelet/image", "KubeletConfig/image"}},
}

func (c Component) String() string { return components[c].name }

func componentOf(change Change) Component {
	for i, component := range components {
		if change.Type == Modified && change.under(component.images...) {
			return Component(i)
		}
	}

	return NoComponent
}

// runs reports whether a node with the config runs a component. A control-plane node counts as running kube-proxy,
// because it renders the manifest.
func (c Config) runs(component Component) bool {
	if c.isWorker() {
		return component == Kubelet
	}

	disabled := lookup(c.fields(legacyKind, ""), strings.Split(components[component].disabled, "/"))
	enabled := c.fields(components[component].kind, "")["enabled"]

	return disabled != true && enabled != false
}

// KubeletVersion returns the version in the tag of the kubelet's image, or the zero value.
func (c Config) KubeletVersion() version.Kubernetes {
	return versionOf(cmp.Or(c.text("KubeletConfig", "image"), c.text(legacyKind, "machine", "kubelet", "image")))
}

// upgradedWith returns the component that a change configures, if that component's image changes too. The setting may
// be valid only for the new image.
func (c Changes) upgradedWith(change Change) Component {
	for _, other := range c {
		for _, image := range components[other.Component].images {
			if change.under(strings.TrimSuffix(image, "/image")) {
				return other.Component
			}
		}
	}

	return NoComponent
}

// NextComponent returns the first component whose image changes.
func (c Changes) NextComponent() Component {
	next := NoComponent

	for _, change := range c {
		if change.Component != NoComponent && (next == NoComponent || change.Component < next) {
			next = change.Component
		}
	}

	return next
}

// Images returns the new images of the components that change.
func (c Changes) Images(desired Config) map[Component]string {
	images := map[Component]string{}

	for _, change := range c {
		if change.Component != NoComponent {
			images[change.Component] = desired.text(change.Kind, change.Path...)
		}
	}

	return images
}

// manifests are the IDs of Talos' own bootstrap manifests, with the settings that they are rendered from. Inline and
// extra manifests are applied only when they change. Source: Talos' k8s.ManifestController.
var manifests = []struct{ ids, settings []string }{
	{ids: []string{
		"01-csr-node-bootstrap", "01-csr-approver-role-binding", "01-csr-renewal-role-binding",
		"11-talos-node-rbac-template", "13-talos-service-account-crd",
	}},
	{[]string{"11-kube-config-in-cluster"}, []string{"/cluster/controlPlane/endpoint", "KubeClusterConfig/endpoint"}},
	{[]string{"05-flannel"}, []string{"/cluster/network/cni/flannel", "KubeFlannelCNIConfig"}},
	{[]string{"10-kube-proxy"}, []string{"/cluster/proxy", "KubeProxyConfig"}},
	{[]string{"11-core-dns", "11-core-dns-svc"}, []string{"/cluster/coreDNS", "KubeCoreDNSConfig"}},
}

// Manifests returns the IDs of the manifests to apply after the changes reach a control-plane node: Talos creates their
// objects but never updates them. A new kubelet image ends a Kubernetes upgrade, so it selects all manifests.
func (c Changes) Manifests() []string {
	var ids []string

	for _, m := range manifests {
		if slices.ContainsFunc(c, func(change Change) bool { return change.Component == Kubelet || change.under(m.settings...) }) {
			ids = append(ids, m.ids...)
		}
	}

	return ids
}

// OwnManifests returns the IDs of all of Talos' own manifests.
func OwnManifests() []string { return Changes{{Component: Kubelet}}.Manifests() }
