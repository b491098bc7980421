// SPDX-License-Identifier: Apache-2.0

package talosconfig_test

import (
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
)

// patchLag delays the manager's watch of TalosConfigPatches, in nanoseconds.
var patchLag atomic.Int64

// lagging wraps the response of a TalosConfigPatch watch so that its events are delayed by patchLag. It leaves other
// responses unchanged.
func lagging(request *http.Request, response *http.Response) {
	if request.URL.Query().Get("watch") == "true" && strings.HasSuffix(request.URL.Path, "/talosconfigpatches") {
		response.Body = lagged{response.Body, request.Context().Done()}
	}
}

type lagged struct {
	io.ReadCloser

	ended <-chan struct{}
}

func (l lagged) Read(p []byte) (int, error) {
	n, err := l.ReadCloser.Read(p)

	select {
	case <-time.After(time.Duration(patchLag.Load())):
	case <-l.ended:
	}

	return n, err
}

// The manager's cache of patches lags (patchLag) while the number of nodes that run the patch goes to 1, to 0 and back.
// The reconciler may then see an old status that equals the new one, and must write it anyway. w.runs records which
// generation of the patch a node runs, and w.counts waits for the selected and applied machines.
func TestStaleCacheDoesNotHideAPatchStatusChange(t *testing.T) {
	w := newWorldAlone(t)
	w.bundle()
	w.cluster()
	w.create(clusterConfigYAML)
	w.create(patchYAML)
	w.machine("w-1", worker, "")
	w.ready("w-1")
	w.counts("sysctls", 1, 0)

	patchLag.Store(int64(3 * settle))
	t.Cleanup(func() { patchLag.Store(0) })

	joined := &clusterv1.Machine{}
	w.changeStatus(joined, "w-1", func() { joined.Status.NodeRef.Name = "w-1" })
	w.counts("sysctls", 1, 1)

	for i := range 2 {
		w.runs("w-1", 2-i)
		w.counts("sysctls", 1, int32(i))
	}
}
