// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"net/http"
	"net/http/httptest"
	"os"
	"sync/atomic"
	"testing"

	. "github.com/onsi/gomega"
	"k8s.io/cli-runtime/pkg/genericclioptions"

	"github.com/maesh-dev/ichor/internal/cli/load/input"
)

// The API server derives the field manager from the user agent, which by default is the binary's name. It must always
// be clusterctl-ichor, because Flux removes the fields of every manager whose name starts with kubectl, such as the
// annotations of a running restore.
func TestFieldManagerDoesNotDependOnTheNameOfTheProgram(t *testing.T) {
	var agent atomic.Value

	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		agent.Store(r.UserAgent())
		http.NotFound(w, r)
	}))
	defer server.Close()

	g := NewWithT(t)
	flags := genericclioptions.NewConfigFlags(false)
	flags.APIServer = &server.URL
	flags.KubeConfig = new(os.DevNull)

	g.Expect(input.Connection{ConfigFlags: flags}.Cluster(t.Context(), "c")).Error().To(HaveOccurred())
	g.Expect(agent.Load()).To(Equal("clusterctl-ichor"))
}
