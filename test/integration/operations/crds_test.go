// SPDX-License-Identifier: Apache-2.0

package operations_test

import (
	"net/http"
	"slices"
	"testing"
	"time"

	. "github.com/onsi/gomega"

	"github.com/maesh-dev/ichor/test/framework/harness"
)

// An installation creates CRDs and managers at once. A manager that starts first waits for each CRD, in any order,
// instead of exiting into a crash loop backoff.
func TestManagerWaitsForItsCRDs(t *testing.T) {
	g := NewWithT(t)
	empty := harness.ForTest(t, harness.Options{})

	var managers []*harness.Provider

	for name, binary := range map[string]string{"bootstrap": program, "controlplane": controlPlaneProgram} {
		webhooks, err := empty.NewWebhookServer()
		g.Expect(err).NotTo(HaveOccurred())

		manager, err := empty.StartProvider(t.Context(), harness.ProviderOptions{
			Name: name, Program: binary, Kubeconfig: empty.KubeconfigPath(), Webhooks: webhooks, Unready: true,
		})
		g.Expect(err).NotTo(HaveOccurred())

		managers = append(managers, manager)
	}

	crds, err := components.Definitions(t.Context())
	g.Expect(err).NotTo(HaveOccurred())

	// Install the providers' CRDs first, in reverse order.
	for _, crd := range slices.Backward(append(crds, controlPlane.CRDs...)) {
		crd = crd.DeepCopy()
		crd.ResourceVersion = "" // from another cluster
		g.Expect(empty.InstallCRDs(t.Context(), crd)).To(Succeed())

		for _, manager := range managers {
			g.Consistently(manager.Done(), interval, interval).ShouldNot(BeClosed(), "without what comes after %s", crd.Name)
		}
	}

	for _, manager := range managers {
		g.Eventually(http.Get, waitTimeout, time.Second/4).WithArguments(manager.HealthURL + "/readyz").Should(HaveHTTPStatus(http.StatusOK))
		g.Expect(manager.Stop()).To(Succeed())
	}
}
