// SPDX-License-Identifier: Apache-2.0

package topology

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/json"
	"k8s.io/apimachinery/pkg/util/validation"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/exp/topology/scope"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// SampleSuffix stands for the random part of a generated name.
const SampleSuffix = "xxxxx"

// nameWithSamples removes randomness from a class's naming templates, so that two sets of files yield the same names.
func nameWithSamples(class *clusterv1.ClusterClass) {
	replace := func(template *string, defaultInfix string) {
		*template = cmp.Or(*template, "{{ .cluster.name }}"+defaultInfix+"-{{ .random }}")
		*template = strings.ReplaceAll(*template, ".random", strconv.Quote(SampleSuffix))
	}

	replace(&class.Spec.Infrastructure.Naming.Template, "")
	replace(&class.Spec.ControlPlane.Naming.Template, "")

	for i := range class.Spec.Workers.MachineDeployments {
		replace(&class.Spec.Workers.MachineDeployments[i].Naming.Template, "-{{ .machineDeployment.topologyName }}")
	}

	for i := range class.Spec.Workers.MachinePools {
		replace(&class.Spec.Workers.MachinePools[i].Naming.Template, "-{{ .machinePool.topologyName }}")
	}
}

// naming collects the generated objects, with pairs of a random name and its replacement.
type naming struct {
	objects []client.Object
	pairs   []string
}

// rename records that the random suffix of an object's name is to be replaced with a digest of identity.
func (n *naming) rename(object client.Object, identity string) {
	name := object.GetName()
	digest := fmt.Sprintf("%x", sha256.Sum256([]byte(identity)))

	n.objects = append(n.objects, object)
	n.pairs = append(n.pairs, name, name[:len(name)-len(SampleSuffix)]+digest[:len(SampleSuffix)])
}

// add records a generated object, and renames it if Cluster API has truncated its name, which adds a random suffix.
func (n *naming) add(object client.Object, group string) {
	if len(object.GetName()) == validation.DNS1123LabelMaxLength {
		n.rename(object, group)
	} else {
		n.objects = append(n.objects, object)
	}
}

// addTemplates derives the templates' names from their specs, as Cluster API creates a new template for each new spec.
func (n *naming) addTemplates(group string, templates ...*unstructured.Unstructured) {
	// A patch can copy the random names into a spec.
	pairs := slices.Clone(n.pairs)
	for _, template := range templates {
		pairs = append(pairs, template.GetName(), "")
	}

	for _, template := range templates {
		n.rename(template, group+strings.NewReplacer(pairs...).Replace(fmt.Sprint(template.Object["spec"])))
	}
}

// withStableNames replaces the remaining random names wherever they occur.
func withStableNames(desired *scope.ClusterState) (Result, error) {
	n := &naming{}
	n.add(desired.InfrastructureCluster, "")
	n.add(desired.ControlPlane.Object, "")

	if template := desired.ControlPlane.InfrastructureMachineTemplate; template != nil {
		n.addTemplates("", template)
	}

	for _, group := range slices.Sorted(maps.Keys(desired.MachineDeployments)) {
		workers := desired.MachineDeployments[group]
		workers.Object.SetGroupVersionKind(clusterv1.GroupVersion.WithKind("MachineDeployment"))
		n.add(workers.Object, group)
		n.addTemplates(group, workers.BootstrapTemplate, workers.InfrastructureMachineTemplate)
	}

	for _, group := range slices.Sorted(maps.Keys(desired.MachinePools)) {
		pool := desired.MachinePools[group]
		pool.Object.SetGroupVersionKind(clusterv1.GroupVersion.WithKind("MachinePool"))
		n.add(pool.Object, group)
		n.rename(pool.BootstrapObject, group)
		n.rename(pool.InfrastructureMachinePoolObject, group)
	}

	// A Cluster in a file has no UID to refer to.
	for _, object := range n.objects {
		object.SetOwnerReferences(nil)
	}

	var result Result

	encoded, err := json.Marshal(map[string]any{"Cluster": desired.Cluster, "Objects": n.objects})
	if err == nil {
		err = json.Unmarshal([]byte(strings.NewReplacer(n.pairs...).Replace(string(encoded))), &result)
	}

	return result, err
}
