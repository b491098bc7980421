// SPDX-License-Identifier: Apache-2.0

package pods

import (
	"context"
	"net"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"sync/atomic"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/intstr"
	clientgoscheme "k8s.io/client-go/kubernetes/scheme"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	"github.com/maesh-dev/ichor/internal/adapter/process"
	"github.com/maesh-dev/ichor/test/framework/check"
)

// sleeper returns a process that does nothing.
func sleeper(t *testing.T) *process.Process {
	t.Helper()

	path, err := exec.LookPath("sleep")
	check.NoError(t, err)

	p, err := process.Start(t.Context(), t.TempDir(), process.Program{
		Name: "sleeper", Path: path, Args: []string{"600"}, Grace: 10 * time.Second, Ready: func(context.Context) error { return nil },
	})
	check.NoError(t, err)

	t.Cleanup(func() { _ = p.Kill() })

	return p
}

// probed returns a container whose readiness and liveness probes query a test server. The server responds with the HTTP
// status stored in readiness and liveness.
func probed(t *testing.T, readiness, liveness *atomic.Int32) *corev1.Container {
	t.Helper()

	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		answer := readiness
		if r.URL.Path == "/healthz" {
			answer = liveness
		}

		w.WriteHeader(int(answer.Load()))
	}))
	t.Cleanup(server.Close)

	port := server.Listener.Addr().(*net.TCPAddr).Port

	probe := func(path string) *corev1.Probe {
		return &corev1.Probe{
			PeriodSeconds: 1, FailureThreshold: 2, TimeoutSeconds: 30, // tolerate a busy host
			ProbeHandler: corev1.ProbeHandler{HTTPGet: &corev1.HTTPGetAction{Path: path, Port: intstr.FromString("healthz")}},
		}
	}

	return &corev1.Container{
		Ports:          []corev1.ContainerPort{{Name: "healthz", ContainerPort: int32(port)}},
		ReadinessProbe: probe("/readyz"), LivenessProbe: probe("/healthz"),
	}
}

const (
	fine = http.StatusOK
	sick = http.StatusInternalServerError
)

// The pod simulator probes like a kubelet. Failing probes must not kill a process that is still starting. Once a
// process that was ready fails both probes, it must be killed for a restart. sick and fine are the HTTP statuses that
// the probes get.
func TestHungProcessIsRestarted(t *testing.T) {
	g := NewWithT(t)

	var readiness, liveness atomic.Int32

	readiness.Store(sick)
	liveness.Store(sick)

	container := probed(t, &readiness, &liveness)
	p := &pod{ip: "127.0.0.1", process: sleeper(t)}
	running := p.process

	for range 3 {
		p.probe(t.Context(), container)
		g.Expect(p.state.ready).To(BeFalse())
		g.Expect(running.Ended()).To(BeFalse(), "a start may take long")
	}

	readiness.Store(fine)
	liveness.Store(fine)
	p.probe(t.Context(), container)
	g.Expect(p.state.ready).To(BeTrue())

	readiness.Store(sick)
	liveness.Store(sick)
	g.Eventually(func() bool {
		if p.process != nil {
			p.probe(t.Context(), container)
		}

		return running.Ended()
	}, "20s", "50ms").Should(BeTrue())
	g.Expect(p.state).To(Equal(state{waiting: "CrashLoopBackOff", message: "the liveness probe failed", restarts: 1, last: "the liveness probe failed"}))
}

// The readiness probe has a failure threshold of 2, so only two failures in a row make the Pod unready, and one success
// makes it ready again. probe runs the probe once, and takes the expected readiness.
func TestPodBecomesUnreadyOnlyAfterConsecutiveProbeFailures(t *testing.T) {
	g := NewWithT(t)

	var readiness, liveness atomic.Int32

	readiness.Store(fine)
	liveness.Store(fine)

	container := probed(t, &readiness, &liveness)
	p := &pod{ip: "127.0.0.1", process: sleeper(t)}

	probe := func(want bool) {
		t.Helper()

		p.readiness.asked = time.Time{} // its period is over
		p.probe(t.Context(), container)
		g.Expect(p.state.ready).To(Equal(want))
	}

	probe(true)
	readiness.Store(sick)
	probe(true)
	readiness.Store(fine)
	probe(true)
	readiness.Store(sick)
	probe(true)
	probe(false)
	readiness.Store(fine)
	probe(true)
	g.Expect(p.process.Ended()).To(BeFalse())
}

// When a Pod is force-deleted, its process must stop, whether or not a new Pod has reused the name.
func TestForcedDeletionStopsTheProcess(t *testing.T) {
	for name, successor := range map[string][]client.Object{
		"alone": nil,
		"with a successor": {&corev1.Pod{
			ObjectMeta: metav1.ObjectMeta{Namespace: "ns", Name: "manager", UID: "new"},
			// Set the node name, because the runner would otherwise bind the Pod first.
			Spec: corev1.PodSpec{NodeName: nodeName, Containers: []corev1.Container{{Image: "unknown"}}},
		}},
	} {
		t.Run(name, func(t *testing.T) {
			g := NewWithT(t)
			key := client.ObjectKey{Namespace: "ns", Name: "manager"}
			old, other := sleeper(t), sleeper(t)
			r := &Runner{
				Client:  fake.NewClientBuilder().WithScheme(clientgoscheme.Scheme).WithObjects(successor...).WithStatusSubresource(&corev1.Pod{}).Build(),
				options: Options{ReservePort: func() (int, error) { return 10001, nil }},
				pods: map[types.UID]*pod{
					"old":   {name: key, process: old},
					"other": {name: client.ObjectKey{Namespace: "ns", Name: "other"}, process: other},
				},
			}

			_, err := r.Reconcile(t.Context(), ctrl.Request{NamespacedName: key})
			g.Expect(err).NotTo(HaveOccurred())
			g.Expect(old.Ended()).To(BeTrue())
			g.Expect(other.Ended()).To(BeFalse())
			g.Expect(r.pods).NotTo(HaveKey(types.UID("old")))
			g.Expect(r.pods).To(HaveLen(1 + len(successor)))
		})
	}
}
