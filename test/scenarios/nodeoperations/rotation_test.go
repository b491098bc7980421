// SPDX-License-Identifier: Apache-2.0

package nodeoperations_test

import (
	"bytes"
	"encoding/pem"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	"github.com/siderolabs/talos/pkg/machinery/config"
	"github.com/siderolabs/talos/pkg/machinery/config/configloader"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/cli/inspect/analysis"
	"github.com/maesh-dev/ichor/internal/core/apiendpoint"
	"github.com/maesh-dev/ichor/internal/core/phases"
	"github.com/maesh-dev/ichor/internal/core/secrets"
	"github.com/maesh-dev/ichor/test/framework/etcdfile"
	"github.com/maesh-dev/ichor/test/framework/installation"
	"github.com/maesh-dev/ichor/test/framework/invariants"
	"github.com/maesh-dev/ichor/test/framework/scenario"
	"github.com/maesh-dev/ichor/test/framework/tier"
	"github.com/maesh-dev/ichor/test/sim/talossim"
)

func (c *cluster) configOf(machine string) config.Provider {
	loaded, err := configloader.NewFromBytes(c.Node(machine).ActiveConfig())
	c.Expect(err).NotTo(HaveOccurred())

	return loaded
}

func (c *cluster) bundle() (*secrets.Bundle, secrets.Rotation) {
	bundle, rotation, err := analysis.ReadBundle(c.Ctx, c.Client, c.object())
	c.Expect(err).NotTo(HaveOccurred())

	return bundle, rotation
}

// shared returns, for each value that control-plane nodes share, the one that a config uses and all that it accepts.
func shared(c config.Provider) map[string][]string {
	account := c.K8sServiceAccountConfig()
	values := map[string][]string{
		"etcd CA": secrets.Fingerprints(c.Cluster().Etcd().CA().Crt),
		"issuer":  append([]string{account.IssuerURL()}, account.AcceptedIssuers()...),
	}

	for _, key := range account.AcceptedKeys() {
		block, _ := pem.Decode(key.Key)
		values["service account key"] = append(values["service account key"], string(block.Bytes))
	}

	for _, ca := range c.K8sAggregatorCAConfig().AcceptedCAs() {
		values["aggregator CA"] = append(values["aggregator CA"], secrets.Fingerprints(ca.Crt)...)
	}

	resource := c.K8sEtcdEncryptionConfig().EtcdEncryptionConfig()["resources"].([]any)[0].(map[string]any)
	for _, provider := range resource["providers"].([]any) {
		values["encryption key"] = append(values["encryption key"], fmt.Sprint(provider))
	}

	return values
}

// nothingNeededIsDropped asserts that each control-plane node accepts what any other uses, and that one accepts each
// worker's join token.
func (c *cluster) nothingNeededIsDropped() {
	var (
		all    []map[string][]string
		tokens []string
	)

	for _, name := range c.controlPlanes {
		if len(c.Node(name).ActiveConfig()) > 0 {
			loaded := c.configOf(name)
			all = append(all, shared(loaded))
			tokens = append(tokens, loaded.Machine().Security().Token())
		}
	}

	for _, user := range all {
		for _, server := range all {
			for what, values := range user {
				c.Expect(slices.Contains(server[what], values[0])).To(BeTrue(), "a node does not accept the %s of another", what)
			}
		}
	}

	for _, name := range c.workers {
		if len(tokens) == 3 && len(c.Node(name).ActiveConfig()) > 0 {
			c.Expect(slices.Contains(tokens, c.configOf(name).Machine().Security().Token())).To(BeTrue(), "no node accepts the token of %s", name)
		}
	}
}

// until polls for a condition, and checks each state that the nodes pass through.
func (c *cluster) until(what string, done func() bool) {
	c.t.Helper()

	var checked string

	c.Eventually(func() bool {
		if progress := c.caProgress(); progress != checked {
			checked = progress
			c.nothingNeededIsDropped()
		}

		return done()
	}, tier.Pick(5*time.Minute, 20*time.Minute), 100*time.Millisecond).Should(BeTrue(), func() string { return "waiting for " + what + ": " + c.plan().Message })
}

// disturb switches off one of some nodes that awaits a phase, kills the manager, and brings both back. The phase must
// last meanwhile.
func (c *cluster) disturb(nodes []string, phase phases.Phase, current func() phases.Phase) {
	manager := c.Intercept(installation.ControlPlane, func(scenario.Request) scenario.Fate { return scenario.Pass })
	defer manager.Release()

	operates := func(name string) bool { return c.machine(name).Annotations[controlplanev1.OperationAnnotation] != "" }
	c.until(string(phase), func() bool { return current() == phase && slices.ContainsFunc(c.all(), operates) })

	node := slices.DeleteFunc(slices.Clone(nodes), operates)[0]
	c.Node(node).PowerOff()

	for _, pause := range []time.Duration{5 * time.Second, 30 * time.Second} {
		end := time.Now().Add(pause)
		c.until("time to pass", func() bool { return time.Now().After(end) })

		_ = suite.StopControlPlane()

		manager.Restart()
	}

	c.Expect(current()).To(Equal(phase))
	c.Expect(c.Node(node).PowerOn(c.Ctx)).To(Succeed())
}

// addPodWithToken adds a pod whose token the kubelet renews within twelve minutes. Only the long tier waits for that.
func (c *cluster) addPodWithToken(name string, args ...string) {
	token := corev1.VolumeProjection{ServiceAccountToken: &corev1.ServiceAccountTokenProjection{Path: "token", ExpirationSeconds: new(int64(600))}}
	source := corev1.VolumeSource{Projected: &corev1.ProjectedVolumeSource{Sources: []corev1.VolumeProjection{token}}}

	c.Expect(c.kubernetes.Create(c.Ctx, &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{Namespace: metav1.NamespaceDefault, Name: name},
		Spec: corev1.PodSpec{
			NodeName: c.nodeName("w1"), Containers: []corev1.Container{{Name: name, Image: name, Args: args}},
			Volumes: tier.Pick(nil, []corev1.Volume{{Name: "token", VolumeSource: source}}),
		},
	})).To(Succeed())
}

// This test replaces the manager that all tests share, so it is not parallel.
func TestKeysAreRotatedDespiteKillsAndNodesThatAreOff(t *testing.T) {
	c := newCluster(t, shape{controlPlanes: 3, workers: 2, talos: talos114})
	c.Watch.Pause(invariants.Disturbances)
	c.addPodWithToken("operator")

	old, _ := c.bundle()
	leftover := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: metav1.NamespaceSystem, Name: "bootstrap-token-" + old.Secrets.BootstrapToken[:6]}}
	c.Expect(c.Workload().Create(c.Ctx, leftover)).To(Succeed())

	c.Step("rotate", func() {
		tcp := c.ControlPlane()
		before := tcp.DeepCopy()

		for _, subject := range secrets.Keys() {
			*subject.RequestOn(tcp).Value = "1"
		}

		c.Expect(c.Client.Patch(c.Ctx, tcp, client.MergeFrom(before))).To(Succeed())

		c.disturb(c.controlPlanes, phases.Accept, c.caPhase)
		c.disturb(c.workers, phases.Issue, c.caPhase)
		c.until("the wait for tokens", func() bool { return strings.Contains(c.plan().Message, tier.Pick("", "renew the tokens")) })
		c.disturb(c.controlPlanes, phases.Drop, c.caPhase)
		c.until("the end", func() bool { return c.caPhase() == "" })
		c.upToDate()
	})

	c.Step("nothing has the old values", func() {
		current, _ := c.bundle()

		for _, subject := range secrets.Keys() {
			c.Expect(bytes.Equal(subject.In(current).Key, subject.In(old).Key)).To(BeFalse(), subject.String())
		}

		for _, name := range c.controlPlanes {
			c.Expect(shared(c.configOf(name))).To(And(HaveKeyWithValue("etcd CA", HaveLen(1)), HaveKeyWithValue("service account key", HaveLen(1))))
			c.Expect(bytes.Contains(c.Node(name).ActiveConfig(), []byte(old.Secrets.SecretboxEncryptionSecret))).To(BeFalse())
		}

		for suffix, subject := range map[string]secrets.Subject{"-etcd": secrets.EtcdCA, "-proxy": secrets.AggregatorCA, "-sa": secrets.ServiceAccountKey} {
			derived := scenario.Get(c, scenario.Cluster+suffix, &corev1.Secret{})
			c.Expect(bytes.Equal(derived.Data[corev1.TLSPrivateKeyKey], subject.In(current).Key)).To(BeTrue(), suffix)
		}

		c.Expect(c.Workload().Get(c.Ctx, client.ObjectKeyFromObject(leftover), leftover)).To(MatchError(apierrors.IsNotFound, "IsNotFound"))
	})

	c.Step("a new Machine joins", func() { c.joins(talos114) })
}

// With one control-plane node, a worker that reboots with the new token has no Talos API until that node has it too.
func TestOnlyControlPlaneNodeGetsTheJoinTokenLast(t *testing.T) {
	c := parallel(t, shape{workers: 2, talos: talos114})
	c.Watch.Pause(invariants.Disturbances)

	old, _ := c.bundle()
	hasOldToken := func(name string) bool { return c.configOf(name).Machine().Security().Token() == old.TrustdInfo.Token }

	c.edit("w2", func(meta *metav1.ObjectMeta) { meta.Labels[controlplanev1.LockLabel] = "" })
	c.mustRun("rotate", "join-token", "--yes")
	c.until("the token of w1", func() bool {
		return !hasOldToken("w1") && c.machine("w1").Annotations[controlplanev1.OperationAnnotation] == ""
	})

	c.Node("w1").PowerOff()
	c.Expect(c.Node("w1").PowerOn(c.Ctx)).To(Succeed())
	c.Consistently(hasOldToken, 20*time.Second, time.Second).WithArguments(c.controlPlanes[0]).Should(BeTrue())

	c.edit("w2", func(meta *metav1.ObjectMeta) { delete(meta.Labels, controlplanev1.LockLabel) })
	c.until("the end", func() bool { return c.caPhase() == "" })
	c.reachesAllNodes(c.WithT)
}

func TestRestoreAcceptsTheFormerEncryptionKeyUntilTheSecretsAreRewritten(t *testing.T) {
	c := parallel(t, shape{workers: 1, talos: talos114})
	old, _ := c.bundle()
	hasOldKey := func(name string) bool {
		return bytes.Contains(c.Node(name).ActiveConfig(), []byte(old.Secrets.SecretboxEncryptionSecret))
	}

	c.mustRun("rotate", "encryption-key", "--yes")
	c.until("the old key to go", func() bool { return !hasOldKey(c.controlPlanes[0]) && c.caPhase() == "" })

	for _, invariant := range []invariants.Invariant{invariants.Bootstrap, invariants.Quorum, invariants.Disturbances, invariants.Leaves} {
		c.Watch.Pause(invariant)
	}

	snapshotWith := func(key string) string {
		return etcdfile.Write(t, etcdfile.Change{Key: "/registry/configmaps/kube-system/" + rootCAConfigMap, Value: string(old.Certs.K8s.Crt)},
			etcdfile.EncryptedSecret("shop/password", key))
	}

	c.Expect(c.run("etcd", "restore", snapshotWith(old.Cluster.Secret))).To(ContainSubstring("lacks the key of Secret shop/password"))

	file := snapshotWith(old.Secrets.SecretboxEncryptionSecret)
	_, confirmation, _ := strings.Cut(c.run("etcd", "restore", file), "--confirm=")
	c.mustRun("etcd", "restore", file, "--confirm", strings.TrimSpace(confirmation))

	c.controlPlanes = []string{c.Settled(1)[0].Name}
	c.Expect(bytes.Contains(scenario.Get(c, c.controlPlanes[0], &corev1.Secret{}).Data["value"], []byte(old.Secrets.SecretboxEncryptionSecret))).To(BeTrue())
	c.until("the old key to go again", func() bool { return !hasOldKey(c.controlPlanes[0]) && c.caPhase() == "" })
}

func (c *cluster) stored() *clusterv1.Cluster {
	return scenario.Get(c, scenario.Cluster, &clusterv1.Cluster{})
}

func (c *cluster) setEndpoint(endpoint clusterv1.APIEndpoint) {
	c.eventually(func(g Gomega) { g.Expect(apiendpoint.Of(c.stored()).InUse).NotTo(BeEmpty()) })

	changed := c.stored()
	before := changed.DeepCopy()
	changed.Spec.ControlPlaneEndpoint = endpoint
	c.Expect(c.Client.Patch(c.Ctx, changed, client.MergeFrom(before))).To(Succeed())
}

// anotherEndpoint starts a second load balancer for the API servers.
func (c *cluster) anotherEndpoint() clusterv1.APIEndpoint {
	balancer, err := c.World().NewEndpoint("6443")
	c.Expect(err).NotTo(HaveOccurred())
	c.t.Cleanup(func() { _ = balancer.Close() })

	return apiendpoint.Parse(balancer.URL())
}

func (c *cluster) movePhase() phases.Phase { return apiendpoint.Of(c.stored()).Phase }

// use asserts that the nodes and the kubeconfig have an endpoint.
func (c *cluster) use(endpoint clusterv1.APIEndpoint) {
	c.t.Helper()
	c.Expect(c.WorkloadConfig().Host).To(Equal(apiendpoint.URL(endpoint)))

	for _, name := range c.all() {
		c.Expect(c.configOf(name).K8sClusterConfig().ClusterEndpoint().String()).To(Equal(apiendpoint.URL(endpoint)), name)
	}
}

func (c *cluster) awaitsConsentToDrop() {
	c.until("the question", func() bool { return strings.Contains(c.plan().Message, "both endpoints work") })
}

// This test replaces the manager that all tests share, so it is not parallel.
func TestEndpointMovesDespiteKillsAndNodesThatAreOff(t *testing.T) {
	c := newCluster(t, shape{controlPlanes: 3, workers: 1, talos: talos114})
	c.Watch.Pause(invariants.Disturbances)

	old, moved := c.stored().Spec.ControlPlaneEndpoint, c.anotherEndpoint()
	c.addPodWithToken("agent", "--server="+apiendpoint.URL(old))

	c.setEndpoint(moved)
	c.disturb(c.controlPlanes, phases.Accept, c.movePhase)
	c.disturb(c.workers, phases.Issue, c.movePhase)
	c.awaitsConsentToDrop()
	c.use(moved)

	c.reports(controlplanev1.EndpointMoveBlockedReason, "still named it: Pod default/agent")
	c.Accept(c.plan().Message)
	c.disturb(c.controlPlanes, phases.Drop, c.movePhase)
	c.until("the end", func() bool { return c.movePhase() == "" })
	c.upToDate()

	for _, name := range c.all() {
		c.Expect(string(c.Node(name).ActiveConfig())).NotTo(ContainSubstring(old.Host+":"), name)
	}

	c.Expect(c.ControlPlane().Annotations).NotTo(HaveKey(controlplanev1.ConsentsAnnotation))
	c.joins(talos114)
	c.use(moved)
}

func TestEndpointThatIsUnprovenOrRevertedLeavesTheNodesAsTheyWere(t *testing.T) {
	c := parallel(t, shape{workers: 1, talos: talos114})
	old, moved := c.stored().Spec.ControlPlaneEndpoint, c.anotherEndpoint()
	before := c.configs()

	reverts := func() {
		c.setEndpoint(old)
		c.until("the way back", func() bool { return c.movePhase() == "" })
		c.upToDate()
		c.use(old)
	}

	c.Step("nothing serves the cluster there", func() {
		c.setEndpoint(clusterv1.APIEndpoint{Host: c.Node("w1").Address(), Port: 50000})
		c.reports(controlplanev1.EndpointMoveBlockedReason, "has not started", "finds no API server of this cluster")
		c.Expect(c.configs()).To(Equal(before))
		reverts()
	})

	c.Step("a node cannot reach it", func() {
		c.Node("w1").SetFaults(talossim.Faults{DeadServer: moved.Host})
		c.setEndpoint(moved)
		c.reports(controlplanev1.EndpointMoveBlockedReason, "phase 1 of 3", "Machine w1 has not been able to connect")
		c.use(old)
		reverts()
	})

	c.Step("the edit is reverted after the switch", func() {
		c.Node("w1").SetFaults(talossim.Faults{})
		c.setEndpoint(moved)
		c.awaitsConsentToDrop()
		c.use(moved)
		reverts()
		c.Expect(c.configs()).To(Equal(before))
	})
}
