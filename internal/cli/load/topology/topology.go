// SPDX-License-Identifier: Apache-2.0

package topology

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/go-logr/logr"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/validation/field"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/controllers/clustercache"
	"sigs.k8s.io/cluster-api/core/webhooks/admission"
	runtimeclient "sigs.k8s.io/cluster-api/exp/runtime/client"
	"sigs.k8s.io/cluster-api/exp/topology/desiredstate"
	"sigs.k8s.io/cluster-api/exp/topology/scope"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
)

// Lookup returns a copy of a template of the ClusterClass, or nil if the input lacks it.
type Lookup func(clusterv1.ClusterClassTemplateReference) *unstructured.Unstructured

// Result is what Cluster API makes of a Cluster.
type Result struct {
	// Cluster has the references and labels that Cluster API adds. It is nil if nothing was generated.
	Cluster *clusterv1.Cluster

	// Objects are the infrastructure cluster, the control plane, the workers and their templates.
	Objects []*unstructured.Unstructured

	// Unchecked describes each part that the input does not determine.
	Unchecked []string

	// Errors are why Cluster API would reject the Cluster, or fail to reconcile it.
	Errors field.ErrorList
}

// expansion works on copies of a Cluster and its class.
type expansion struct {
	cluster *clusterv1.Cluster
	class   *clusterv1.ClusterClass
	lookup  Lookup

	unchecked []string

	// lacksIchorTemplate is set if one of Ichor's templates is missing.
	lacksIchorTemplate bool
}

// Expand resolves a Cluster's topology with the variables and inline patches of its class, if that class uses Ichor.
func Expand(cluster *clusterv1.Cluster, class *clusterv1.ClusterClass, lookup Lookup) Result {
	usesIchor := slices.ContainsFunc(configTemplates(class), func(ref clusterv1.ClusterClassTemplateReference) bool { return isIchorAPI(ref.APIVersion) })
	if !usesIchor {
		return Result{}
	}

	ctx := logr.NewContext(context.Background(), logr.Discard())
	e := &expansion{cluster: cluster.DeepCopy(), class: class.DeepCopy(), lookup: lookup}

	e.dropExternalPatches()
	e.noteDeferredUpgrades()
	nameWithSamples(e.class)

	if errs := e.admit(ctx); len(errs) > 0 {
		return Result{Errors: errs}
	}

	blueprint := e.blueprint()
	if e.lacksIchorTemplate {
		return Result{Unchecked: e.unchecked}
	}

	result, err := e.generate(ctx, blueprint)
	if err != nil {
		// A patch may rely on a default that another provider's CRD or webhook sets.
		e.note("the patches of other providers' templates are not checked, because they do not apply to the input: %v", err)
		e.dropForeignPatches()

		result, err = e.generate(ctx, blueprint)
	}

	if err != nil {
		return Result{Errors: field.ErrorList{field.Invalid(field.NewPath("spec", "topology", "classRef"), class.Name, err.Error())}}
	}

	result.Unchecked = e.unchecked

	return result
}

// VersionOf returns the version of a Cluster's topology, with the "v" that Cluster API adds.
func VersionOf(cluster *clusterv1.Cluster) string {
	return "v" + strings.TrimPrefix(cluster.Spec.Topology.Version, "v")
}

// Uses reports whether a class refers to one of Ichor's templates.
func Uses(class *clusterv1.ClusterClass, kind, namespace, name string) bool {
	return class.Namespace == namespace && slices.ContainsFunc(configTemplates(class), func(ref clusterv1.ClusterClassTemplateReference) bool {
		return isIchorAPI(ref.APIVersion) && ref.Kind == kind && ref.Name == name
	})
}

func configTemplates(class *clusterv1.ClusterClass) []clusterv1.ClusterClassTemplateReference {
	refs := []clusterv1.ClusterClassTemplateReference{class.Spec.ControlPlane.TemplateRef}

	for _, workers := range class.Spec.Workers.MachineDeployments {
		refs = append(refs, workers.Bootstrap.TemplateRef)
	}

	for _, workers := range class.Spec.Workers.MachinePools {
		refs = append(refs, workers.Bootstrap.TemplateRef)
	}

	return refs
}

func isIchorAPI(apiVersion string) bool {
	return apiVersion == bootstrapv1.GroupVersion.String() || apiVersion == controlplanev1.GroupVersion.String()
}

func (e *expansion) note(format string, args ...any) {
	e.unchecked = append(e.unchecked, fmt.Sprintf(format, args...))
}

func (e *expansion) noteDeferredUpgrades() {
	for _, workers := range e.cluster.Spec.Topology.Workers.MachineDeployments {
		for _, key := range []string{clusterv1.ClusterTopologyDeferUpgradeAnnotation, clusterv1.ClusterTopologyHoldUpgradeSequenceAnnotation} {
			if _, held := workers.Metadata.Annotations[key]; held {
				e.note("%s has the annotation %s: the version that workers run in the meantime is not checked", workers.Name, key)
			}
		}
	}
}

// dropExternalPatches removes the class's runtime extension patches, and the variables that only they can define.
func (e *expansion) dropExternalPatches() {
	var inline []clusterv1.ClusterClassPatch

	for _, patch := range e.class.Spec.Patches {
		if patch.External == nil {
			inline = append(inline, patch)

			continue
		}

		e.note("patch %q of ClusterClass %s calls a runtime extension, so its changes are not checked", patch.Name, e.class.Name)

		if patch.External.DiscoverVariablesExtension != "" {
			e.dropExternalVariables()
		}
	}

	e.class.Spec.Patches = inline
}

func (e *expansion) dropExternalVariables() {
	keepInline := func(variables *[]clusterv1.ClusterVariable) {
		*variables = slices.DeleteFunc(*variables, func(variable clusterv1.ClusterVariable) bool {
			return !slices.ContainsFunc(e.class.Spec.Variables, func(defined clusterv1.ClusterClassVariable) bool { return defined.Name == variable.Name })
		})
	}

	topology := &e.cluster.Spec.Topology
	keepInline(&topology.Variables)
	keepInline(&topology.ControlPlane.Variables.Overrides)

	for i := range topology.Workers.MachineDeployments {
		keepInline(&topology.Workers.MachineDeployments[i].Variables.Overrides)
	}

	for i := range topology.Workers.MachinePools {
		keepInline(&topology.Workers.MachinePools[i].Variables.Overrides)
	}
}

func (e *expansion) dropForeignPatches() {
	var kept []clusterv1.ClusterClassPatch

	for _, patch := range e.class.Spec.Patches {
		patch.Definitions = slices.DeleteFunc(patch.Definitions, func(each clusterv1.PatchDefinition) bool { return !isIchorAPI(each.Selector.APIVersion) })
		if len(patch.Definitions) > 0 {
			kept = append(kept, patch)
		}
	}

	e.class.Spec.Patches = kept
}

// admit defaults and validates the Cluster as its webhook does, after filling in the class status that this reads.
func (e *expansion) admit(ctx context.Context) field.ErrorList {
	e.class.Status.Variables = nil

	for _, variable := range e.class.Spec.Variables {
		definition := clusterv1.ClusterClassStatusVariableDefinition{From: clusterv1.VariableDefinitionFromInline, Required: variable.Required, Schema: variable.Schema}
		e.class.Status.Variables = append(e.class.Status.Variables,
			clusterv1.ClusterClassStatusVariable{Name: variable.Name, Definitions: []clusterv1.ClusterClassStatusVariableDefinition{definition}})
	}

	e.cluster.Spec.Topology.Version = VersionOf(e.cluster)
	errs := (&admission.Cluster{}).DefaultAndValidateVariables(ctx, e.cluster, nil, e.class)

	return append(errs, admission.ValidateClusterForClusterClass(e.cluster, e.class)...)
}

func (e *expansion) generate(ctx context.Context, blueprint *scope.ClusterBlueprint) (Result, error) {
	// For a cluster that does not exist yet, the generator calls neither the workload cluster nor a lifecycle hook.
	noWorkload := struct{ clustercache.ClusterCache }{}
	noExtensions := struct{ runtimeclient.Client }{}
	crds := contractReader{version: blueprint.ControlPlane.Template.GroupVersionKind().Version}

	generator, err := desiredstate.NewGenerator(crds, noWorkload, noExtensions, nil, nil)
	if err != nil {
		return Result{}, err
	}

	current := scope.New(e.cluster)
	current.Blueprint = blueprint
	current.Current.ControlPlane = &scope.ControlPlaneState{}

	desired, err := generator.Generate(ctx, current)
	if err != nil {
		return Result{}, err
	}

	return withStableNames(desired)
}

// contractReader serves the generator's only request, which is for the contract label of the control plane's CRD.
type contractReader struct {
	client.Client

	version string
}

func (c contractReader) Get(_ context.Context, key client.ObjectKey, into client.Object, _ ...client.GetOption) error {
	if _, isMetadata := into.(*metav1.PartialObjectMetadata); !isMetadata {
		return fmt.Errorf("%s cannot be read without a management cluster", key)
	}

	into.SetLabels(map[string]string{clusterv1.GroupVersion.String(): c.version})

	return nil
}
