// SPDX-License-Identifier: Apache-2.0

package launch

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/go-logr/logr/funcr"
	. "github.com/onsi/gomega"
	"k8s.io/client-go/rest"
)

// A manager logs a Kubernetes or Cluster API version that is too old. It detects Cluster API 1.13 by the field
// status.failureDomain in the Machine's schema; machineStatusField is the only status field that the fake server
// publishes.
func TestUnsupportedVersionsAreLogged(t *testing.T) {
	for name, test := range map[string]struct {
		kubernetes, machineStatusField string
		want                           OmegaMatcher
	}{
		"the oldest versions, from a vendor": {"v1.33.0-eks-1", "failureDomain", BeEmpty()},
		"an older Kubernetes":                {"v1.32.9", "failureDomain", ConsistOf(MatchRegexp("Unsupported Kubernetes.* 1.33 or later.*v1.32.9"))},
		"an older Cluster API":               {"v1.36.1", "phase", ConsistOf(MatchRegexp("Unsupported Cluster API.* 1.13 or later"))},
		"no schemas":                         {"v1.36.1", "", ConsistOf(ContainSubstring("Failed to check"))},
	} {
		t.Run(name, func(t *testing.T) {
			server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				switch {
				case r.URL.Path == "/version":
					_, _ = fmt.Fprintf(w, `{"gitVersion": %q}`, test.kubernetes)
				case test.machineStatusField == "":
					http.NotFound(w, r)
				default:
					_, _ = fmt.Fprintf(w, `{"components": {"schemas": {"io.x-k8s.cluster.v1beta2.Machine":
					  {"properties": {"status": {"properties": {%q: {}}}}}}}}`, test.machineStatusField)
				}
			}))
			defer server.Close()

			var lines []string

			logUnsupportedVersions(t.Context(), &rest.Config{Host: server.URL}, funcr.New(func(_, line string) { lines = append(lines, line) }, funcr.Options{}))
			NewWithT(t).Expect(lines).To(test.want)
		})
	}
}
