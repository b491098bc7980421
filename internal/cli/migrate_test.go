// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"testing"

	. "github.com/onsi/gomega"
)

// The fake management cluster serves only Cluster API's v1beta1, which Ichor does not support. migrate must list the
// Cluster API upgrades that are needed first, instead of failing with an unknown kind.
func TestMigrateNamesTheUpgradesOfAnOldClusterAPI(t *testing.T) {
	t.Parallel()

	discovery := map[string]string{
		"/api":  `{"kind": "APIVersions", "versions": ["v1"]}`,
		"/apis": `{"kind": "APIGroupList", "groups": [{"name": "cluster.x-k8s.io", "versions": [{"groupVersion": "cluster.x-k8s.io/v1beta1", "version": "v1beta1"}]}]}`,
	}

	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, request *http.Request) {
		if body, served := discovery[request.URL.Path]; served {
			w.Header().Set("Content-Type", "application/json")
			_, _ = io.WriteString(w, body)
		} else {
			http.NotFound(w, request)
		}
	}))
	t.Cleanup(server.Close)

	kubeconfig := tempFile(t, fmt.Sprintf(`{apiVersion: v1, kind: Config, current-context: c, contexts: [{name: c, context: {cluster: c}}],
clusters: [{name: c, cluster: {server: %q}}]}`, server.URL))

	g := NewWithT(t)
	_, errOut := exits(g, ExitFindings, "migrate", "--cluster", "prod", "--apply", "--kubeconfig", kubeconfig)
	g.Expect(errOut).To(ContainSubstring("from 1.10 to 1.13 and then to 1.14"))
}
