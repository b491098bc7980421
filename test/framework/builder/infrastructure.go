// SPDX-License-Identifier: Apache-2.0

package builder

import (
	"cmp"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
	infrav1 "github.com/maesh-dev/ichor/test/sim/infrastructure/api/v1alpha1"
)

// Infrastructure builds an infrastructure provider's objects.
type Infrastructure interface {
	// Cluster, Machine and Template each return an object with the given name.
	Cluster(name string) client.Object
	Machine(name string) client.Object
	Template(name string) client.Object
}

// Sim builds objects for the sim provider, which runs simulated Talos nodes. The zero value uses the provider's defaults.
type Sim struct {
	// Fidelity selects how much of a cluster's machines is real: etcd and the API server, or models of them.
	Fidelity infrav1.Fidelity

	// Endpoint is the cluster's control-plane endpoint.
	Endpoint infrav1.APIEndpoint

	// FailureDomains are the cluster's failure domains.
	FailureDomains []clusterv1.FailureDomain

	// Hosts limits the number of the cluster's machines.
	Hosts int32

	// MachineSpec is the spec of the simulated machines in each SimMachine and SimMachineTemplate that is built.
	MachineSpec infrav1.SimMachineSpec
}

// Cluster returns a SimCluster.
func (s Sim) Cluster(name string) client.Object {
	return &infrav1.SimCluster{
		TypeMeta:   kindIn(infrav1.GroupVersion, "SimCluster"),
		ObjectMeta: metav1.ObjectMeta{Name: name},
		Spec:       infrav1.SimClusterSpec{Fidelity: s.Fidelity, ControlPlaneEndpoint: s.Endpoint, FailureDomains: s.FailureDomains, Hosts: s.Hosts},
	}
}

// Machine returns a SimMachine.
func (s Sim) Machine(name string) client.Object {
	return &infrav1.SimMachine{TypeMeta: kindIn(infrav1.GroupVersion, "SimMachine"), ObjectMeta: metav1.ObjectMeta{Name: name}, Spec: s.MachineSpec}
}

// Template returns a SimMachineTemplate. It sets the default platform explicitly, because an empty spec is rejected.
func (s Sim) Template(name string) client.Object {
	s.MachineSpec.Platform = cmp.Or(s.MachineSpec.Platform, infrav1.PlatformCloud)

	return &infrav1.SimMachineTemplate{
		TypeMeta:   kindIn(infrav1.GroupVersion, "SimMachineTemplate"),
		ObjectMeta: metav1.ObjectMeta{Name: name},
		Spec:       infrav1.SimMachineTemplateSpec{Template: infrav1.SimMachineTemplateResource{Spec: s.MachineSpec}},
	}
}

// CAPD builds objects for Cluster API's test provider. Its in-memory machines never boot.
type CAPD struct{}

var capdGroup = schema.GroupVersion{Group: "infrastructure.cluster.x-k8s.io", Version: "v1beta2"}

// inMemory returns the spec that selects CAPD's in-memory backend.
func inMemory() map[string]any {
	return map[string]any{"backend": map[string]any{"inMemory": map[string]any{}}}
}

func capdObject(kind, name string, spec map[string]any) *unstructured.Unstructured {
	object := &unstructured.Unstructured{Object: map[string]any{"spec": spec}}
	object.SetGroupVersionKind(capdGroup.WithKind(kind))
	object.SetName(name)

	return object
}

// Cluster returns a DevCluster.
func (CAPD) Cluster(name string) client.Object {
	cluster := capdObject("DevCluster", name, inMemory())
	// CAPD panics if the annotations map is nil.
	cluster.SetAnnotations(map[string]string{clusterv1.ClusterNameLabel: name})

	return cluster
}

// Machine returns a DevMachine.
func (CAPD) Machine(name string) client.Object { return capdObject("DevMachine", name, inMemory()) }

// Template returns a DevMachineTemplate.
func (CAPD) Template(name string) client.Object {
	return capdObject("DevMachineTemplate", name, map[string]any{"template": map[string]any{"spec": inMemory()}})
}

// Hosts builds objects for Ichor's own infrastructure provider, which runs Machines on TalosHosts and creates its own
// infrastructure cluster.
type Hosts infrastructurev1.HostSelection

// AnyHost selects every TalosHost of the namespace.
func AnyHost() Hosts { return Hosts{HostSelector: &metav1.LabelSelector{}} }

// Cluster returns nil, because the TalosHost provider creates the cluster object.
func (Hosts) Cluster(string) client.Object { return nil }

// Machine returns a TalosHostMachine.
func (h Hosts) Machine(name string) client.Object {
	return &infrastructurev1.TalosHostMachine{
		TypeMeta: kindIn(infrastructurev1.GroupVersion, infrastructurev1.TalosHostMachineKind), ObjectMeta: metav1.ObjectMeta{Name: name},
		Spec: infrastructurev1.TalosHostMachineSpec{HostSelection: infrastructurev1.HostSelection(h)},
	}
}

// Template returns a TalosHostMachineTemplate.
func (h Hosts) Template(name string) client.Object {
	template := &infrastructurev1.TalosHostMachineTemplate{
		TypeMeta: kindIn(infrastructurev1.GroupVersion, infrastructurev1.TalosHostMachineTemplateKind), ObjectMeta: metav1.ObjectMeta{Name: name},
	}
	template.Spec.Template.Spec = infrastructurev1.HostSelection(h)

	return template
}

// Host returns a TalosHost.
func Host(name, address string) *infrastructurev1.TalosHost {
	return &infrastructurev1.TalosHost{
		TypeMeta: kindIn(infrastructurev1.GroupVersion, infrastructurev1.TalosHostKind), ObjectMeta: metav1.ObjectMeta{Name: name}, Spec: infrastructurev1.TalosHostSpec{Address: address},
	}
}
