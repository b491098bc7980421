// SPDX-License-Identifier: Apache-2.0

package builder

import (
	"github.com/siderolabs/talos/pkg/machinery/gendata"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
)

// KubernetesVersion is the builders' default.
const KubernetesVersion = "v1.36.1"

// TalosVersion is the builders' default: that of the linked machinery.
var TalosVersion = gendata.VersionTag

// Builder builds one object or a related set. The objects have no namespace, and are ordered so that each follows those
// it references.
type Builder interface {
	Objects() []client.Object
}

// These is a list of existing objects that implements Builder.
type These []client.Object

// Objects returns deep copies of the objects.
func (t These) Objects() []client.Object {
	copies := make([]client.Object, 0, len(t))

	for _, each := range t {
		if object, ok := each.DeepCopyObject().(client.Object); ok {
			copies = append(copies, object)
		}
	}

	return copies
}

// Objects concatenates the objects of all builders.
func Objects(builders ...Builder) []client.Object {
	var all []client.Object
	for _, each := range builders {
		all = append(all, each.Objects()...)
	}

	return all
}

// named returns the metadata of an object that belongs to a Cluster.
func named(name, cluster string) metav1.ObjectMeta {
	return metav1.ObjectMeta{Name: name, Labels: map[string]string{clusterv1.ClusterNameLabel: cluster}}
}

// configSpec returns the default TalosConfig spec, which uses the Machine name as hostname to identify nodes.
func configSpec() bootstrapv1.TalosConfigSpec {
	return bootstrapv1.TalosConfigSpec{Hostname: bootstrapv1.HostnameSpec{Source: bootstrapv1.HostnameSourceMachineName}}
}

// machineSpec returns the spec of a Machine that refers to an object of Ichor's bootstrap provider.
func machineSpec(cluster, configKind, configName string) clusterv1.MachineSpec {
	config := clusterv1.ContractVersionedObjectReference{APIGroup: bootstrapv1.GroupVersion.Group, Kind: configKind, Name: configName}

	return clusterv1.MachineSpec{ClusterName: cluster, Version: KubernetesVersion, Bootstrap: clusterv1.Bootstrap{ConfigRef: config}}
}

func talosConfig(name string, spec bootstrapv1.TalosConfigSpec) *bootstrapv1.TalosConfig {
	return &bootstrapv1.TalosConfig{TypeMeta: kindIn(bootstrapv1.GroupVersion, "TalosConfig"), ObjectMeta: metav1.ObjectMeta{Name: name}, Spec: spec}
}

func kindIn(version schema.GroupVersion, kind string) metav1.TypeMeta {
	return metav1.TypeMeta{APIVersion: version.String(), Kind: kind}
}

func referenceTo(object client.Object) clusterv1.ContractVersionedObjectReference {
	kind := object.GetObjectKind().GroupVersionKind()

	return clusterv1.ContractVersionedObjectReference{APIGroup: kind.Group, Kind: kind.Kind, Name: object.GetName()}
}
