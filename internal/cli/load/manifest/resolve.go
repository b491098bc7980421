// SPDX-License-Identifier: Apache-2.0

package manifest

import (
	"fmt"
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	"github.com/maesh-dev/ichor/internal/cli/load/admission"
	"github.com/maesh-dev/ichor/internal/cli/load/topology"
	"github.com/maesh-dev/ichor/internal/core/lists"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
)

// Resolution records how a Cluster from a file was completed.
type Resolution struct {
	// Class is the ClusterClass from which its objects were generated, or nil.
	Class *clusterv1.ClusterClass

	// Partial is true if a part of the topology is unchecked.
	Partial bool

	// EndpointFrom is the infrastructure cluster that supplied the endpoint, or nil.
	EndpointFrom *Object
}

// ResolutionOf returns how a Cluster was completed from its ClusterClass and infrastructure, or the zero value.
func (s *Set) ResolutionOf(cluster *clusterv1.Cluster) Resolution {
	return s.resolutions[RefTo(machineconfig.KindCluster, cluster)]
}

// Referenced finds an object of any kind that was read or generated, or returns nil.
func (s *Set) Referenced(kind schema.GroupKind, namespace, name string) *Object {
	return lists.First(slices.Concat(s.all, s.generated), func(object *Object) bool {
		return object.GVK.GroupKind() == kind && object.Namespace == namespace && object.Name == name
	})
}

// resolve adds to each Cluster what Cluster API's controllers would: the objects of its topology, and its endpoint.
func (s *Set) resolve(rules *admission.Rules) error {
	s.resolutions = map[Ref]Resolution{}

	// An invalid template would cause follow-on errors.
	if s.Failed() {
		return nil
	}

	for _, cluster := range s.Clusters {
		resolution, err := s.expand(cluster, rules)
		if err != nil {
			return err
		}

		resolution.EndpointFrom = s.inheritEndpoint(cluster)
		s.resolutions[RefTo(machineconfig.KindCluster, cluster)] = resolution
	}

	return nil
}

// expand generates the objects of a Cluster's topology, unless the input already has them, as a dump does.
func (s *Set) expand(cluster *clusterv1.Cluster, rules *admission.Rules) (Resolution, error) {
	controlPlane := cluster.Spec.ControlPlaneRef
	if !cluster.Spec.Topology.IsDefined() || s.Referenced(controlPlane.GroupKind(), cluster.Namespace, controlPlane.Name) != nil {
		return Resolution{}, nil
	}

	source := s.objects[RefTo(machineconfig.KindCluster, cluster)]
	key := cluster.GetClassKey()

	class := Find(s.ClusterClasses, key.Namespace, key.Name)
	if class == nil {
		s.warning(source, "spec.topology", "ClusterClass %s is not in the input, so the Cluster's machines are not checked: "+
			"add the class and its templates, in that namespace", key)

		return Resolution{Partial: true}, nil
	}

	result := topology.Expand(cluster, class, s.templatesIn(class.Namespace))

	for _, err := range result.Errors {
		s.problem(source, err.Field, "%s", err.ErrorBody())
	}

	for _, message := range result.Unchecked {
		s.warning(source, "spec.topology", "%s", message)
	}

	if result.Cluster == nil {
		return Resolution{Partial: len(result.Unchecked) > 0}, nil
	}

	// The topology stays as it was written, with the variables of runtime extensions.
	result.Cluster.Spec.Topology = cluster.Spec.Topology
	*cluster = *result.Cluster

	for _, item := range result.Objects {
		object := objectOf(item)
		object.Location = source.At("spec.topology")
		s.generated = append(s.generated, object)

		if err := s.add(object, rules); err != nil {
			return Resolution{}, fmt.Errorf("%s: %w", source.Ref, err)
		}

		s.markUsed(object)
	}

	return Resolution{Class: class, Partial: len(result.Unchecked) > 0}, nil
}

func (s *Set) templatesIn(namespace string) topology.Lookup {
	return func(ref clusterv1.ClusterClassTemplateReference) *unstructured.Unstructured {
		template := s.Referenced(ref.GroupVersionKind().GroupKind(), namespace, ref.Name)
		if template == nil {
			return nil
		}

		s.markUsed(template)

		// Patches select the version in which the class refers to the template.
		found := template.Unstructured()
		found.SetAPIVersion(ref.APIVersion)

		return found
	}
}

// inheritEndpoint copies the infrastructure cluster's endpoint to a Cluster without one. It returns the source, or nil.
func (s *Set) inheritEndpoint(cluster *clusterv1.Cluster) *Object {
	ref := cluster.Spec.InfrastructureRef

	source := s.Referenced(ref.GroupKind(), cluster.Namespace, ref.Name)
	if source == nil || cluster.Spec.ControlPlaneEndpoint.IsValid() {
		return nil
	}

	var endpoint clusterv1.APIEndpoint

	fields, _, err := unstructured.NestedMap(source.content, "spec", "controlPlaneEndpoint")
	if err != nil || runtime.DefaultUnstructuredConverter.FromUnstructured(fields, &endpoint) != nil || hasCiphertext(fields) {
		s.warning(source, "spec.controlPlaneEndpoint", "is not used: it needs a host in plain text and a numeric port")

		return nil
	}

	if !endpoint.IsValid() {
		return nil
	}

	cluster.Spec.ControlPlaneEndpoint = endpoint
	s.objects[source.Ref] = source

	s.markUsed(source)

	return source
}

func (s *Set) markUsed(object *Object) {
	s.Ignored = slices.DeleteFunc(s.Ignored, func(ignored *Object) bool { return ignored == object })
}
