// SPDX-License-Identifier: Apache-2.0

package realtalos_test

import (
	"context"
	"crypto/sha256"
	"fmt"
	"regexp"
	"strings"
	"time"

	"github.com/cosi-project/runtime/pkg/safe"
	"github.com/cosi-project/runtime/pkg/state"
	. "github.com/onsi/gomega"
	talosclient "github.com/siderolabs/talos/pkg/machinery/client"
	configres "github.com/siderolabs/talos/pkg/machinery/resources/config"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
	"github.com/maesh-dev/ichor/test/framework/builder"
	"github.com/maesh-dev/ichor/test/framework/invariants"
	"github.com/maesh-dev/ichor/test/framework/stage"
)

const (
	controlPlaneRole = "layer: Role, role: ControlPlane, "
	workerRole       = "layer: Role, role: Worker, "

	// deadMirrorHost is the node itself, which serves no registry.
	deadMirrorHost = "127.0.0.1"

	// talosTimeout bounds one call of the test to a node.
	talosTimeout = 10 * time.Second
)

var insistID = regexp.MustCompile(`clusterctl ichor accept ([\w-]+)`)

// change describes a TalosConfigPatch. The steps in this file use harmful changes that leave every process healthy.
type change struct {
	name string

	// allow lists the validation rules to override, because they would reject the patch before any node sees it.
	allow string

	// spec holds fields of the patch's spec. before114 replaces it for older config contracts.
	spec, before114 string
}

// etcdFirewall returns a change whose firewall rules block etcd's ports but allow the other cluster traffic.
// Established etcd connections survive it.
func etcdFirewall(name string) change {
	return change{name: name, allow: "firewall", spec: controlPlaneRole + `documents: [
{kind: NetworkDefaultActionConfig, networkDefaultActionConfig: {ingress: block}},
{kind: NetworkRuleConfig, networkRuleConfig: {name: ` + name + `, portSelector: {ports: [50000, 50001, 6443, 10250], protocol: tcp}, ingress: [{subnet: 0.0.0.0/0}]}},
{kind: NetworkRuleConfig, networkRuleConfig: {name: vxlan, portSelector: {ports: [4789], protocol: udp}, ingress: [{subnet: 0.0.0.0/0}]}}]`}
}

func (r *run) etcdFirewall() { r.takesBack(etcdFirewall("etcd-firewall")) }

func (r *run) vipRemoved() {
	r.needsRealNodes("the simulated endpoint does not follow the virtual IP")
	r.takesBack(change{name: "vip-removed", allow: "endpoint-vip", spec: `layer: Machine, priority: 10,
machineSelector: {matchExpressions: [{key: cluster.x-k8s.io/control-plane, operator: Exists}]}, deletions: [{kind: Layer2VIPConfig, name: "` + r.vip + `"}]`})
}

func (r *run) noNodeAuthorizer() {
	if r.before114() {
		r.T.Skip("before config contract v1.14, Talos always adds the Node authorizer")
	}

	r.takesBack(change{name: "no-node-authorizer", allow: "required-document", spec: controlPlaneRole + `deletions: [{kind: KubeAuthorizerConfig, name: node}]`})
}

func (r *run) kubeletEviction() {
	const config = `{evictionHard: {nodefs.available: 99%}}`

	r.takesBack(change{
		name:      "kubelet-eviction",
		spec:      workerRole + `documents: [{kind: KubeletConfig, kubeletConfig: {config: ` + config + `}}]`,
		before114: workerRole + `documents: [{kind: Config, config: {machine: {kubelet: {extraConfig: ` + config + `}}}}]`,
	})
}

func (r *run) nodeIP() {
	const nodeIP = `{nodeIP: {validSubnets: [192.0.2.0/24]}}`

	r.takesBack(change{
		name:      "node-ip",
		spec:      workerRole + `documents: [{kind: KubeNodeConfig, kubeNodeConfig: ` + nodeIP + `}]`,
		before114: workerRole + `documents: [{kind: Config, config: {machine: {kubelet: ` + nodeIP + `}}}]`,
	})
}

func (r *run) deadMirror() {
	active, _, err := r.configsOf(r.addresses[0])
	r.Expect(err).NotTo(HaveOccurred())

	// Delete the registry mirror's existing endpoints, which come from the -patches flag. Merging would otherwise append
	// the dead endpoint to the working ones.
	var deletions []string

	if mirror, found := active.Config().RegistryMirrorConfigs()["*"]; found {
		for _, endpoint := range mirror.Endpoints() {
			deletions = append(deletions, `{kind: RegistryMirrorConfig, name: "*", path: "/endpoints/url=`+strings.ReplaceAll(endpoint.Endpoint(), "/", "~1")+`"}`)
		}
	}

	r.takesBack(change{name: "dead-mirror", spec: `layer: Cluster, priority: 10, deletions: [` + strings.Join(deletions, ", ") + `],
documents: [{kind: RegistryMirrorConfig, registryMirrorConfig: {name: "*", endpoints: [{url: "http://` + deadMirrorHost + `:5999"}], skipFallback: true}}]`})
}

// validFlag rolls out a valid component flag. It keeps the patch, because later steps would have to wait for its removal.
func (r *run) validFlag() {
	previous := r.configs()

	r.start(change{
		name:      "valid-flag",
		spec:      controlPlaneRole + `documents: [{kind: KubeAPIServerConfig, kubeAPIServerConfig: {extraArgs: {event-ttl: [2h]}}}]`,
		before114: controlPlaneRole + `documents: [{kind: Config, config: {cluster: {apiServer: {extraArgs: {event-ttl: [2h]}}}}}]`,
	})
	r.reachesControlPlane(previous)
}

// managerDown stops the manager while an API server restarts for a harmless change. Talos undoes the unconfirmed
// change, and Ichor must report the missed confirmation as the cause, not the change itself.
func (r *run) managerDown() {
	const (
		patch = "manager-down"
		flag  = `{extraArgs: {min-request-timeout: ["1700"]}}`
	)

	r.needsRealNodes("a simulated API server restarts too quickly")

	previous := r.configs()
	summary := func(g Gomega) string { return r.Summary(g).Message }

	defer r.remove(patch)

	started := r.start(change{
		name:      patch,
		spec:      controlPlaneRole + `documents: [{kind: KubeAPIServerConfig, kubeAPIServerConfig: ` + flag + `}]`,
		before114: controlPlaneRole + `documents: [{kind: Config, config: {cluster: {apiServer: ` + flag + `}}}]`,
	})

	r.Eventually(summary).Should(ContainSubstring("is not ready"))
	r.withoutManager(func() {
		r.Expect(r.configs()).NotTo(Equal(previous))
		r.Eventually(r.readConfigs).Should(Equal(previous))
	})
	r.T.Logf("Talos reverted the change %v after the patch was created", since(started))
	r.Eventually(summary).Should(ContainSubstring("reverted the change"))
	r.Expect(summary(r)).To(ContainSubstring("manager did not confirm the change in time"))
	r.returnsTo(previous, patch)
}

func (r *run) withoutManager(do func()) {
	r.Expect(suite.StopControlPlane()).To(Succeed())

	defer func() { r.Expect(suite.StartControlPlane(context.WithoutCancel(r.Ctx))).To(Succeed()) }()

	do()
}

// insistedFirewall forces a harmful firewall patch onto all control-plane nodes, and deletes it while etcd still has quorum.
func (r *run) insistedFirewall() {
	previous := r.insistOn(etcdFirewall("insisted-firewall"))

	r.returnsTo(previous, "insisted-firewall")
}

func (r *run) lostQuorum() {
	if r.inContainers && *restartCommand == "" {
		r.T.Skip("a container rejects Reboot, and Talos does not restart etcd on request; set -restart-command")
	}

	r.needsRealNodes("simulated firewalls do not separate etcd members")

	defer r.Watch.Pause(invariants.Quorum)()

	endpoint := r.WorkloadConfig()

	previous := r.insistOn(etcdFirewall("lost-quorum"))

	for _, address := range r.addresses[1:3] {
		r.restart(address)
	}

	r.Eventually(ready).WithArguments(r.Ctx, endpoint).ShouldNot(Succeed())
	r.Eventually(r.readConfigs).Should(HaveLen(len(previous)))
	r.Consistently(ready).WithArguments(r.Ctx, endpoint).WithTimeout(r.observation).WithPolling(time.Second).ShouldNot(Succeed(), "the quorum must stay lost")

	deleted := time.Now()

	r.Delete(&bootstrapv1.TalosConfigPatch{}, "lost-quorum")
	r.Eventually(ready).WithArguments(r.Ctx, endpoint).Should(Succeed())
	r.T.Logf("The endpoint returned %v after the patch was deleted", since(deleted))
	r.returnsTo(previous, "lost-quorum")
}

// takesBack requires that Ichor reverts a harmful patch while it still exists, and does not try the change again.
func (r *run) takesBack(c change) {
	previous := r.configs()

	defer r.remove(c.name)

	r.isTakenBack(c, previous)
	r.Consistently(r.readConfigs).WithTimeout(r.observation).WithPolling(time.Second).Should(Equal(previous))
	r.returnsTo(previous, c.name)
}

// isTakenBack waits until a change has been reverted, and returns the ID with which a user can force it.
func (r *run) isTakenBack(c change, previous map[string]string) (id string) {
	started := r.start(c)

	r.Eventually(func(g Gomega) {
		summary := r.Summary(g)
		g.Expect(summary.Reason).To(Equal(controlplanev1.OperationFailedReason), summary.Message)
		g.Expect(summary.Message).To(MatchRegexp(insistID.String()))
		g.Expect(r.readConfigs()).To(Equal(previous))
		g.Expect(r.Leases(g)).To(BeEmpty())
		r.nodesAreHealthy(g)

		id = insistID.FindStringSubmatch(summary.Message)[1]
	}).Should(Succeed())
	r.T.Logf("All nodes were healthy on their previous config %v after the patch was created", since(started))

	return id
}

// insistOn forces Ichor to apply a harmful change to the control-plane nodes, and returns the checksums of their
// previous configs.
func (r *run) insistOn(c change) map[string]string {
	previous := r.configs()

	r.T.Cleanup(func() { r.remove(c.name) })

	id := r.isTakenBack(c, previous)

	r.Accept(prose.Command("accept", id))
	r.Eventually(r.readConfigs).ShouldNot(Equal(previous))
	r.reachesControlPlane(previous)

	return previous
}

// reachesControlPlane requires that all control-plane nodes get a new config and keep it.
func (r *run) reachesControlPlane(previous map[string]string) {
	started := time.Now()

	r.Eventually(func(g Gomega) {
		summary := r.Summary(g)

		current, err := r.readConfigs()
		g.Expect(err).NotTo(HaveOccurred())

		for _, address := range r.addresses[:3] {
			g.Expect(current[address]).NotTo(Equal(previous[address]), "config of %s: %s", address, summary.Message)
		}
	}).Should(Succeed())
	r.settle()
	r.T.Logf("The control plane was up to date after %v", since(started))

	current := r.configs()
	r.Consistently(r.readConfigs).WithTimeout(r.watch).WithPolling(time.Second).Should(Equal(current))

	for _, address := range r.addresses[:3] {
		r.Expect(current[address]).NotTo(Equal(previous[address]), "config of %s", address)
	}
}

func (r *run) returnsTo(previous map[string]string, patch string) {
	started := time.Now()

	r.remove(patch)
	r.Eventually(r.readConfigs).Should(Equal(previous))
	r.settle()
	r.Eventually(r.nodesAreHealthy).Should(Succeed())
	r.Expect(r.configs()).To(Equal(previous))
	r.T.Logf("The cluster was up to date %v after the patch was deleted", since(started))
}

func (r *run) start(c change) time.Time {
	spec := c.spec
	if c.before114 != "" && r.before114() {
		spec = c.before114
	}

	r.Create(builder.Patch(cluster, c.name).With(func(patch *bootstrapv1.TalosConfigPatch) {
		r.Expect(yaml.UnmarshalStrict([]byte("{"+spec+"}"), &patch.Spec)).To(Succeed())

		if c.allow != "" {
			patch.Annotations = map[string]string{bootstrapv1.AllowAnnotation: c.allow}
		}
	}))

	return time.Now()
}

// remove deletes a patch. It also runs after a failure, so that the next step can start.
func (r *run) remove(patch string) {
	object := &bootstrapv1.TalosConfigPatch{ObjectMeta: metav1.ObjectMeta{Namespace: r.Namespace, Name: patch}}
	r.Expect(client.IgnoreNotFound(r.Client.Delete(context.WithoutCancel(r.Ctx), object))).To(Succeed())
}

func (r *run) nodesAreHealthy(g Gomega) { r.haveHealthyNodes(g, r.controlPlanes+r.workers) }

func (r *run) haveHealthyNodes(g Gomega, count int) {
	workload, err := stage.Kubernetes(r.Ctx, r.Client, r.Key(cluster))
	g.Expect(err).NotTo(HaveOccurred())

	nodes := &corev1.NodeList{}
	g.Expect(workload.List(r.Ctx, nodes)).To(Succeed())
	g.Expect(len(nodes.Items)).To(Equal(count), "Nodes")

	for _, node := range nodes.Items {
		for _, condition := range node.Status.Conditions {
			g.Expect(condition.Status == corev1.ConditionTrue).To(Equal(condition.Type == corev1.NodeReady), "Node %s: %s", node.Name, condition.Message)
		}
	}
}

func (r *run) configs() map[string]string {
	configs, err := r.readConfigs()
	r.Expect(err).NotTo(HaveOccurred())

	return configs
}

func (r *run) readConfigs() (checksums map[string]string, err error) {
	checksums = map[string]string{}

	for _, address := range r.addresses[:4] {
		if checksums[address], err = r.configOf(address); err != nil {
			return nil, err
		}
	}

	return checksums, nil
}

// configOf returns checksums of a node's active and saved config. The configs themselves hold secrets.
func (r *run) configOf(address string) (checksums string, err error) {
	active, saved, err := r.configsOf(address)
	if err != nil {
		return "", fmt.Errorf("read the config of %s: %w", address, err)
	}

	for _, config := range []*configres.MachineConfig{active, saved} {
		content, err := config.Provider().Bytes()
		if err != nil {
			return "", err
		}

		checksums += fmt.Sprintf("%.4x ", sha256.Sum256(content))
	}

	return checksums, nil
}

func (r *run) configsOf(address string) (active, saved *configres.MachineConfig, err error) {
	ctx, cancel := context.WithTimeout(r.Ctx, talosTimeout)
	defer cancel()

	node, err := stage.Talos(ctx, r.Client, r.Key(cluster), address)
	if err != nil {
		return nil, nil, err
	}
	defer node.Close() //nolint:errcheck // It is only read.

	if active, err = safe.StateGetByID[*configres.MachineConfig](ctx, node.COSI, configres.ActiveID); err != nil {
		return nil, nil, err
	}

	if saved, err = safe.StateGetByID[*configres.MachineConfig](ctx, node.COSI, configres.PersistentID); state.IsNotFoundError(err) {
		return active, active, nil
	}

	return active, saved, err
}

// restart reboots a node to break its established connections.
func (r *run) restart(address string) {
	if *restartCommand != "" {
		r.runCommand(*restartCommand, nil, address)

		return
	}

	r.Talosctl(address, func(node *talosclient.Client) error { return node.Reboot(r.Ctx) })
}

func (r *run) needsRealNodes(reason string) {
	if r.simulated {
		r.T.Skip(reason)
	}
}

func since(start time.Time) time.Duration { return time.Since(start).Round(time.Second) }
