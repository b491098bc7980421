// SPDX-License-Identifier: Apache-2.0

package operations_test

import (
	"net/http"
	"slices"
	"testing"
	"time"

	. "github.com/onsi/gomega"

	"github.com/maesh-dev/ichor/test/framework/harness"
	"github.com/maesh-dev/ichor/test/framework/installation"
)

// An installation creates CRDs and managers at once. A manager that starts first waits for each CRD, in any order, instead of exiting into
// a crash loop backoff.
func TestManagerWaitsForItsCRDs(t *testing.T) {
	for provider, installed := range map[string]struct {
		program    string
		components installation.Components
	}{
		"bootstrap":    {program, components},
		"controlplane": {controlPlaneProgram, controlPlane},
	} {
		t.Run(provider, func(t *testing.T) {
			t.Parallel()

			g := NewWithT(t)

			empty, err := harness.StartManagementCluster(t.Context(), harness.Options{})
			g.Expect(err).NotTo(HaveOccurred())
			t.Cleanup(func() { g.Expect(empty.Stop()).To(Succeed()) })

			webhooks, err := empty.NewWebhookServer()
			g.Expect(err).NotTo(HaveOccurred())

			manager, err := empty.StartProvider(t.Context(), harness.ProviderOptions{
				Name: provider, Program: installed.program, Kubeconfig: empty.KubeconfigPath(), Webhooks: webhooks, Unready: true,
			})
			g.Expect(err).NotTo(HaveOccurred())

			crds, err := installed.components.Definitions(t.Context())
			g.Expect(err).NotTo(HaveOccurred())

			// Install the provider's CRDs first, in reverse order.
			for _, crd := range slices.Backward(crds) {
				crd.ResourceVersion = "" // from another cluster
				g.Expect(empty.InstallCRDs(t.Context(), crd)).To(Succeed())
				g.Consistently(manager.Done(), 2*interval, interval).ShouldNot(BeClosed(), "without what comes after %s", crd.Name)
			}

			g.Eventually(func() (int, error) {
				response, err := http.Get(manager.HealthURL + "/readyz")
				if err != nil {
					return 0, err
				}

				return response.StatusCode, response.Body.Close()
			}, waitTimeout, time.Second/4).Should(Equal(http.StatusOK))
			g.Expect(manager.Stop()).To(Succeed())
		})
	}
}
