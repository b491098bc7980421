// SPDX-License-Identifier: Apache-2.0

package controlplane_test

import (
	"context"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/config"
	metricsserver "sigs.k8s.io/controller-runtime/pkg/metrics/server"

	"github.com/maesh-dev/ichor/controlplane/setup"
	"github.com/maesh-dev/ichor/test/framework/invariants"
	"github.com/maesh-dev/ichor/test/sim/talossim"
)

// provesNodes verifies that the invariant against Node deletions can fail. It deletes a Node with the control-plane manager's client
// settings, and expects the audit log to reveal that. The invariant stays violated afterwards.
func (s *scenario) provesNodes() {
	s.t.Helper()

	ctx, cancel := context.WithCancel(s.Ctx)
	mgr, err := ctrl.NewManager(s.Config(), ctrl.Options{
		Scheme: setup.NewScheme(), Metrics: metricsserver.Options{BindAddress: "0"}, Controller: config.Controller{SkipNameValidation: new(true)},
	})
	s.Expect(err).NotTo(HaveOccurred())

	clusters, err := setup.NewClusterCache(ctx, mgr, setup.NewOptions())
	s.Expect(err).NotTo(HaveOccurred())

	ended := make(chan error, 1)
	go func() { ended <- mgr.Start(ctx) }()

	s.Watch.Pause(invariants.Nodes)

	node := &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "nobodys"}}

	s.Eventually(func() error {
		kubernetes, err := clusters.GetUncachedClient(ctx, s.Key("c"))
		if err != nil {
			return err
		}

		if err := client.IgnoreAlreadyExists(kubernetes.Create(ctx, node.DeepCopy())); err != nil {
			return err
		}

		return kubernetes.Delete(ctx, node)
	}).Should(Succeed())
	cancel()
	s.Expect(<-ended).To(Succeed())

	watch := invariants.Start(s.Ctx, invariants.Options{
		Nodes: func() []*talossim.Node { return nil }, Transcript: func() string { return "" }, Bootstraps: func() int { return 0 },
		AuditLogs: s.World().AuditLogs,
	})
	defer watch.Stop()

	s.Expect(watch.Check(s.Ctx)).To(MatchError(MatchRegexp("invariant nodes: .*ichor-controlplane-manager.* deletes the Node nobodys")))
}
