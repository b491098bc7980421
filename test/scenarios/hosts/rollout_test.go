// SPDX-License-Identifier: Apache-2.0

package hosts_test

import (
	"testing"

	. "github.com/onsi/gomega"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/test/framework/scenario"
	infrav1 "github.com/maesh-dev/ichor/test/sim/infrastructure/api/v1alpha1"
)

// The management cluster has no runtime extension, so Cluster API wants to replace the worker for its new version.
func TestRolloutThatCouldRunInPlaceErasesNoHostAndCanBeReverted(t *testing.T) {
	t.Parallel()

	l := newLab(t, infrav1.FidelityInMemory)
	l.create(1, 1, "--kubernetes-version", "v1.36.1")
	worker := l.MachineOn(firstWorker)

	setVersion := func(version string) {
		deployment := &clusterv1.MachineDeployment{}
		l.Patch(deployment, "c-workers", func() { deployment.Spec.Template.Spec.Version = version })
	}

	setVersion("v1.36.1")
	l.AwaitCondition(&clusterv1.Machine{}, worker, controlplanev1.MachineDeletionAllowedCondition, metav1.ConditionFalse, "needs no reset of the host")
	l.Plans(controlplanev1.PlanInPlaceImpossibleReason, "Waiting to delete Machine "+worker, "runtime extension")

	setVersion("")
	l.UpToDate(2)
	l.Eventually(func() []clusterv1.MachineSet { return scenario.List(l, &clusterv1.MachineSetList{}).Items }).
		Should(ConsistOf(HaveField("Spec.Replicas", HaveValue(BeEquivalentTo(1)))))

	l.Expect(l.MachineOn(firstWorker)).To(Equal(worker))
	l.Expect(l.nodes[firstWorker].CallCount("Reset")).To(BeZero())
}
