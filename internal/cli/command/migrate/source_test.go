// SPDX-License-Identifier: Apache-2.0

package migrate

import (
	"testing"

	. "github.com/onsi/gomega"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	"github.com/maesh-dev/ichor/internal/cli/generate/sidero"
)

// migrate does not support Sidero Metal, whose infrastructure kind is MetalCluster, and must name it in the error. The
// similarly named Metal3Cluster is supported.
func TestSideroMetalClustersAreRejectedByName(t *testing.T) {
	t.Parallel()

	g := NewWithT(t)
	cluster := &clusterv1.Cluster{}
	cluster.Spec.ControlPlaneRef = clusterv1.ContractVersionedObjectReference{APIGroup: sidero.ControlPlaneGroup, Kind: "TalosControlPlane"}

	cluster.Spec.InfrastructureRef.Kind = "Metal3Cluster"
	g.Expect(checkCluster(cluster)).To(Succeed())

	// Without a client, the rejection must come before any request.
	cluster.Spec.InfrastructureRef.Kind = "MetalCluster"
	g.Expect(Prepare(t.Context(), nil, cluster, Options{})).Error().To(And(BeAssignableToTypeOf(&UnfitError{}), MatchError(ContainSubstring("Sidero Metal"))))
}

// Both the control plane and a MachineDeployment have outdated Machines. With RollingUpdate, migrate tells the user to
// wait for both rollouts. With OnDelete no rollout will come, so it accepts the control plane and asks the user to
// restore the MachineDeployment's template.
func TestMigrationDoesNotWaitForARolloutWithStrategyOnDelete(t *testing.T) {
	t.Parallel()

	machine := clusterv1.Machine{ObjectMeta: metav1.ObjectMeta{Labels: map[string]string{clusterv1.MachineControlPlaneLabel: ""}}}
	machine.Spec.Version = "v1.34.3"
	machine.Status.NodeRef.Name = "cp"

	outdated := func(strategy string) *source {
		workers := clusterv1.MachineDeployment{}
		workers.Spec.Rollout.Strategy.Type = clusterv1.MachineDeploymentRolloutStrategyType(strategy)

		return &source{
			machines: []clusterv1.Machine{machine}, deployments: []clusterv1.MachineDeployment{workers},
			configs: map[string]*unstructured.Unstructured{"": {}},
			controlPlane: &unstructured.Unstructured{Object: map[string]any{"spec": map[string]any{
				"version": "v1.35.2", "rolloutStrategy": map[string]any{"type": strategy}, "infrastructureTemplate": map[string]any{"name": "cp"},
			}}},
		}
	}

	g := NewWithT(t)
	g.Expect(outdated("RollingUpdate").check()).To(MatchError(MatchRegexp("TalosControlPlane.*wait for its rollout\nMachineDeployment.*wait for its rollout")))
	g.Expect(outdated("OnDelete").check()).To(MatchError(MatchRegexp("^MachineDeployment.*restore the spec.template[^\n]*$")))
}

// If a kubelet was upgraded with talosctl, Cluster API reports its Machine as not up to date with the reason Updating,
// although no update runs. That must not block a migration. A real in-place update or an outdated spec must.
func TestKubeletUpgradedWithTalosctlDoesNotBlockMigration(t *testing.T) {
	t.Parallel()

	workers := &clusterv1.MachineDeployment{ObjectMeta: metav1.ObjectMeta{Name: "workers"}}
	workers.Status.Replicas = new(int32(1))

	problem := func(reason string, inPlaceUpdate metav1.ConditionStatus) string {
		machine := clusterv1.Machine{ObjectMeta: metav1.ObjectMeta{Labels: map[string]string{clusterv1.MachineDeploymentNameLabel: workers.Name}}}
		machine.Status.Conditions = []metav1.Condition{
			{Type: clusterv1.MachineUpToDateCondition, Status: metav1.ConditionFalse, Reason: reason},
			{Type: clusterv1.MachineUpdatingCondition, Status: inPlaceUpdate},
		}

		return deploymentProblem(workers, []clusterv1.Machine{machine})
	}

	g := NewWithT(t)
	g.Expect(problem(clusterv1.MachineUpToDateUpdatingReason, metav1.ConditionFalse)).To(BeEmpty())
	g.Expect(problem(clusterv1.MachineUpToDateUpdatingReason, metav1.ConditionTrue)).NotTo(BeEmpty())
	g.Expect(problem(clusterv1.MachineNotUpToDateReason, metav1.ConditionFalse)).NotTo(BeEmpty())
}
