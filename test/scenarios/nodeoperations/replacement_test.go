// SPDX-License-Identifier: Apache-2.0

package nodeoperations_test

import (
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	"github.com/siderolabs/gen/xslices"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util/conditions"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/admission"
	"github.com/maesh-dev/ichor/test/framework/builder"
	"github.com/maesh-dev/ichor/test/framework/invariants"
	"github.com/maesh-dev/ichor/test/framework/scenario"
	"github.com/maesh-dev/ichor/test/framework/storagetest"
	"github.com/maesh-dev/ichor/test/framework/tier"
	infrav1 "github.com/maesh-dev/ichor/test/sim/infrastructure/api/v1alpha1"
)

// deployment is the MachineDeployment of these tests, and the prefix of its Machines.
const deployment = "md"

// servingWorkers returns the Machines of the deployment that have a ready Node, by name.
func (c *cluster) servingWorkers() (names []string) {
	for _, m := range scenario.List(c, &clusterv1.MachineList{}).Items {
		if strings.HasPrefix(m.Name, deployment) && m.DeletionTimestamp.IsZero() && conditions.IsTrue(&m, clusterv1.MachineNodeReadyCondition) {
			names = append(names, m.Name)
		}
	}

	return slices.Sorted(slices.Values(names))
}

// undeleted returns all Machines whose deletion has not begun.
func (c *cluster) undeleted() []string {
	machines := xslices.Filter(scenario.List(c, &clusterv1.MachineList{}).Items, func(m clusterv1.Machine) bool { return m.DeletionTimestamp.IsZero() })

	return xslices.Map(machines, func(m clusterv1.Machine) string { return m.Name })
}

// deploy creates the deployment, and returns its Machines. They are replaced and fail side by side in these tests.
func (c *cluster) deploy(replicas int32) []string {
	sim := builder.Sim{MachineSpec: infrav1.SimMachineSpec{Image: "ghcr.io/siderolabs/installer:" + talos113}}
	c.Create(builder.Workers(scenario.Cluster, deployment, replicas).On(sim).With(func(md *clusterv1.MachineDeployment) {
		md.Spec.Template.Spec.Version = kubernetesVersion
	}))
	c.Eventually(c.servingWorkers).Should(HaveLen(int(replicas)))
	c.workers = c.servingWorkers()
	c.upToDate()
	c.Watch.Pause(invariants.Disturbances)

	return c.workers
}

func (c *cluster) editDeployment(change func(*clusterv1.MachineDeploymentSpec)) {
	md := &clusterv1.MachineDeployment{}
	c.Patch(md, deployment, func() { change(&md.Spec) })
}

func (c *cluster) scaleDeployment(replicas int32) {
	c.editDeployment(func(spec *clusterv1.MachineDeploymentSpec) { spec.Replicas = &replicas })
}

// moveToRack makes an edit for which Cluster API replaces the workers. "" reverts it.
func (c *cluster) moveToRack(rack string) {
	c.editDeployment(func(spec *clusterv1.MachineDeploymentSpec) { spec.Template.Spec.FailureDomain = rack })
}

func (c *cluster) putLocalVolume(name, machine string) {
	volume, claim := storagetest.LocalVolume(name, c.nodeName(machine))
	c.Expect(c.kubernetes.Create(c.Ctx, volume)).To(Succeed())
	c.Expect(c.kubernetes.Create(c.Ctx, claim)).To(Succeed())
	c.eventually(func(g Gomega) {
		g.Expect(c.machine(machine).Annotations).To(HaveKey(controlplanev1.StoragePreTerminateHookAnnotation))
	})
}

// checkHealth adds the health check of the templates with another limit, and with 30 seconds instead of 600.
func (c *cluster) checkHealth(limit int32) {
	check := builder.HealthCheck(scenario.Cluster, "check")[0].(*clusterv1.MachineHealthCheck)
	check.Spec.Selector = metav1.LabelSelector{MatchLabels: map[string]string{clusterv1.ClusterNameLabel: scenario.Cluster}}
	check.Spec.Remediation.TriggerIf.UnhealthyLessThanOrEqualTo = new(intstr.FromInt32(limit))

	for i := range check.Spec.Checks.UnhealthyNodeConditions {
		check.Spec.Checks.UnhealthyNodeConditions[i].TimeoutSeconds = new(int32(30))
	}

	c.Create(builder.These{check})
	c.Watch.Pause(invariants.Disturbances)
}

// refusingBucket returns settings with which every snapshot before an upgrade fails.
func (c *cluster) refusingBucket() controlplanev1.EtcdSnapshotSpec {
	const key = "Vt7pQ2mZ9xL4bN8cR1sK"

	bucket := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		http.Error(w, "<Error><Code>InvalidAccessKeyId</Code></Error>", http.StatusForbidden)
	}))
	c.t.Cleanup(bucket.Close)
	c.Create(builder.These{&corev1.Secret{ObjectMeta: metav1.ObjectMeta{Name: "s3"}, StringData: map[string]string{"accessKeyID": key, "secretAccessKey": key}}})

	return controlplanev1.EtcdSnapshotSpec{
		Mode: controlplanev1.SnapshotBeforeUpgrade,
		S3:   controlplanev1.S3Target{Endpoint: bucket.URL, Bucket: "backups", CredentialsSecretRef: &corev1.LocalObjectReference{Name: "s3"}},
	}
}

func (c *cluster) heldBeforeDeletion(machine, reason string, words ...string) {
	c.t.Helper()
	c.AwaitCondition(&clusterv1.Machine{}, machine, controlplanev1.MachineDeletionAllowedCondition, metav1.ConditionFalse, words...)
	c.Expect(conditions.GetReason(c.machine(machine), controlplanev1.MachineDeletionAllowedCondition)).To(Equal(reason))
	c.Expect(c.undeleted()).To(ContainElement(machine))
}

func TestFailingSnapshotHoldsTheUpgradeButNeitherARepairNorScaling(t *testing.T) {
	c := parallel(t, shape{controlPlanes: 3})
	c.deploy(1)
	c.checkHealth(2)

	tcp := &controlplanev1.TalosControlPlane{}
	c.Patch(tcp, "cp", func() {
		tcp.Spec.Version = nextKubernetes
		tcp.Spec.NodeOperations.EtcdSnapshot = c.refusingBucket()
	})
	c.Plans(controlplanev1.PlanSnapshotBeforeRolloutReason, "403")

	c.Step("the plan does not call the nodes up to date", func() {
		c.Eventually(c.run).WithArguments("plan").Should(And(ContainSubstring("until a rollout has replaced or updated"), Not(ContainSubstring("All nodes are up to date"))))
	})
	c.Step("the workers scale", func() {
		c.scaleDeployment(2)
		c.Eventually(c.servingWorkers).Should(HaveLen(2))
	})
	c.Step("a dead control-plane Machine is replaced, at the running version", func() {
		c.Power(c.controlPlanes[0], infrav1.PowerOff)
		c.Gone(&clusterv1.Machine{}, c.controlPlanes[0])
		c.Eventually(c.ControlPlaneMachines).Should(And(HaveLen(3), HaveEach(HaveField("Status.NodeRef.Name", Not(BeEmpty())))))
		c.Voters(c.ControlPlaneMachines(), 3)
		c.Expect(c.ControlPlaneMachines()).To(HaveEach(HaveField("Spec.Version", kubernetesVersion)))
		c.Plans(controlplanev1.PlanSnapshotBeforeRolloutReason, "403")
	})
}

func TestWorkersAreDeletedOnlyIfThatCanFinishAndTheWindowIsOpen(t *testing.T) {
	c := parallel(t, shape{})
	w := c.deploy(2)
	c.putLocalVolume("orders", w[0])

	c.Step("a scale-down passes over the Machine that Cluster API would take", func() {
		c.scaleDeployment(1)
		c.Gone(&clusterv1.Machine{}, w[1])
		c.Expect(c.servingWorkers()).To(ConsistOf(w[0]))
	})
	c.Step("a rollout waits for the window", func() {
		c.configure(func(spec *controlplanev1.NodeOperationsSpec) { spec.Windows = leapDay })
		c.moveToRack("a")
		c.heldBeforeDeletion(w[0], controlplanev1.OutsideWindowReason)
		c.Plans(controlplanev1.OutsideWindowReason, "Waiting to delete Machine "+w[0])
	})
	c.Step("and then for consent", func() {
		c.configure(func(spec *controlplanev1.NodeOperationsSpec) { spec.Windows = nil })
		c.Plans(controlplanev1.StorageEvacuationBlockedReason, "Waiting to delete Machine "+w[0], "default/orders")
		c.heldBeforeDeletion(w[0], controlplanev1.StorageEvacuationBlockedReason, "accept data-loss-")
	})
	c.Step("reverting the edit ends the matter, also outside the window", func() {
		c.configure(func(spec *controlplanev1.NodeOperationsSpec) { spec.Windows = leapDay })
		c.moveToRack("")
		c.workers = w[:1]
		c.Eventually(c.undeleted).Should(ConsistOf(c.all()))
		c.upToDate()
		c.Expect(conditions.Has(c.machine(w[0]), controlplanev1.MachineDeletionAllowedCondition)).To(BeFalse())
	})
	c.Step("the Cluster is deleted with its volume", c.DeleteCluster)
}

// The health check tolerates one unhealthy Machine, as that of the ClusterClass does.
func TestDeadWorkerWithAVolumeIsReplacedAtOnceAndCanReturn(t *testing.T) {
	c := parallel(t, shape{})
	w := c.deploy(2)
	c.putLocalVolume("orders", w[0])
	c.checkHealth(1)

	dies := func() {
		c.Power(w[0], infrav1.PowerOff)
		c.heldBeforeDeletion(w[0], controlplanev1.StorageEvacuationBlockedReason, "default/orders")
		c.Eventually(c.servingWorkers).Should(And(HaveLen(2), Not(ContainElement(w[0]))))
	}

	c.Step("it dies", dies)
	c.Step("it counts against no other repair", func() {
		c.Power(w[1], infrav1.PowerOff)
		c.Gone(&clusterv1.Machine{}, w[1])
		c.Eventually(c.servingWorkers).Should(HaveLen(2))
	})
	c.Step("it returns, and a Machine without data goes", func() {
		c.Power(w[0], infrav1.PowerOn)
		c.Eventually(c.servingWorkers).Should(And(HaveLen(2), ContainElement(w[0])))
		c.workers = c.servingWorkers()
		c.upToDate()
		c.Expect(metav1.GetControllerOf(c.machine(w[0]))).To(HaveField("Kind", "MachineSet"))
	})
	c.Step("it dies for good", dies)
	c.Step("the user gives its volume up", func() {
		c.AcceptOn(w[0], controlplanev1.MachineDeletionAllowedCondition)
		c.Gone(&clusterv1.Machine{}, w[0])
		c.workers = c.servingWorkers()
		c.Expect(c.workers).To(HaveLen(2))
		c.upToDate()
	})
}

func TestLastMachinesToReturnFromAnOutageGetAGracePeriod(t *testing.T) {
	if !tier.Virtual {
		t.Skip("needs virtual time: run make test-one NAME=" + t.Name())
	}

	c := parallel(t, shape{})
	w := c.deploy(3)
	c.checkHealth(2)

	for _, name := range w {
		c.Power(name, infrav1.PowerOff)
	}

	c.Consistently(c.undeleted).WithTimeout(100 * time.Second).WithPolling(time.Second).Should(ContainElements(w))

	c.Power(w[0], infrav1.PowerOn)
	c.heldBeforeDeletion(w[1], controlplanev1.MachineRemediationDeferredReason, "has until")
	c.Power(w[1], infrav1.PowerOn)
	c.Consistently(c.undeleted).WithTimeout(admission.OutageGrace - time.Minute).WithPolling(10 * time.Second).Should(ContainElements(w))

	c.Gone(&clusterv1.Machine{}, w[2])
	c.Eventually(c.servingWorkers).Should(And(HaveLen(3), ContainElements(w[:2])))
}
