// SPDX-License-Identifier: Apache-2.0

package sidero

import (
	"regexp"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
)

// The API groups of the old providers. Their kinds have the same names as Ichor's.
const (
	BootstrapGroup    = "bootstrap.cluster.x-k8s.io"
	ControlPlaneGroup = "controlplane.cluster.x-k8s.io"
)

// MetalCluster is the infrastructure cluster of Sidero Metal.
const MetalCluster = "MetalCluster"

var successors = map[string]schema.GroupVersion{BootstrapGroup: bootstrapv1.GroupVersion, ControlPlaneGroup: controlplanev1.GroupVersion}

// successor returns Ichor's API for a kind of the old providers, whose group may have a version.
func successor(group, kind string) (schema.GroupVersion, bool) {
	group, _, _ = strings.Cut(group, "/")
	api, ok := successors[group]

	return api, ok && strings.HasPrefix(kind, "Talos")
}

var (
	oldGroupField = regexp.MustCompile(`(?m)^[^#\n]*(apiVersion|apiGroup|group)"? *: *["']?(bootstrap|controlplane)\.cluster\.x-k8s\.io`)
	oldKindField  = regexp.MustCompile(`(?m)^[^#\n]*kind"? *: *["']?Talos(Config|ControlPlane)(Template)?\b`)
	talosSection  = regexp.MustCompile(`(?m)^(machine:|cluster:|kind: KubeInlineManifestConfig)`)
)

// Mentioned reports whether a document, which need not be valid YAML, has or refers to an object of the old providers.
// The inline manifests of a Talos document do not count.
func Mentioned(data []byte) bool {
	return strings.Contains(string(data), ".cluster.x-k8s.io") && oldKindField.Match(data) && oldGroupField.Match(data) && !talosSection.Match(data)
}

// HostnameSource translates spec.hostname.source of an old TalosConfig. It returns "" for an unknown one.
func HostnameSource(old string) bootstrapv1.HostnameSource {
	return map[string]bootstrapv1.HostnameSource{
		"MachineName": bootstrapv1.HostnameSourceMachineName, "InfrastructureName": bootstrapv1.HostnameSourceInfrastructureMachineName,
	}[old]
}

// infrastructurePointers locate the infrastructure template in each control-plane version. The first is also Ichor's.
var infrastructurePointers = []string{"/machineTemplate/spec/infrastructureRef", "/machineTemplate/infrastructureRef", "/infrastructureTemplate"}

// InfrastructureTemplate reads the reference from the spec of a control plane, in any version of the old API.
func InfrastructureTemplate(spec map[string]any) clusterv1.ContractVersionedObjectReference {
	for _, pointer := range infrastructurePointers {
		if ref, _, _ := unstructured.NestedStringMap(spec, strings.Split(pointer, "/")[1:]...); ref["name"] != "" {
			group, _, _ := strings.Cut(ref["apiGroup"]+ref["apiVersion"], "/")

			return clusterv1.ContractVersionedObjectReference{APIGroup: group, Kind: ref["kind"], Name: ref["name"]}
		}
	}

	return clusterv1.ContractVersionedObjectReference{}
}
