// SPDX-License-Identifier: Apache-2.0

package launch

import (
	"context"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	appsv1 "k8s.io/api/apps/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	clientgoscheme "k8s.io/client-go/kubernetes/scheme"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	"github.com/maesh-dev/ichor/test/framework/tier"
)

// A manager serves no probes while it waits for its CRDs. It must not be killed before it can report what is missing.
func TestStartupProbeOutlastsTheWaitForCRDs(t *testing.T) {
	for _, provider := range []string{"bootstrap", "controlplane"} {
		t.Run(provider, func(t *testing.T) {
			g := NewWithT(t)

			text, err := os.ReadFile(filepath.Join("..", "..", "..", "config", provider, "manager", "manager.yaml"))
			g.Expect(err).NotTo(HaveOccurred())

			var deployment appsv1.Deployment
			g.Expect(yaml.UnmarshalStrict(text, &deployment)).To(Succeed())

			probe := deployment.Spec.Template.Spec.Containers[0].StartupProbe
			g.Expect(probe).To(HaveField("HTTPGet.Path", "/healthz"))

			patience := time.Duration(probe.PeriodSeconds*probe.FailureThreshold) * time.Second
			g.Expect(patience).To(BeNumerically(">=", crdTimeout+15*time.Second), "the manager's own start is in it")
		})
	}
}

// A forbidden discovery request does not produce advice to install the CRDs, and a canceled context ends the wait.
func TestWaitForCRDsEndsOnForbiddenOrCancel(t *testing.T) {
	const groups = `{"kind": "APIGroupList", "apiVersion": "v1", "groups": [{"name": "other", "versions": [{"groupVersion": "other/v1", "version": "v1"}]}]}`

	await := func(ctx context.Context, g Gomega, status int, answer string) error {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Content-Type", "application/json")

			if r.URL.Path != "/apis" && status == http.StatusOK {
				w.WriteHeader(http.StatusNotFound)
			} else {
				w.WriteHeader(status)
			}

			_, _ = w.Write([]byte(answer))
		}))
		defer server.Close()

		config := &rest.Config{Host: server.URL}
		httpClient, err := rest.HTTPClientFor(config)
		g.Expect(err).NotTo(HaveOccurred())

		_, err = waitForCRDs(ctx, clientgoscheme.Scheme, []client.Object{&appsv1.Deployment{}})(config, httpClient)

		return err
	}

	t.Run("forbidden", func(t *testing.T) {
		g := NewWithT(t)

		err := await(t.Context(), g, http.StatusForbidden, `{"kind": "Status", "apiVersion": "v1", "status": "Failure", "reason": "Forbidden", "code": 403}`)
		g.Expect(apierrors.IsForbidden(err)).To(BeTrue(), "%v", err)
		g.Expect(err).NotTo(MatchError(ContainSubstring("install")))
	})

	t.Run("ended", func(t *testing.T) {
		g := NewWithT(t)

		ctx, cancel := context.WithTimeout(t.Context(), crdPollInterval)
		defer cancel()

		began := time.Now()
		g.Expect(await(ctx, g, http.StatusOK, groups)).To(MatchError(ContainSubstring("Deployment of apps/v1 is not served; install")))

		if tier.Long {
			g.Expect(time.Since(began)).To(BeNumerically("<", crdTimeout/2))
		}
	})
}
