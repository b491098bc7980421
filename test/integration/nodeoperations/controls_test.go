// SPDX-License-Identifier: Apache-2.0

package nodeoperations_test

import (
	"fmt"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/nodeops"
	"github.com/maesh-dev/ichor/test/sim/talossim"
)

func TestMaintenanceWindowsAndGatesDelayOperations(t *testing.T) {
	c := parallel(t, shape{workers: 2})
	c.first("w1")

	health := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: metav1.NamespaceDefault, Name: "health", Labels: map[string]string{"gate": "db"}}}
	setHealth := func(state string) {
		health.Data = map[string]string{"state": state}
		c.Expect(c.kubernetes.Update(c.Ctx, health)).To(Succeed())
	}

	c.Step("the window closes during an operation", func() {
		c.Node("w1").SetFaults(talossim.Faults{InstallHeld: true})
		c.upgradeWorkers()
		c.atStep("w1", nodeops.StepInstall)
		c.configure(func(spec *controlplanev1.NodeOperationsSpec) {
			spec.Windows = []controlplanev1.MaintenanceWindow{{Name: "later", Cron: fmt.Sprintf("0 %d * * *", (time.Now().UTC().Hour()+12)%24), DurationMinutes: 60}}
		})
		c.Node("w1").SetFaults(talossim.Faults{})
		c.reports(controlplanev1.OutsideWindowReason, "Machine w2", "maintenance window later opens at")
		c.Expect(c.changes()).To(Equal([]string{"w1 Reboot"}))
	})
	c.Step("a gate is unreadable, then closed, then open", func() {
		c.configure(func(spec *controlplanev1.NodeOperationsSpec) {
			spec.Windows, spec.Gates = nil, []controlplanev1.Gate{{
				Name: "db", Expression: `object.data.state == "healthy"`, Message: "the database is degraded", Deletions: controlplanev1.HoldDeletions,
				Object: controlplanev1.GateObject{APIVersion: "v1", Kind: "ConfigMap", Namespace: health.Namespace, Name: health.Name},
			}}
		})
		c.reports(controlplanev1.GateClosedReason, "unreadable")
		c.configure(func(spec *controlplanev1.NodeOperationsSpec) {
			spec.Gates[0].Object.Name, spec.Gates[0].Object.Selector = "", &metav1.LabelSelector{MatchLabels: health.Labels}
		})
		c.Expect(c.kubernetes.Create(c.Ctx, health)).To(Succeed())
		c.reports(controlplanev1.GateClosedReason, "the database is degraded")
		c.Expect(c.changes()).To(BeEmpty())

		setHealth("healthy")
		c.upgraded(talos114, "w2")
		c.changes()
	})
	c.Step("request a reboot in the pool's mode", func() {
		c.configure(func(spec *controlplanev1.NodeOperationsSpec) {
			spec.Pools[0].RebootMode = controlplanev1.PowerCycleReboot
		})

		boots := c.Node("w1").Boots()
		c.edit("w1", func(meta *metav1.ObjectMeta) { meta.Annotations[controlplanev1.RebootAnnotation] = "1" })
		c.Eventually(c.Node("w1").Boots).Should(Equal(boots + 1))
		c.upToDate()
		c.Expect(c.changes()).To(Equal([]string{"w1 POWERCYCLE"}))
	})
	c.Step("the gate holds a deletion", func() {
		setHealth("degraded")
		c.Expect(c.Client.Delete(c.Ctx, c.machine("w2"))).To(Succeed())
		c.reports(controlplanev1.GateClosedReason, "Waiting to delete Machine w2")
		c.Expect(c.cordoned("w2")).To(BeFalse())

		setHealth("healthy")
		c.Gone(&clusterv1.Machine{}, "w2")
	})
}
