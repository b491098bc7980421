// SPDX-License-Identifier: Apache-2.0

package oldproviders

import (
	"context"
	"errors"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/rand"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/controllers/external"
	"sigs.k8s.io/cluster-api/util"
	"sigs.k8s.io/cluster-api/util/kubeconfig"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"
)

const finalizer = "talos.controlplane.cluster.x-k8s.io"

type controlPlaneSpec struct {
	Replicas               int                    `json:"replicas"`
	Version                string                 `json:"version"`
	InfrastructureTemplate corev1.ObjectReference `json:"infrastructureTemplate"`
	RolloutStrategy        struct{ Type string }  `json:"rolloutStrategy"`
	ControlPlaneConfig     struct {
		ControlPlane map[string]any `json:"controlplane"`
	} `json:"controlPlaneConfig"`
}

func machineLabels(cluster *clusterv1.Cluster) map[string]string {
	return map[string]string{clusterv1.ClusterNameLabel: cluster.Name, clusterv1.MachineControlPlaneLabel: ""}
}

func (p *Providers) reconcileControlPlane(ctx context.Context, cluster *clusterv1.Cluster, controlPlane *unstructured.Unstructured) error {
	if controlPlane.GetDeletionTimestamp() == nil && controllerutil.AddFinalizer(controlPlane, finalizer) {
		return p.Client.Update(ctx, controlPlane)
	}

	var (
		machines clusterv1.MachineList
		spec     controlPlaneSpec
	)

	err := errors.Join(util.UnstructuredUnmarshalField(controlPlane, &spec, "spec"),
		p.Client.List(ctx, &machines, client.InNamespace(cluster.Namespace), client.MatchingLabels(machineLabels(cluster))))

	outdated := slices.IndexFunc(machines.Items, func(m clusterv1.Machine) bool { return m.DeletionTimestamp.IsZero() && m.Spec.Version != spec.Version })
	rollsOut := outdated >= 0 && spec.RolloutStrategy.Type != "OnDelete"

	switch {
	case err != nil:
		return err
	case controlPlane.GetDeletionTimestamp() != nil:
		return p.deleteMachines(ctx, controlPlane, machines.Items)
	case len(machines.Items) < spec.Replicas, rollsOut && len(machines.Items) == spec.Replicas:
		return p.createMachine(ctx, cluster, controlPlane, &spec)
	case rollsOut:
		return p.Client.Delete(ctx, &machines.Items[outdated])
	default:
		return p.initialize(ctx, cluster, controlPlane, machines.Items)
	}
}

func (p *Providers) deleteMachines(ctx context.Context, controlPlane *unstructured.Unstructured, machines []clusterv1.Machine) error {
	if len(machines) == 0 && controllerutil.RemoveFinalizer(controlPlane, finalizer) {
		return p.Client.Update(ctx, controlPlane)
	}

	var errs []error

	for i := range machines {
		errs = append(errs, p.Client.Delete(ctx, &machines[i]))
	}

	return errors.Join(errs...)
}

func (p *Providers) createMachine(ctx context.Context, cluster *clusterv1.Cluster, controlPlane *unstructured.Unstructured, spec *controlPlaneSpec) error {
	owner := metav1.OwnerReference{APIVersion: controlPlane.GetAPIVersion(), Kind: controlPlane.GetKind(), Name: controlPlane.GetName(), UID: controlPlane.GetUID()}
	spec.InfrastructureTemplate.Namespace = cluster.Namespace

	// The infrastructure machine is named after its template, not after the Machine.
	_, infrastructure, err := external.CreateFromTemplate(ctx, &external.CreateFromTemplateInput{
		Client: p.Client, TemplateRef: &spec.InfrastructureTemplate, Namespace: cluster.Namespace, ClusterName: cluster.Name, OwnerRef: &owner,
		Labels: machineLabels(cluster),
	})
	if err != nil {
		return err
	}

	config := Object(Config, controlPlane.GetName()+"-"+rand.String(5), spec.ControlPlaneConfig.ControlPlane)
	config.SetNamespace(cluster.Namespace)

	owner.BlockOwnerDeletion = new(true)
	config.SetOwnerReferences([]metav1.OwnerReference{owner})

	if err := p.Client.Create(ctx, config); err != nil {
		return err
	}

	return p.Client.Create(ctx, &clusterv1.Machine{
		ObjectMeta: metav1.ObjectMeta{
			Namespace: cluster.Namespace, Name: controlPlane.GetName() + "-" + rand.String(5), Labels: machineLabels(cluster),
			OwnerReferences: []metav1.OwnerReference{*metav1.NewControllerRef(controlPlane, ControlPlane)},
		},
		Spec: clusterv1.MachineSpec{
			ClusterName: cluster.Name, Version: spec.Version, InfrastructureRef: infrastructure,
			Bootstrap: clusterv1.Bootstrap{ConfigRef: clusterv1.ContractVersionedObjectReference{APIGroup: Config.Group, Kind: Config.Kind, Name: config.GetName()}},
		},
	})
}

// initialize bootstraps etcd once every Machine has an address, and writes the kubeconfig.
func (p *Providers) initialize(ctx context.Context, cluster *clusterv1.Cluster, controlPlane *unstructured.Unstructured, machines []clusterv1.Machine) error {
	bootstrapped, _, _ := unstructured.NestedBool(controlPlane.Object, "status", "bootstrapped")
	if bootstrapped || slices.ContainsFunc(machines, func(m clusterv1.Machine) bool { return len(m.Status.Addresses) == 0 }) {
		return nil
	}

	owner := metav1.NewControllerRef(controlPlane, ControlPlane)

	err := kubeconfig.CreateSecretWithOwner(ctx, p.Client, p.Cluster, cluster.Spec.ControlPlaneEndpoint.String(), *owner)
	if client.IgnoreAlreadyExists(err) != nil {
		return err
	}

	// The provider has no other credentials for the nodes.
	if err := p.Client.Get(ctx, client.ObjectKey{Namespace: cluster.Namespace, Name: cluster.Name + "-talosconfig"}, &corev1.Secret{}); err != nil {
		return client.IgnoreNotFound(err)
	}

	internal := slices.DeleteFunc(machines[0].Status.Addresses, func(a clusterv1.MachineAddress) bool { return a.Type != clusterv1.MachineInternalIP })
	if err := p.Generator.Bootstrap(ctx, internal[len(internal)-1].Address); err != nil {
		return err
	}

	return p.setStatus(ctx, controlPlane, map[string]any{
		"bootstrapped": true, "initialized": true, "ready": true, "version": machines[0].Spec.Version,
		"replicas": len(machines), "readyReplicas": len(machines), "updatedReplicas": len(machines),
	})
}
