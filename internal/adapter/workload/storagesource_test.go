// SPDX-License-Identifier: Apache-2.0

package workload

import (
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/rest"
	"k8s.io/streaming/pkg/httpstream/wsstream"

	"github.com/maesh-dev/ichor/internal/adapter/longhornapi"
	"github.com/maesh-dev/ichor/internal/core/storage"
)

// The fake server echoes the command on stdout and the container on stderr, and reports exit code 16. Exec must return
// all three as a result, not as an error. A rejected request, for any other pod, is an error.
func TestExecReturnsTheOutputAndTheExitStatus(t *testing.T) {
	const refusal = `{"status": "Failure", "reason": "NonZeroExitCode", "details": {"causes": [{"reason": "ExitCode", "message": "16"}]}}`

	// The kubelet serves stdin, stdout, stderr and the status with the same library.
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/api/v1/namespaces/kube-system/pods/operator/exec" {
			w.WriteHeader(http.StatusForbidden)

			return
		}

		conn := wsstream.NewConn(map[string]wsstream.ChannelProtocolConfig{
			"v5.channel.k8s.io": {Binary: true, Channels: slices.Repeat([]wsstream.ChannelType{wsstream.WriteChannel}, 4)},
		})

		if _, channels, err := conn.Open(w, r); err == nil {
			for i, text := range []string{strings.Join(r.URL.Query()["command"], " "), r.URL.Query().Get("container"), refusal} {
				_, _ = io.WriteString(channels[i+1], text)
			}

			_ = conn.Close()
		}
	}))
	defer server.Close()

	g := NewWithT(t)
	source := NewStorageSource(t.Context(), func() (longhornapi.Source, error) {
		return longhornapi.Source{Config: &rest.Config{Host: server.URL}}, nil
	})

	g.Expect(source.Exec(&corev1.Pod{ObjectMeta: inSystem("operator")}, "main", []string{"ceph", "status"})).To(
		Equal(storage.Output{Stdout: "ceph status", Stderr: "main", Status: 16}))
	g.Expect(source.Exec(&corev1.Pod{ObjectMeta: inSystem("other")}, "main", []string{"ceph"})).Error().To(HaveOccurred())
}
