// SPDX-License-Identifier: Apache-2.0

package talos_test

import (
	"context"
	"errors"
	"testing"

	. "github.com/onsi/gomega"
	"github.com/siderolabs/talos/pkg/machinery/config/machine"

	"github.com/maesh-dev/ichor/internal/adapter/talos"
	"github.com/maesh-dev/ichor/internal/core/nodeops/health"
	"github.com/maesh-dev/ichor/test/sim/talossim"
)

// A control-plane node must run the static pods that Talos has rendered for it (WantedPods), or all three if it has
// rendered none yet. While the kubelet's certificate is pending, Talos cannot read their status, so they are not
// checked here. failing lists the names of the failed checks.
func TestHealthCheckRequiresTheEnabledStaticPods(t *testing.T) {
	t.Parallel()

	wanted := map[string]health.StaticPod{"kube-apiserver": {}}

	for name, test := range map[string]struct {
		node    talos.Node
		failing []string
	}{
		"a worker has none": {talos.Node{}, nil},
		"a disabled component is not required": {
			talos.Node{ControlPlane: true, WantedPods: wanted, StaticPods: []talos.StaticPod{{Component: "kube-apiserver", Ready: true}}}, nil,
		},
		"a wanted pod must run": {talos.Node{ControlPlane: true, WantedPods: wanted}, []string{"kube-apiserver"}},
		"a pending kubelet certificate leaves them to the mirror pods": {
			talos.Node{ControlPlane: true, WantedPods: wanted, KubeletCSRPending: true}, nil,
		},
		"all fail before Talos has rendered them": {talos.Node{ControlPlane: true}, []string{
			"kube-apiserver", "kube-apiserver pod", "kube-controller-manager", "kube-controller-manager pod", "kube-scheduler", "kube-scheduler pod",
		}},
	} {
		t.Run(name, func(t *testing.T) {
			var failing []string

			for _, check := range test.node.Checks() {
				if check.Problem != "" {
					failing = append(failing, check.Name)
				}
			}

			NewWithT(t).Expect(failing).To(Equal(test.failing), name)
		})
	}
}

// An invalid setting makes the kubelet fail with an error that quotes its value. Once Conceal has marked that value as
// secret, the error that Ichor shows must mask it.
func TestQuotedNodeErrorsHideSecretValues(t *testing.T) {
	t.Parallel()

	w := newWorld(t, talos.Options{})
	config := w.config(machine.TypeControlPlane, "apiVersion: v1alpha1\nkind: KubeletConfig\nconfig: {cpuManagerPolicy: hunter}\n")

	node := w.boot(talossim.NodeOptions{Name: "cp1"}, config)
	w.nodes = append(w.nodes, node)
	quoted := func() string { return w.open().Inspect(w.ctx, "cp1").ServiceError() }

	w.Eventually(quoted, waitTimeout).Should(HaveSuffix(`unknown policy: "hunter"`))
	w.open().Conceal("hunter")
	w.Expect(quoted()).To(HaveSuffix(`unknown policy: "********"`))
}

// After a restart, a manager may quote a node's log before it has rendered any config, so it must read the referenced
// Secrets to know what to mask. Here the kubelet's error contains the secret "hunter". If the Secrets are unreadable,
// nothing is quoted.
func TestQuotedNodeErrorsHideTheValuesOfReferencedSecrets(t *testing.T) {
	t.Parallel()

	w := newWorld(t, talos.Options{})
	config := w.config(machine.TypeControlPlane, "apiVersion: v1alpha1\nkind: KubeletConfig\nconfig: {cpuManagerPolicy: hunter}\n")
	w.nodes = append(w.nodes, w.boot(talossim.NodeOptions{Name: "cp1"}, config))

	quoted := func(readErr error) string {
		nodes := w.open()
		nodes.SetSecretValues(func(context.Context) ([]string, error) { return []string{"hunter"}, readErr })

		return nodes.Inspect(w.ctx, "cp1").ServiceError()
	}

	w.Eventually(func() string { return quoted(nil) }, waitTimeout).Should(HaveSuffix(`unknown policy: "********"`))
	w.Expect(quoted(errors.New("the Secrets are unreadable"))).To(BeEmpty())
}

func TestOnlyControlPlaneComponentsCountAsStarting(t *testing.T) {
	t.Parallel()

	g := NewWithT(t)
	components := talos.Unmet{Name: "staticPods", Reason: "kube-system/kube-apiserver-cp1 pending, kube-system/kube-scheduler-cp1 not ready"}

	g.Expect(talos.AwaitsComponents(components)).To(BeTrue())
	g.Expect(talos.AwaitsComponents()).To(BeFalse())
	g.Expect(talos.AwaitsComponents(components, talos.Unmet{Name: "services"})).To(BeFalse())
	g.Expect(talos.AwaitsComponents(talos.Unmet{Name: "staticPods", Reason: components.Reason + ", kube-system/haproxy-cp1 not ready"})).To(BeFalse())
}
