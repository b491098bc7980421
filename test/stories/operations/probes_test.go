// SPDX-License-Identifier: Apache-2.0

package operations_test

import (
	"bytes"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"sigs.k8s.io/yaml"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/test/framework/bubble"
	"github.com/maesh-dev/ichor/test/sim/talossim"
)

// harm is a change that leaves every process on its node healthy, and that only a probe finds.
type harm struct {
	documents []string
	faults    talossim.Faults

	// deniedPath is the path of the requests that the API servers reject while a node has the change.
	deniedPath string

	// cause is part of the message that reports the failure.
	cause string
}

// expectUndoneOnTheFirstNode requires that a harmful patch is never confirmed, and reaches only one node.
func expectUndoneOnTheFirstNode(c *bubble.Cluster, patch *bootstrapv1.TalosConfigPatch, h harm) {
	c.T.Helper()

	changed := func(n *talossim.Node) bool { return !bytes.Equal(n.ActiveConfig(), n.Config()) }
	operations := len(c.Order())

	c.Network.Reject(func(_ *talossim.Node, r *http.Request) int {
		if h.deniedPath != "" && strings.Contains(r.URL.Path, h.deniedPath) && slices.ContainsFunc(c.Nodes(""), changed) {
			return http.StatusServiceUnavailable
		} else if strings.Contains(r.URL.Path, "/proxy") {
			return http.StatusOK
		}

		return 0
	})

	for _, node := range c.Nodes("") {
		bubble.SetFaults(node, h.faults)
	}

	c.TakesBack(func() { c.Create(patch) }, h.cause)
	c.DeletePatch(patch.Name)
	c.Converge()
	c.Expect(c.Order()).To(HaveLen(operations + 1))
}

// rejectIf makes the API servers respond to some requests with an error status.
func rejectIf(c *bubble.Cluster, status int, matches func(*talossim.Node, *http.Request) bool) {
	c.Network.Reject(func(node *talossim.Node, r *http.Request) int { return map[bool]int{true: status}[matches(node, r)] })
}

// addWebPod creates a pod with an HTTP health check, which the probe of pod traffic requests.
func addWebPod(c *bubble.Cluster, node string) {
	container := corev1.Container{Name: "web", Image: "registry.k8s.io/web:v1", ReadinessProbe: &corev1.Probe{}}
	container.ReadinessProbe.HTTPGet = &corev1.HTTPGetAction{Scheme: corev1.URISchemeHTTP, Port: intstr.FromInt32(80)}

	pod := &corev1.Pod{Spec: corev1.PodSpec{NodeName: node, Containers: []corev1.Container{container}}}
	pod.Namespace = metav1.NamespaceSystem
	pod.Name = "web"
	bubble.Must(c.Kubernetes.Create(c.Ctx, pod))
	c.RunFor(2 * bubble.Tick)
}

// Each patch leaves the worker healthy but breaks something that a probe tests. The helper expectUndoneOnTheFirstNode
// applies it, and expects it to be undone and reported with the cause. The fields deniedPath and faults simulate the
// patch's effect.
func TestChangeThatFailsAProbeOnAWorkerIsUndoneAndReportedWithItsCause(t *testing.T) {
	bubble.OneWorker.Run(t, func(c *bubble.Cluster) {
		allowTalosAPI := bubble.AllowPorts("tcp", "50000")
		allowKubeletAndTalosAPI := bubble.AllowPorts("tcp", "10250, 50000")
		allowFlannel := bubble.AllowPorts("udp", "4789")

		addWebPod(c, "w1")

		for i, h := range []harm{
			{documents: []string{bubble.Firewall}, deniedPath: "/proxy", cause: "Pod kube-system/web no longer responds to traffic between this node and another"},
			{documents: []string{bubble.BlockAll, allowTalosAPI, allowFlannel}, cause: "from Machine cp1 to the kubelet at TCP port 10250"},
			{documents: []string{bubble.BlockAll, allowKubeletAndTalosAPI}, cause: "to Flannel at UDP port 4789"},
			{documents: []string{"{kind: TimeSyncConfig, timeSyncConfig: {ntp: {servers: [ntp.typo.invalid]}}}"}, cause: "no time server responds"},
			{documents: []string{"{kind: KubeletConfig, kubeletConfig: {config: {evictionHard: {nodefs.available: 85%}}}}"}, cause: "its Node reports DiskPressure"},
			{
				documents: []string{`{kind: RegistryMirrorConfig, registryMirrorConfig: {name: "*", endpoints: [{url: "http://127.0.0.1:5999"}], skipFallback: true}}`},
				faults:    talossim.Faults{DeadServer: "127.0.0.1"}, cause: "connection refused)",
			},
		} {
			expectUndoneOnTheFirstNode(c, c.NewPatch(fmt.Sprint("harm-", i), "w", h.documents...), h)
		}

		patch := c.NewPatch("kubeprism", "w")
		bubble.Must(yaml.Unmarshal([]byte("[{kind: KubePrismConfig}]"), &patch.Spec.Deletions))
		expectUndoneOnTheFirstNode(c, patch, harm{cause: "DaemonSet kube-system/kube-proxy reaches the Kubernetes API through KubePrism"})
	})
}

// Each patch leaves cp2 healthy but breaks something that a probe tests. The helper expectUndoneOnTheFirstNode applies
// it, and expects it to be undone and reported with the cause. The field deniedPath simulates the patch's effect on API
// requests.
func TestChangeThatFailsAProbeOnAControlPlaneNodeIsUndoneAndReportedWithItsCause(t *testing.T) {
	bubble.ThreeControlPlanes.Run(t, func(c *bubble.Cluster) {
		addWebPod(c, "cp3")

		for i, h := range []harm{
			{documents: []string{bubble.BlockEtcd}, cause: "from Machine cp1 to etcd at TCP port 2380"},
			{documents: []string{bubble.Firewall}, deniedPath: "/proxy", cause: "Pod kube-system/web no longer responds"},
			{documents: []string{"{kind: KubeAPIServerConfig, kubeAPIServerConfig: {apiPort: 7443}}"}, cause: "listens on port 7443"},
			{documents: []string{bubble.APIServerFlag}, deniedPath: "tokenreviews", cause: "the service account token probe can no longer run"},
		} {
			expectUndoneOnTheFirstNode(c, c.NewPatch(fmt.Sprint("harm-", i), "cp2", h.documents...), h)
		}

		patch := c.NewPatch("no-vip", "cp2")
		patch.Spec.Priority = new(int32(10))
		bubble.Must(yaml.Unmarshal([]byte("[{kind: Layer2VIPConfig, name: "+bubble.EndpointHost+"}]"), &patch.Spec.Deletions))
		expectUndoneOnTheFirstNode(c, patch, harm{cause: "can no longer hold the virtual IP " + bubble.EndpointHost})
	})
}

func TestChangeThatMakesAnAPIServerDenyWritesIsUndoneAtOnce(t *testing.T) {
	bubble.ThreeControlPlanes.Run(t, func(c *bubble.Cluster) {
		const plugin = "AlwaysDeny"

		// Admission sees no read, so the server stays ready. It also denies the writes of its node's kubelet.
		rejectIf(c, http.StatusForbidden, func(node *talossim.Node, r *http.Request) bool {
			return r.Method != http.MethodGet && bubble.Runs(plugin)(node)
		})

		c.TakesBack(func() {
			c.Patch("harm", "cp", "{kind: KubeAPIServerConfig, kubeAPIServerConfig: {extraArgs: {enable-admission-plugins: ["+plugin+"]}}}")
			c.RunTo("cp2", nodeops.StepTry)
			c.RunFor(bubble.Timing.Settle)
			c.Expect(bubble.Count(c.Nodes(""), bubble.Runs(plugin))).To(BeZero(), "it is undone long before try mode ends")
		}, "its API server rejects writes with status 403")
		c.DeletePatch("harm")
	})
}
