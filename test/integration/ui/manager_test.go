// SPDX-License-Identifier: Apache-2.0

package ui_test

import (
	"net/url"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	. "github.com/onsi/gomega"
	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/history"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/schedule"
	"github.com/maesh-dev/ichor/test/framework/plantest"
	"github.com/maesh-dev/ichor/test/framework/webui"
)

// A stored plan can be outdated, so the UI shows a green "Up to date" only while the nodes are healthy, the API server
// responds and a manager holds its Lease. The test acts as that manager, and the UI has only the documented RBAC roles.
// b.sees waits until the selected elements show a text.
func TestGreenNeedsARespondingAPIAndARunningManager(t *testing.T) {
	findChromium(t)

	const user, name = "documented", "published"

	w := &world{Scenario: suite.New(t)}
	clustersRole, managerRole := w.documentedRoles()

	// The real manager would replace the plan. Its webhook must first admit the control plane.
	tcp := &controlplanev1.TalosControlPlane{ObjectMeta: metav1.ObjectMeta{Namespace: w.Namespace, Name: name}}
	tcp.Spec.Version = "v1.36.1"
	tcp.Spec.MachineTemplate.Spec.InfrastructureRef = clusterv1.ContractVersionedObjectReference{APIGroup: "example.com", Kind: "MachineTemplate", Name: name}
	w.Expect(w.Client.Create(w.Ctx, tcp)).To(Succeed())
	w.Expect(w.StopControlPlane()).To(Succeed())

	defer func() { w.Expect(w.StartControlPlane(w.Ctx)).To(Succeed()) }()

	w.Expect(client.IgnoreAlreadyExists(w.Client.Create(w.Ctx, &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: managerRole.Namespace}}))).To(Succeed())
	w.grant(user, clustersRole)
	w.grant(user, managerRole)

	lease := &coordinationv1.Lease{
		ObjectMeta: metav1.ObjectMeta{Namespace: managerRole.Namespace, Name: "ichor-controlplane-manager-leader-election"},
		Spec:       coordinationv1.LeaseSpec{HolderIdentity: new("manager"), LeaseDurationSeconds: new(int32(600)), RenewTime: new(metav1.NowMicro())},
	}
	w.Expect(w.Client.Create(w.Ctx, lease)).To(Succeed())

	cluster := &clusterv1.Cluster{ObjectMeta: metav1.ObjectMeta{Namespace: w.Namespace, Name: name}}
	cluster.Spec.ControlPlaneRef = clusterv1.ContractVersionedObjectReference{APIGroup: controlplanev1.GroupVersion.Group, Kind: "TalosControlPlane", Name: name}
	w.Expect(w.Client.Create(w.Ctx, cluster)).To(Succeed())

	w.Expect(history.Append(w.Ctx, w.Client, cluster, controlplanev1.HistoryEntry{
		ID: "1", Kind: "Upgrade", Machine: "worker", StartTime: metav1.Now(), EndTime: metav1.Now(), DownSeconds: 90, Result: nodeops.OutcomeSucceeded,
		Description: "upgrade Talos from v1.14.1 to v1.14.2", Cause: "TalosClusterConfig published: Talos v1.14.2",
	})).To(Succeed())

	publish := func(unhealthy string) {
		w.Expect(plantest.Store(w.Ctx, w.Client, cluster, schedule.Plan{
			Summary: schedule.Summary{Reason: controlplanev1.PlanUpToDateReason, Message: "All nodes are up to date", Leader: lease.Namespace + "/" + lease.Name},
			Nodes:   []schedule.Row{{Machine: "worker", Blocker: nodeops.Blocker{Reason: controlplanev1.PlanUpToDateReason, Message: unhealthy}}},
		})).To(Succeed())
	}

	kubeconfig, err := w.UserKubeconfig(user)
	w.Expect(err).NotTo(HaveOccurred())

	server, err := url.Parse(w.Config().Host)
	w.Expect(err).NotTo(HaveOccurred())

	cable := newCable(t, server.Host)
	b := openBrowser(t, webui.Start(t, "--kubeconfig", kubeconfig, "--server", "https://"+cable.Addr().String(), "-n", w.Namespace))

	publish("its Node is not ready")
	b.open("/clusters/" + w.Namespace + "/" + name)
	b.sees("#summary .bad, #nodes .bad", "^Unhealthy Unhealthy$")

	publish("")
	b.sees("#summary .ok, #nodes .ok, #summary [data-notice]", "^Up to date Up to date$")
	b.Expect(b.green()).To(ContainSubstring("Succeeded"))

	b.do(chromedp.EmulateViewport(phone, height))
	b.checkStatusComesFirst("the Cluster's page")
	b.do(chromedp.EmulateViewport(narrow, height))
	b.checkPage("published")

	// While the connection to the API server is silent, the page is marked stale and nothing is green.
	func() {
		cable.silence.Lock()
		defer cable.silence.Unlock()

		since := time.Now()

		// A client gives up on a silent connection only after 45 seconds.
		b.Eventually(b.text).WithArguments("#summary").WithTimeout(25 * time.Second).Should(ContainSubstring("Stale The management cluster does not respond"))
		b.Expect(b.text("#summary .ok, #nodes .ok")).To(BeEmpty())
		b.Expect(b.green()).To(BeEmpty())

		shown, err := b.eval(`document.querySelector("#summary [data-notice] time").dateTime`)
		b.Expect(err).NotTo(HaveOccurred())
		b.Expect(time.Parse(time.RFC3339, shown)).To(BeTemporally("<=", since.Add(time.Second)), "the time of the last known data")
	}()

	b.sees("#summary .ok, #nodes .ok, #summary [data-notice]", "^Up to date Up to date$")

	// The manager's Lease expires.
	lease.Spec.RenewTime.Time = time.Now().Add(-time.Hour)
	w.Expect(w.Client.Update(w.Ctx, lease)).To(Succeed())
	b.sees(`#summary .bad, [data-machine="worker"] .status`, "^No manager Unknown$")
	b.Expect(b.green()).To(BeEmpty())
}
