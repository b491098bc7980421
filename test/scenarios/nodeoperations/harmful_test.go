// SPDX-License-Identifier: Apache-2.0

package nodeoperations_test

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util/conditions"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/test/framework/scenario"
	"github.com/maesh-dev/ichor/test/framework/tier"
	"github.com/maesh-dev/ichor/test/sim/talossim"
)

// harmfulPatch is a TalosConfigPatch in testdata/harmful that breaks the cluster.
type harmfulPatch struct {
	name string

	// rule is the validation rule that rejects the patch, if any. cause is part of the message that reports its rollback.
	rule, cause string

	deadServer string

	// needsRealAPIServer is true if only kube-apiserver shows the harm.
	needsRealAPIServer bool
}

// harmfulPatches break the cluster although every process on the first node stays healthy.
var harmfulPatches = []harmfulPatch{
	{name: "firewall-etcd", rule: "firewall", cause: "to etcd at TCP port 2380"},
	{name: "firewall-vxlan", rule: "firewall", cause: "to Flannel at UDP port 4789"},
	{name: "vip-removed", rule: "endpoint-vip", cause: "can no longer hold the virtual IP"},
	{name: "overcommit", rule: "kubelet-sysctl", cause: "sysctl vm.overcommit_memory is 2"},
	{name: "dead-mirror", cause: "can no longer pull registry.k8s.io/", deadServer: "127.0.0.1"},
	{name: "dead-resolver", cause: "no DNS server responds", deadServer: "192.0.2.53"},
	{name: "dead-ntp", cause: "no time server responds (ntp.typo.invalid)"},
	{name: "kubeprism-off", rule: "kubeprism", cause: "DaemonSet kube-system/kube-proxy reaches the Kubernetes API through KubePrism"},
	{name: "node-ip", cause: "matches the kubelet's node IP subnets"},
	{name: "kubelet-eviction", cause: "its Node reports DiskPressure"},
	{name: "no-node-authorizer", cause: "no longer authorizes kubelets", needsRealAPIServer: true},
	{name: "token-issuer", rule: "token-issuer", cause: "rejects the service account tokens", needsRealAPIServer: true},
	{name: "api-port", rule: "endpoint-port", cause: "listens on port 7443"},
}

// Each patch in harmfulPatches must be tried on one node, never confirmed, and undone there, which stops the rollout.
// The long tier also checks that a valid change still reaches all control-plane nodes afterward.
func TestHarmfulChangesAreUndoneOnTheFirstNode(t *testing.T) {
	tier.AlsoReal(t)

	c := parallel(t, shape{controlPlanes: 3, workers: 1, talos: talos114, full: true})
	pod := &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{Namespace: metav1.NamespaceDefault, Name: "web"},
		Spec:       corev1.PodSpec{NodeName: c.nodeName("w1"), Containers: []corev1.Container{{Name: "web", Image: "example.com/web:v1"}}},
	}

	c.Step("reboot each etcd member", c.rebootsTheControlPlane)
	c.Step("make the endpoint a virtual IP", func() {
		c.Expect(c.kubernetes.Create(c.Ctx, pod)).To(Succeed())
		c.patchControlPlane("vip", "{kind: Layer2VIPConfig, layer2VIPConfig: {link: eth0, name: "+c.endpointHost()+"}}")
		c.applied("vip", 3)
		c.upToDate()
		c.Node("w1").UseVIPAsEndpoint()
	})

	for _, patch := range harmfulPatches {
		// CI has the other patches in the bubble.
		if patch.needsRealAPIServer == tier.Virtual && (tier.Virtual || !tier.Long) {
			continue
		}

		c.Step(patch.name, func() {
			before := c.configs()

			c.provoke(patch)
			c.eventually(func(g Gomega) {
				for name, config := range before {
					if !bytes.Equal(c.Node(name).Config(), config) {
						StopTrying("the change was confirmed on " + name).Now()
					}
				}

				g.Expect(conditions.GetReason(c.ControlPlane(), controlplanev1.NodeOperationsCondition)).To(Equal(controlplanev1.OperationFailedReason))
				g.Expect(conditions.GetReason(c.ControlPlane(), controlplanev1.RolledOutCondition)).To(Equal(controlplanev1.RolloutStoppedReason))
			})
			c.takenBack(patch, before)
			c.Expect(c.changes()).To(HaveExactElements(HaveSuffix(" TRY"), HaveSuffix(" NO_REBOOT")))
		})
	}

	if !tier.Long {
		return
	}

	c.Expect(c.kubernetes.Get(c.Ctx, client.ObjectKeyFromObject(pod), pod)).To(Succeed())
	c.Expect(pod.Status.Reason).To(Equal("Evicted"), "an undo does not bring an evicted pod back")

	c.Step("valid-flag", func() {
		c.createFromFile("valid-flag")
		c.configured(ContainSubstring("event-ttl"), c.controlPlanes...)
		c.applied("valid-flag", 3)
		c.Expect(c.changes()).To(ConsistOf(each(c.controlPlanes, "TRY", "NO_REBOOT")))
	})
}

// rebootsTheControlPlane is the only reboot of a real etcd with several members in CI. The invariants check its quorum.
func (c *cluster) rebootsTheControlPlane() {
	bootIDs := map[string]string{}

	for _, name := range c.controlPlanes {
		bootIDs[name] = c.Node(name).BootID()
		c.Request(name, "reboot", "1")
	}

	for name, before := range bootIDs {
		c.Eventually(c.Node(name).BootID).ShouldNot(BeElementOf("", before))
	}

	c.upToDate()
	c.Expect(c.changes()).To(ConsistOf(each(c.controlPlanes, "Reboot")))
}

func (c *cluster) endpointHost() string {
	return scenario.Get(c, scenario.Cluster, &clusterv1.Cluster{}).Spec.ControlPlaneEndpoint.Host
}

func (c *cluster) configs() map[string][]byte {
	configs := map[string][]byte{}
	for _, name := range c.all() {
		configs[name] = c.Node(name).Config()
	}

	return configs
}

// createFromFile creates a patch that was written for nodes in 10.5.0.0/24 with the virtual IP 10.5.0.20.
func (c *cluster) createFromFile(name string) {
	content, err := os.ReadFile(filepath.Join("testdata", "harmful", name+".yaml"))
	c.Expect(err).NotTo(HaveOccurred())

	patch := &bootstrapv1.TalosConfigPatch{}
	text := strings.NewReplacer("10.5.0.0/24", "127.0.0.0/8", "10.5.0.20", c.endpointHost()).Replace(string(content))
	c.Expect(yaml.UnmarshalStrict([]byte(text), patch)).To(Succeed())

	patch.Namespace = c.Namespace
	patch.Spec.ClusterName = scenario.Cluster
	c.Expect(c.Client.Create(c.Ctx, patch)).To(Succeed())
}

// provoke creates a harmful patch. If a validation rule rejects the patch, provoke checks that the nodes are unchanged
// and then overrides the rule.
func (c *cluster) provoke(patch harmfulPatch) {
	for _, name := range c.all() {
		c.Node(name).SetFaults(talossim.Faults{DeadServer: patch.deadServer})
	}

	c.changes()
	c.createFromFile(patch.name)

	if patch.rule == "" {
		return
	}

	c.reports(controlplanev1.ConfigInvalidReason, patch.rule)
	c.Expect(c.changes()).To(BeEmpty())

	c.Annotate(&bootstrapv1.TalosConfigPatch{}, patch.name, bootstrapv1.AllowAnnotation, patch.rule)
}

// takenBack waits until the failure is reported and all nodes serve with their previous config. Only then does it
// delete the patch.
func (c *cluster) takenBack(patch harmfulPatch, before map[string][]byte) {
	c.t.Helper()
	c.reports(controlplanev1.OperationFailedReason, patch.cause)
	c.eventually(func(g Gomega) {
		for name, config := range before {
			g.Expect(bytes.Equal(c.Node(name).ActiveConfig(), config) && bytes.Equal(c.Node(name).Config(), config)).To(BeTrue(), name)
		}

		for _, name := range c.controlPlanes {
			g.Expect(c.Node(name).ServesAPI()).To(BeTrue(), name)
		}
	})
	c.Delete(&bootstrapv1.TalosConfigPatch{}, patch.name)
	c.upToDate()
}
