// SPDX-License-Identifier: Apache-2.0

package taloscontrolplane

import (
	"slices"

	"github.com/siderolabs/gen/xslices"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util/labels/format"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/controlplane"
)

const (
	talosConfigKind       = "TalosConfig"
	talosControlPlaneKind = "TalosControlPlane"
	machineKind           = "Machine"
	clusterKind           = clusterv1.ClusterKind
)

// preservedAnnotations are Ichor's Machine annotations that an apply must preserve.
var preservedAnnotations = []string{
	controlplanev1.PreTerminateHookAnnotation, controlplanev1.RemediationForAnnotation, controlplanev1.InfrastructureTemplateAnnotation,
}

// labelsFor are the labels of a control plane's Machines, TalosConfigs and infrastructure machines.
func labelsFor(tcp *controlplanev1.TalosControlPlane, cluster string) map[string]string {
	return labels.Merge(tcp.Spec.MachineTemplate.ObjectMeta.Labels, labels.Set{
		clusterv1.ClusterNameLabel:         cluster,
		clusterv1.MachineControlPlaneLabel: "",
		// A name longer than 63 characters is hashed to fit a label value.
		clusterv1.MachineControlPlaneNameLabel: format.MustFormatValue(tcp.Name),
	})
}

// annotationsFor returns a copy of the template's annotations that is never nil.
func annotationsFor(tcp *controlplanev1.TalosControlPlane) map[string]string {
	return labels.Merge(tcp.Spec.MachineTemplate.ObjectMeta.Annotations, nil)
}

// newMachine builds a Machine without its references.
func newMachine(tcp *controlplanev1.TalosControlPlane, cluster, name string, action controlplane.CreateMachine) *clusterv1.Machine {
	machine := machineFor(tcp, cluster, &clusterv1.Machine{ObjectMeta: metav1.ObjectMeta{Name: name, Namespace: tcp.Namespace}})
	machine.Spec.Version = tcp.Spec.Version
	machine.Spec.FailureDomain = action.FailureDomain
	machine.Annotations[controlplanev1.PreTerminateHookAnnotation] = ""

	if action.Remediation != nil {
		machine.Annotations[controlplanev1.RemediationForAnnotation] = action.Remediation.Marshal()
	}

	return machine
}

// machineFor returns the desired state of an existing Machine, changing only the fields that propagate without a rollout.
func machineFor(tcp *controlplanev1.TalosControlPlane, cluster string, existing *clusterv1.Machine) *clusterv1.Machine {
	template := &tcp.Spec.MachineTemplate.Spec

	out := &clusterv1.Machine{
		TypeMeta: metav1.TypeMeta{APIVersion: clusterv1.GroupVersion.String(), Kind: machineKind},
		ObjectMeta: metav1.ObjectMeta{
			Name: existing.Name, Namespace: existing.Namespace, UID: existing.UID,
			Labels: labelsFor(tcp, cluster), Annotations: annotationsFor(tcp),
			// Set at creation, so that Cluster API never treats the Machine as standalone.
			OwnerReferences: []metav1.OwnerReference{*metav1.NewControllerRef(tcp, controlplanev1.GroupVersion.WithKind(talosControlPlaneKind))},
		},
		Spec: clusterv1.MachineSpec{
			ClusterName: cluster, Version: existing.Spec.Version, FailureDomain: existing.Spec.FailureDomain,
			Bootstrap:         clusterv1.Bootstrap{ConfigRef: existing.Spec.Bootstrap.ConfigRef},
			InfrastructureRef: existing.Spec.InfrastructureRef,
			Deletion:          deletionFor(template.Deletion),
			Taints:            template.Taints,
			ReadinessGates:    gatesFor(template.ReadinessGates),
		},
	}

	for _, name := range preservedAnnotations {
		if value, ok := existing.Annotations[name]; ok {
			out.Annotations[name] = value
		}
	}

	return out
}

func deletionFor(timeouts controlplanev1.MachineDeletionTimeouts) clusterv1.MachineDeletionSpec {
	return clusterv1.MachineDeletionSpec{
		NodeDrainTimeoutSeconds:        timeouts.NodeDrainTimeoutSeconds,
		NodeVolumeDetachTimeoutSeconds: timeouts.NodeVolumeDetachTimeoutSeconds,
		NodeDeletionTimeoutSeconds:     timeouts.NodeDeletionTimeoutSeconds,
	}
}

func gatesFor(extra []clusterv1.MachineReadinessGate) []clusterv1.MachineReadinessGate {
	return xslices.Deduplicate(slices.Concat(readinessGates, extra), func(gate clusterv1.MachineReadinessGate) string { return gate.ConditionType })
}

// newConfig builds a Machine's TalosConfig. Cluster API later makes the Machine its owner instead of the control plane.
func newConfig(tcp *controlplanev1.TalosControlPlane, cluster, name string) *bootstrapv1.TalosConfig {
	return &bootstrapv1.TalosConfig{
		TypeMeta: metav1.TypeMeta{APIVersion: bootstrapv1.GroupVersion.String(), Kind: talosConfigKind},
		ObjectMeta: metav1.ObjectMeta{
			Name: name, Namespace: tcp.Namespace, Labels: labelsFor(tcp, cluster), Annotations: annotationsFor(tcp),
			OwnerReferences: []metav1.OwnerReference{referenceTo(tcp)},
		},
		Spec: *tcp.Spec.TalosConfigSpec.DeepCopy(),
	}
}

func referenceTo(tcp *controlplanev1.TalosControlPlane) metav1.OwnerReference {
	return metav1.OwnerReference{
		APIVersion: controlplanev1.GroupVersion.String(), Kind: talosControlPlaneKind, Name: tcp.Name, UID: tcp.UID,
	}
}
