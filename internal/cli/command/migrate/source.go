// SPDX-License-Identifier: Apache-2.0

package migrate

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/siderolabs/gen/xslices"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/utils/ptr"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/controllers/external"
	"sigs.k8s.io/cluster-api/util"
	"sigs.k8s.io/cluster-api/util/conditions"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/maesh-dev/ichor/internal/cli/generate/sidero"
	"github.com/maesh-dev/ichor/internal/core/secrets"
)

// onDelete is the rollout strategy with which outdated Machines stay.
const onDelete = "OnDelete"

// source is a Cluster of the old providers.
type source struct {
	cluster      *clusterv1.Cluster
	controlPlane *unstructured.Unstructured

	// machines, sets and deployments are those that use the old bootstrap provider.
	machines    []clusterv1.Machine
	sets        []clusterv1.MachineSet
	deployments []clusterv1.MachineDeployment

	// configs holds the TalosConfigs by the name of their Machine, and templates the TalosConfigTemplates by their own.
	configs, templates map[string]*unstructured.Unstructured

	// secrets holds those of the Cluster by name.
	secrets map[string]*corev1.Secret
}

func isSideroConfigRef(ref clusterv1.ContractVersionedObjectReference) bool {
	return ref.APIGroup == sidero.BootstrapGroup && strings.HasPrefix(ref.Kind, "TalosConfig")
}

func readSource(ctx context.Context, c client.Client, cluster *clusterv1.Cluster) (*source, error) {
	if err := checkCluster(cluster); err != nil {
		return nil, err
	}

	var (
		machines       clusterv1.MachineList
		sets           clusterv1.MachineSetList
		deployments    clusterv1.MachineDeploymentList
		pools          clusterv1.MachinePoolList
		clusterSecrets corev1.SecretList
	)

	for _, list := range []client.ObjectList{&machines, &sets, &deployments, &pools, &clusterSecrets} {
		if err := c.List(ctx, list, client.InNamespace(cluster.Namespace), client.MatchingLabels{clusterv1.ClusterNameLabel: cluster.Name}); err != nil {
			return nil, fmt.Errorf("list the objects of Cluster %s: %w", cluster.Name, err)
		}
	}

	if len(pools.Items) > 0 {
		return nil, unfit("Cluster %s has MachinePool %s, whose instances a new config would replace: move its workers to a MachineDeployment first",
			cluster.Name, pools.Items[0].Name)
	}

	s := &source{
		cluster:  cluster,
		machines: slices.DeleteFunc(machines.Items, func(m clusterv1.Machine) bool { return !isSideroConfigRef(m.Spec.Bootstrap.ConfigRef) }),
		sets:     slices.DeleteFunc(sets.Items, func(m clusterv1.MachineSet) bool { return !isSideroConfigRef(m.Spec.Template.Spec.Bootstrap.ConfigRef) }),
		deployments: slices.DeleteFunc(deployments.Items, func(m clusterv1.MachineDeployment) bool {
			return !isSideroConfigRef(m.Spec.Template.Spec.Bootstrap.ConfigRef)
		}),
		secrets:   xslices.ToMap(clusterSecrets.Items, func(s corev1.Secret) (string, *corev1.Secret) { return s.Name, &s }),
		configs:   map[string]*unstructured.Unstructured{},
		templates: map[string]*unstructured.Unstructured{},
	}

	if err := s.readOldObjects(ctx, c); err != nil {
		return nil, err
	}

	return s, s.check()
}

func (s *source) readOldObjects(ctx context.Context, c client.Client) error {
	var errs []error

	get := func(ref clusterv1.ContractVersionedObjectReference) *unstructured.Unstructured {
		object, err := external.GetObjectFromContractVersionedRef(ctx, c, ref, s.cluster.Namespace)
		errs = append(errs, err)

		return object
	}

	s.controlPlane = get(s.cluster.Spec.ControlPlaneRef)

	for i := range s.machines {
		s.configs[s.machines[i].Name] = get(s.machines[i].Spec.Bootstrap.ConfigRef)
	}

	for i := range s.deployments {
		ref := s.deployments[i].Spec.Template.Spec.Bootstrap.ConfigRef
		s.templates[ref.Name] = get(ref)
	}

	return errors.Join(errs...)
}

// UnfitError means that a Cluster cannot be migrated as it is.
type UnfitError struct{ error }

func unfit(format string, args ...any) error { return &UnfitError{fmt.Errorf(format, args...)} }

func checkCluster(cluster *clusterv1.Cluster) error {
	switch ref := cluster.Spec.ControlPlaneRef; {
	case cluster.Spec.Topology.IsDefined():
		return unfit("Cluster %s uses a ClusterClass, and Cluster API lets it neither change its control-plane provider nor leave the class: "+
			"create a new cluster", cluster.Name)
	case ref.APIGroup != sidero.ControlPlaneGroup || ref.Kind != "TalosControlPlane":
		return unfit("the control plane of Cluster %s is not a TalosControlPlane of %s, so there is nothing to migrate", cluster.Name, sidero.ControlPlaneGroup)
	case cluster.Spec.InfrastructureRef.Kind == sidero.MetalCluster:
		return unfit("Cluster %s has a %s of Sidero Metal, which adds SideroLink documents to each config and needs them, but Ichor does not keep them: "+
			"leave the Cluster with the old providers, and do not remove those documents", cluster.Name, sidero.MetalCluster)
	case ptr.Deref(cluster.Spec.Paused, false) || !cluster.DeletionTimestamp.IsZero():
		return unfit("Cluster %s is paused or being deleted: migrate it while it runs", cluster.Name)
	default:
		return nil
	}
}

// check fails unless every rollout has finished and every Machine can be migrated.
func (s *source) check() error {
	errs := []error{s.checkControlPlane()}

	for i := range s.machines {
		errs = append(errs, s.checkMachine(&s.machines[i]))
	}

	for i := range s.deployments {
		deployment := &s.deployments[i]

		switch problem := deploymentProblem(deployment, s.machines); {
		case ptr.Deref(deployment.Spec.Replicas, 1) == 0:
			errs = append(errs, unfit("MachineDeployment %s has no node to read its config from: scale it to 1, or delete it", deployment.Name))
		case problem != "" && deployment.Spec.Rollout.Strategy.Type == onDelete:
			errs = append(errs, unfit("%s, and its strategy %s starts no rollout: restore the spec.template that its Machines were created from, "+
				"which replaces none, even if their nodes run a newer Kubernetes", problem, onDelete))
		case problem != "":
			errs = append(errs, unfit("%s: wait for its rollout", problem))
		}
	}

	for i := range s.sets {
		if metav1.GetControllerOf(&s.sets[i]) == nil {
			errs = append(errs, unfit("MachineSet %s belongs to no MachineDeployment: move its workers to one first", s.sets[i].Name))
		}
	}

	return errors.Join(errs...)
}

func (s *source) checkControlPlane() error {
	replicas, _, _ := unstructured.NestedInt64(s.controlPlane.Object, "spec", "replicas")
	version, _, _ := unstructured.NestedString(s.controlPlane.Object, "spec", "version")
	strategy, _, _ := unstructured.NestedString(s.controlPlane.Object, "spec", "rolloutStrategy", "type")

	all := s.controlPlaneMachines()
	outdated := slices.ContainsFunc(all, func(m clusterv1.Machine) bool { return m.Spec.Version != version })

	switch {
	case len(all) != int(max(replicas, 1)):
		return unfit("TalosControlPlane %s has %d Machines, and wants %d: wait for its rollout", s.controlPlane.GetName(), len(all), replicas)
	case outdated && strategy != onDelete:
		return unfit("TalosControlPlane %s is replacing Machines for version %s: wait for its rollout", s.controlPlane.GetName(), version)
	case s.infrastructureTemplate().Name == "":
		return unfit("TalosControlPlane %s names no infrastructure template", s.controlPlane.GetName())
	default:
		return nil
	}
}

func (s *source) checkMachine(machine *clusterv1.Machine) error {
	switch {
	case !machine.DeletionTimestamp.IsZero() || !machine.Status.NodeRef.IsDefined():
		return unfit("Machine %s is being deleted or has no Node: wait for it", machine.Name)
	case restrictsJoin(s.configs[machine.Name].Object["spec"]):
		return unfit("the TalosConfig of Machine %s sets restrictJoin, whose tokens only the old provider maintains: turn it off, and wait for the rollout",
			machine.Name)
	default:
		return nil
	}
}

// restrictsJoin reports whether an unstructured value has, at any depth, a field restrictJoin that is not false.
func restrictsJoin(value any) bool {
	fields, _ := value.(map[string]any)

	for key, inner := range fields {
		if (key == "restrictJoin" && inner != false) || restrictsJoin(inner) {
			return true
		}
	}

	return false
}

// deploymentProblem returns why unpausing a MachineDeployment could replace Machines, or "".
func deploymentProblem(deployment *clusterv1.MachineDeployment, machines []clusterv1.Machine) string {
	status := &deployment.Status
	want := ptr.Deref(deployment.Spec.Replicas, 1)

	current := xslices.Filter(machines, func(m clusterv1.Machine) bool {
		return m.Labels[clusterv1.MachineDeploymentNameLabel] == deployment.Name && matchesTemplate(&m)
	})

	if status.ObservedGeneration < deployment.Generation || len(current) != int(want) || ptr.Deref(status.Replicas, 0) != want {
		return fmt.Sprintf("MachineDeployment %s does not have exactly %d Machines that are up to date", deployment.Name, want)
	}

	return ""
}

// matchesTemplate reports whether a Machine is up to date. That includes a worker whose kubelet talosctl has upgraded:
// Cluster API gives it the reason Updating forever, although no update runs, and does not replace it.
func matchesTemplate(machine *clusterv1.Machine) bool {
	if conditions.GetReason(machine, clusterv1.MachineUpToDateCondition) == clusterv1.MachineUpToDateUpdatingReason {
		return !conditions.IsTrue(machine, clusterv1.MachineUpdatingCondition)
	}

	return conditions.IsTrue(machine, clusterv1.MachineUpToDateCondition)
}

func (s *source) controlPlaneMachines() []clusterv1.Machine {
	return xslices.Filter(s.machines, func(m clusterv1.Machine) bool { return util.IsControlPlaneMachine(&m) })
}

func (s *source) infrastructureTemplate() clusterv1.ContractVersionedObjectReference {
	spec, _ := s.controlPlane.Object["spec"].(map[string]any)

	return sidero.InfrastructureTemplate(spec)
}

// bundleSecret returns the Secret of the secrets bundle, or nil: the old provider creates none for generateType none.
func (s *source) bundleSecret() *corev1.Secret { return s.secrets[secrets.BundleName(s.cluster.Name)] }
