// SPDX-License-Identifier: Apache-2.0

package workload

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"testing"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/rest"
	"k8s.io/streaming/pkg/httpstream/wsstream"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/maesh-dev/ichor/internal/adapter/bounded"
	"github.com/maesh-dev/ichor/internal/adapter/longhornapi"
	"github.com/maesh-dev/ichor/internal/core/storage"
)

// pagedVolumes serves a PersistentVolume of one MiB on each page, named after the number of the page.
type pagedVolumes struct {
	client.Reader

	pages int
}

func (p pagedVolumes) List(_ context.Context, into client.ObjectList, options ...client.ListOption) error {
	page, _ := strconv.Atoi((&client.ListOptions{}).ApplyOptions(options).Continue)

	volume := corev1.PersistentVolume{Spec: corev1.PersistentVolumeSpec{StorageClassName: strings.Repeat("x", 1<<20)}}
	volume.Name = strconv.Itoa(page)
	into.(*corev1.PersistentVolumeList).Items = []corev1.PersistentVolume{volume}

	if page+1 < p.pages {
		into.SetContinue(strconv.Itoa(page + 1))
	}

	return nil
}

func TestOnlySelectedVolumesCountTowardTheLimitOfARead(t *testing.T) {
	g := NewWithT(t)
	source := NewStorageSource(t.Context(), func() (longhornapi.Source, error) {
		return longhornapi.Source{Reader: pagedVolumes{pages: 70}}, nil
	})

	g.Expect(source.Volumes(func(pv *corev1.PersistentVolume) bool { return pv.Name == "3" || pv.Name == "69" })).To(
		HaveExactElements(HaveField("Name", "3"), HaveField("Name", "69")))
	g.Expect(source.Volumes(func(*corev1.PersistentVolume) bool { return true })).Error().To(MatchError(bounded.ErrTooMuch))
}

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
