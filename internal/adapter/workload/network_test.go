// SPDX-License-Identifier: Apache-2.0

package workload_test

import (
	"context"
	"encoding/json"
	"encoding/pem"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"

	. "github.com/onsi/gomega"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/client-go/tools/clientcmd"
	clientcmdapi "k8s.io/client-go/tools/clientcmd/api"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	"github.com/maesh-dev/ichor/internal/adapter/workload"
)

// serveAPI returns a client whose control-plane endpoint is a handler, and the endpoint's address.
func serveAPI(t *testing.T, handler http.HandlerFunc) (*workload.APIServer, string) {
	g := NewWithT(t)
	server := httptest.NewTLSServer(handler)
	t.Cleanup(server.Close)

	ca := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})
	kubeconfig, err := clientcmd.Write(clientcmdapi.Config{
		Clusters:       map[string]*clientcmdapi.Cluster{"c": {Server: server.URL, CertificateAuthorityData: ca}},
		AuthInfos:      map[string]*clientcmdapi.AuthInfo{"c": {Token: "token"}},
		Contexts:       map[string]*clientcmdapi.Context{"c": {Cluster: "c", AuthInfo: "c"}},
		CurrentContext: "c",
	})
	g.Expect(err).NotTo(HaveOccurred())

	secret := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Name: "c-kubeconfig"}, Data: map[string][]byte{"value": kubeconfig}}
	api, err := workload.NewAPIServer(t.Context(), fake.NewClientBuilder().WithObjects(secret).Build(), client.ObjectKey{Name: "c"}, "")
	g.Expect(err).NotTo(HaveOccurred())

	return api, server.Listener.Addr().String()
}

func respond(w http.ResponseWriter, code int, object any) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(code)
	_ = json.NewEncoder(w).Encode(object)
}

// To test the pod network, Reaches requests a pod's probe endpoint through the API server's proxy; pods on the host
// network are no targets. Any response from the pod counts, even a refused connection, but no route or no response does
// not. The errors are those of Kubernetes' apimachinery/pkg/util/proxy/transport.go and
// pkg/registry/core/pod/strategy.go.
func TestPodCountsAsReachableIfItSendsAnyResponse(t *testing.T) {
	t.Parallel()

	pod := corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{Namespace: "apps", Name: "web"},
		Spec: corev1.PodSpec{Containers: []corev1.Container{{Name: "sidecar"}, {
			Ports: []corev1.ContainerPort{{Name: "health", ContainerPort: 8181}},
			LivenessProbe: &corev1.Probe{ProbeHandler: corev1.ProbeHandler{
				HTTPGet: &corev1.HTTPGetAction{Scheme: corev1.URISchemeHTTP, Port: intstr.FromString("health"), Path: "/ready"},
			}},
		}}},
		Status: corev1.PodStatus{Phase: corev1.PodRunning},
	}
	onHost := *pod.DeepCopy()
	onHost.Spec.HostNetwork = true

	g := NewWithT(t)
	targets := workload.PodTargets([]corev1.Pod{onHost, pod})
	g.Expect(targets).To(HaveLen(1))

	failure := func(err *apierrors.StatusError) func(http.ResponseWriter, context.CancelFunc) {
		status := err.Status()
		status.APIVersion = "v1"
		status.Kind = "Status"

		return func(w http.ResponseWriter, _ context.CancelFunc) { respond(w, int(status.Code), status) }
	}

	for name, c := range map[string]struct {
		handle  func(http.ResponseWriter, context.CancelFunc)
		reached bool
	}{
		"healthy": {func(http.ResponseWriter, context.CancelFunc) {}, true},
		"unhealthy": {func(w http.ResponseWriter, _ context.CancelFunc) {
			http.Error(w, "starting", http.StatusServiceUnavailable)
		}, true},
		"refused":  {failure(apierrors.NewServiceUnavailable("error trying to reach service: dial tcp 10.244.1.2:8181: connect: connection refused")), true},
		"no route": {failure(apierrors.NewServiceUnavailable("error trying to reach service: dial tcp 10.244.1.2:8181: connect: no route to host")), false},
		"not sent": {failure(apierrors.NewBadRequest("address not allowed")), false},
		"dropped":  {func(_ http.ResponseWriter, expire context.CancelFunc) { expire(); panic(http.ErrAbortHandler) }, false},
	} {
		t.Run(name, func(t *testing.T) {
			g := NewWithT(t)

			ctx, expire := context.WithCancel(t.Context())
			api, _ := serveAPI(t, func(w http.ResponseWriter, r *http.Request) {
				if r.URL.Path != "/api/v1/namespaces/apps/pods/http:web:8181/proxy/ready" {
					t.Errorf("requested %s", r.URL.Path)
				}

				c.handle(w, expire)
			})

			g.Expect(api.Reaches(ctx, targets[0])).To(Equal(c.reached), name)
			expire()
		})
	}
}

// A DaemonSet whose KUBERNETES_SERVICE_HOST is localhost depends on the node's local API proxy, so LocalAPIUsers
// returns it with the port. The fake server has no Flannel config, so FlannelPort returns zero without an error.
func TestDaemonSetsUsingALocalhostAPIEndpointAreFoundByEnvVars(t *testing.T) {
	t.Parallel()

	daemonSet := func(name, host string) (set appsv1.DaemonSet) {
		set.Namespace = "cni"
		set.Name = name
		set.Spec.Template.Spec.Containers = []corev1.Container{{Env: []corev1.EnvVar{
			{Name: "KUBERNETES_SERVICE_HOST", Value: host}, {Name: "KUBERNETES_SERVICE_PORT", Value: "7445"},
		}}}

		return set
	}

	api, _ := serveAPI(t, func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/apis/apps/v1/daemonsets" {
			http.NotFound(w, r)

			return
		}

		respond(w, http.StatusOK, appsv1.DaemonSetList{Items: []appsv1.DaemonSet{daemonSet("cilium", "localhost"), daemonSet("other", "api.example.com")}})
	})

	g := NewWithT(t)
	g.Expect(api.LocalAPIUsers(t.Context())).To(Equal(map[string]int{"cni/cilium": 7445}))
	g.Expect(api.FlannelPort(t.Context())).To(BeZero())
}

// The test server's certificate is for example.com. Certificate returns it for any name, and reports whether it is
// valid for that name.
func TestCertificateIsVerifiedForTheEndpointName(t *testing.T) {
	t.Parallel()

	api, address := serveAPI(t, http.NotFound)

	for name, want := range map[string]bool{"example.com": true, "api.example.org": false} {
		t.Run(name, func(t *testing.T) {
			g := NewWithT(t)

			certificate, valid, err := api.Certificate(t.Context(), address, name)
			g.Expect(err).NotTo(HaveOccurred())
			g.Expect(certificate).NotTo(BeNil())
			g.Expect(valid).To(Equal(want), name)
		})
	}
}

// Four DaemonSets on 2,500 nodes have 80 MB of pods, which exceeds the limit for one response. The first request reads
// from the API server's cache, which ignores paging. The client must then fall back to pages of 500, and return every
// pod.
func TestSystemPodsOfALargeClusterAreRead(t *testing.T) {
	t.Parallel()

	const count = 10_000

	check := &corev1.Probe{ProbeHandler: corev1.ProbeHandler{HTTPGet: &corev1.HTTPGetAction{Port: intstr.FromInt32(80)}}}
	pod := corev1.Pod{
		Spec:   corev1.PodSpec{Containers: []corev1.Container{{Args: []string{strings.Repeat("x", 8000)}, ReadinessProbe: check}}},
		Status: corev1.PodStatus{Phase: corev1.PodRunning},
	}

	var requests atomic.Int32

	api, _ := serveAPI(t, func(w http.ResponseWriter, r *http.Request) {
		requests.Add(1)

		from, _ := strconv.Atoi(r.FormValue("continue"))
		limit, _ := strconv.Atoi(r.FormValue("limit"))
		page := corev1.PodList{Items: slices.Repeat([]corev1.Pod{pod}, count-from)}

		if limit < len(page.Items) && r.FormValue("resourceVersion") != "0" {
			page.Items = page.Items[:limit]
			page.Continue = strconv.Itoa(from + limit)
		}

		respond(w, http.StatusOK, page)
	})

	g := NewWithT(t)

	targets, err := api.PodTargets(t.Context(), metav1.NamespaceSystem, "")
	g.Expect(err).NotTo(HaveOccurred())
	g.Expect(len(targets)).To(Equal(count))
	g.Expect(requests.Load()).To(BeEquivalentTo(21), "one for the whole list, and 20 pages")
}
