// SPDX-License-Identifier: Apache-2.0

package talossim

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"maps"
	"runtime"
	"slices"
	"strings"
	"time"

	"github.com/siderolabs/crypto/x509"
	"github.com/siderolabs/talos/pkg/machinery/resources/k8s"
	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	coordinationclient "k8s.io/client-go/kubernetes/typed/coordination/v1"
	coreclient "k8s.io/client-go/kubernetes/typed/core/v1"
	"k8s.io/client-go/rest"
)

const (
	// kubeletTick is the default of Options.KubeletTick.
	kubeletTick = 500 * time.Millisecond
	// kubeletStatus is how often the fake kubelet updates its Node's status, and kubeletLease how often it renews its
	// lease. A real kubelet renews only every 10 seconds, but the managers' timeouts are shortened in tests too.
	kubeletStatus = 10 * time.Second
	kubeletLease  = 3 * time.Second
)

// kubelet is a fake kubelet. It registers the Node with the configured settings that the API server allows, maintains
// its status and lease, reports the node's pods as running, and terminates deleted ones. No container runs.
type kubelet struct {
	boot   *boot
	config *nodeConfig
	name   string

	nodes  coreclient.NodeInterface
	pods   func(namespace string) coreclient.PodInterface
	leases coordinationclient.LeaseInterface
	// admin is the control plane's client, with which Talos sets labels that a kubelet may not.
	admin coreclient.NodeInterface
	// cloud is the client of the platform's cloud controller manager.
	cloud coreclient.NodeInterface

	renewed, leased time.Time
}

// DelayNextKubelet delays the Node's registration in the next boot with a config, as the pull of the kubelet's image does.
func (n *Node) DelayNextKubelet(pull time.Duration) { n.kubeletPull.Store(int64(pull)) }

// runKubelet runs for the whole boot, and restarts the kubelet when its config changes.
func (b *boot) runKubelet() {
	select {
	case <-time.After(time.Duration(b.node.kubeletPull.Swap(0))):
	case <-b.ctx.Done():
		return
	}
	ticker := time.NewTicker(cmp.Or(b.node.world.options.KubeletTick, kubeletTick))
	defer ticker.Stop()
	var k *kubelet
	registered := false
	for {
		if k == nil && b.serviceRuns("kubelet") {
			k, _ = b.newKubelet()
		}
		if k != nil {
			if !registered && k.register(b.ctx) == nil {
				registered = true
				b.mu.Lock()
				b.registered = true
				b.mu.Unlock()
				b.node.world.runningChanged()
				b.publish()
			}
			if registered {
				k.tick(b.ctx)
			}
		}
		select {
		case <-b.ctx.Done():
			return
		case <-b.kubeletChanged:
			k = nil
			registered = false
		case <-ticker.C:
		}
	}
}

func (b *boot) newKubelet() (*kubelet, error) {
	c := b.config()
	ca := c.K8sAPIServerCAConfig()
	if ca == nil || len(ca.AcceptedCAs()) == 0 || c.K8sClusterConfig() == nil {
		return nil, errNoConfig
	}
	authority, err := b.kubeletIssuer(ca.AcceptedCAs())
	if err != nil {
		return nil, err
	}
	trusted := joinPEM(ca.AcceptedCAs())
	// Prefer the node's own API server if it is serving, and otherwise use the cluster endpoint. This imitates KubePrism,
	// which is on by default and lets the kubelet reach any API server.
	server := c.K8sClusterConfig().ClusterEndpoint().String()
	if b.runningPods()[k8s.APIServerID].serving {
		server = "https://" + c.serverAddress(b.node.address)
	}
	name := c.nodename(b.node)
	core, coordination, err := b.node.world.kubernetesClients(authority, trusted, server, "system:node:"+name, "system:nodes")
	if err != nil {
		return nil, err
	}
	k := &kubelet{boot: b, config: c, name: name, nodes: core.Nodes(), pods: core.Pods, leases: coordination.Leases(corev1.NamespaceNodeLease)}
	cloud, _, err := b.node.world.kubernetesClients(authority, trusted, server, "cloud-controller-manager", "system:masters")
	if err != nil {
		return nil, err
	}
	k.admin = k.nodes
	k.cloud = cloud.Nodes()
	if c.controlPlane() {
		admin, _, err := b.node.world.kubernetesClients(authority, trusted, server, "talos", "system:masters")
		if err != nil {
			return nil, err
		}
		k.admin = admin.Nodes()
	}
	return k, nil
}

// kubeletIssuer returns the CA of the kubelet's client certificate. The kubelet keeps that certificate while its own
// node accepts the CA, and only then requests another. Source: Talos, refreshKubeletCerts in
// internal/app/machined/pkg/controllers/k8s/kubelet_service.go.
func (b *boot) kubeletIssuer(accepted []*x509.PEMEncodedCertificate) (*x509.CertificateAuthority, error) {
	if kept := b.node.kubeletCA.Load(); kept != nil && bytes.Contains(joinPEM(accepted), kept.CrtPEM) {
		return kept, nil
	}
	signing := slices.IndexFunc(accepted, func(ca *x509.PEMEncodedCertificate) bool { return b.node.world.knows(ca.Crt) })
	issuer, err := b.node.world.authority(b.ctx, accepted[max(signing, 0)].Crt)
	b.node.kubeletCA.Store(issuer)
	return issuer, err
}

// KubeletIssuer returns the PEM certificate of the CA that has signed the kubelet's client certificate, or nil.
func (n *Node) KubeletIssuer() []byte {
	if ca := n.kubeletCA.Load(); ca != nil {
		return ca.CrtPEM
	}
	return nil
}

func (w *World) kubernetesClients(ca *x509.CertificateAuthority, trusted []byte, server, user, group string,
) (*coreclient.CoreV1Client, *coordinationclient.CoordinationV1Client, error) {
	pair, err := signClient(ca, user, group)
	if err != nil {
		return nil, nil, err
	}
	config := &rest.Config{
		Host: server, QPS: -1, Timeout: 10 * time.Second, Dial: w.clientDialer(),
		TLSClientConfig: rest.TLSClientConfig{CAData: trusted, CertData: pair.CrtPEM, KeyData: pair.KeyPEM},
	}
	shared, err := rest.HTTPClientFor(config)
	if err != nil {
		return nil, nil, err
	}

	core, err := coreclient.NewForConfigAndClient(config, shared)
	if err != nil {
		return nil, nil, err
	}
	coordination, err := coordinationclient.NewForConfigAndClient(config, shared)
	return core, coordination, err
}

// register creates or adopts the Node, and updates it.
func (k *kubelet) register(ctx context.Context) error {
	_, err := k.nodes.Create(ctx, k.wanted(), metav1.CreateOptions{})
	if err != nil && !apierrors.IsAlreadyExists(err) {
		return err
	}
	if err := k.updateStatus(ctx); err != nil {
		return err
	}
	k.own(ctx)
	if !k.boot.hasRegistered() {
		k.uncordon(ctx)
	}
	return k.initialize(ctx)
}

// hasRegistered reports whether the kubelet has registered the Node in this boot.
func (b *boot) hasRegistered() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.registered
}

// uninitializedTaint is what the kubelet of a node with an external cloud provider registers with.
const uninitializedTaint = "node.cloudprovider.kubernetes.io/uninitialized"

// initialize acts as the cloud controller manager for a new Node: it sets the immutable provider ID and removes the
// uninitialized taint.
func (k *kubelet) initialize(ctx context.Context) error {
	id := k.boot.node.options.ProviderID
	if id == "" {
		return nil
	}
	node, err := k.cloud.Get(ctx, k.name, metav1.GetOptions{})
	if err != nil {
		return err
	}
	changed := node.DeepCopy()
	if changed.Spec.ProviderID == "" {
		changed.Spec.ProviderID = id
	}
	changed.Spec.Taints = slices.DeleteFunc(changed.Spec.Taints, func(taint corev1.Taint) bool { return taint.Key == uninitializedTaint })
	if equality.Semantic.DeepEqual(node.Spec, changed.Spec) {
		return nil
	}
	_, err = k.cloud.Update(ctx, changed, metav1.UpdateOptions{})
	return err
}

// managedAttachAnnotation marks a Node whose volumes the attach-detach controller attaches, which is the default.
const managedAttachAnnotation = "volumes.kubernetes.io/controller-managed-attach-detach"

// wanted returns the Node that a kubelet would register.
func (k *kubelet) wanted() *corev1.Node {
	node := &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: k.name, Labels: map[string]string{
		corev1.LabelHostname: k.name, corev1.LabelOSStable: "linux", corev1.LabelArchStable: runtime.GOARCH,
	}, Annotations: map[string]string{
		// Without this annotation, the attach-detach controller would leave the node's volumes to the kubelet.
		managedAttachAnnotation: "true",
	}}}
	args := k.config.K8sKubeletConfig().ExtraArgs()
	if ids := args["provider-id"]; len(ids) > 0 {
		node.Spec.ProviderID = ids[0]
	}
	if slices.Equal(args["cloud-provider"], []string{"external"}) {
		node.Spec.Taints = append(node.Spec.Taints, corev1.Taint{
			Key: uninitializedTaint, Value: "true", Effect: corev1.TaintEffectNoSchedule,
		})
	}
	if settings := k.config.K8sNodeConfig(); settings != nil {
		taints := settings.Taints()
		for _, key := range slices.Sorted(maps.Keys(taints)) {
			value, effect, found := strings.Cut(taints[key], ":")
			if !found {
				value = ""
				effect = taints[key]
			}
			node.Spec.Taints = append(node.Spec.Taints, corev1.Taint{Key: key, Value: value, Effect: corev1.TaintEffect(effect)})
		}
	}
	return node
}

// updateStatus writes the machine's current state to the Node.
func (k *kubelet) updateStatus(ctx context.Context) error {
	node, err := k.nodes.Get(ctx, k.name, metav1.GetOptions{})
	if err != nil {
		return err
	}
	b := k.boot
	now := metav1.Now()
	node.Status.Addresses = []corev1.NodeAddress{
		{Type: corev1.NodeInternalIP, Address: b.node.address},
		{Type: corev1.NodeHostName, Address: k.config.hostname(b.node)},
	}
	node.Status.NodeInfo = corev1.NodeSystemInfo{
		MachineID: strings.ReplaceAll(b.node.uuid, "-", ""), SystemUUID: b.node.uuid, BootID: b.id,
		KernelVersion: "6.18.0-talos", OSImage: fmt.Sprintf("Talos (%s)", b.image.version), OperatingSystem: "linux",
		Architecture: runtime.GOARCH, ContainerRuntimeVersion: "containerd://2.1.0", KubeletVersion: k.config.kubernetesVersion(),
	}
	node.Status.Capacity = corev1.ResourceList{
		corev1.ResourceCPU: resource.MustParse("4"), corev1.ResourceMemory: resource.MustParse("8Gi"), corev1.ResourcePods: resource.MustParse("110"),
	}
	node.Status.Allocatable = node.Status.Capacity
	node.Status.Conditions = k.conditions(node.Status.Conditions, now)
	_, err = k.nodes.UpdateStatus(ctx, node, metav1.UpdateOptions{})

	return err
}

// conditions returns the Node conditions that a kubelet reports.
func (k *kubelet) conditions(before []corev1.NodeCondition, now metav1.Time) []corev1.NodeCondition {
	ready := corev1.ConditionTrue
	if k.boot.nodeNotReady() {
		ready = corev1.ConditionFalse
	}
	conditions := []corev1.NodeCondition{
		{Type: corev1.NodeMemoryPressure, Status: corev1.ConditionFalse},
		{Type: corev1.NodeDiskPressure, Status: corev1.ConditionStatus(boolWord(k.config.diskPressure()))},
		{Type: corev1.NodePIDPressure, Status: corev1.ConditionFalse},
		{Type: corev1.NodeReady, Status: ready},
	}
	for i := range conditions {
		c := &conditions[i]
		c.Reason = "Simulated"
		c.Message = "no kubelet runs here"
		c.LastHeartbeatTime = now
		c.LastTransitionTime = now
		for _, old := range before {
			if old.Type == c.Type && old.Status == c.Status {
				c.LastTransitionTime = old.LastTransitionTime
			}
		}
	}
	// Like a real kubelet, keep the Node conditions that other controllers have added.
	for _, old := range before {
		if !slices.ContainsFunc(conditions, func(c corev1.NodeCondition) bool { return c.Type == old.Type }) {
			conditions = append(conditions, old)
		}
	}
	return conditions
}

// tick runs the fake kubelet's periodic work that is due, such as syncing pods and renewing its lease. Work that fails
// is retried at the next tick.
func (k *kubelet) tick(ctx context.Context) {
	k.syncPods(ctx)
	if err := k.boot.node.LabelError(); err != nil && !apierrors.IsForbidden(err) {
		k.own(ctx)
	}
	if time.Since(k.leased) >= kubeletLease && k.renewLease(ctx) == nil {
		k.leased = time.Now()
	}
	if time.Since(k.renewed) >= kubeletStatus && k.updateStatus(ctx) == nil {
		k.renewed = time.Now()
	}
}

func (k *kubelet) renewLease(ctx context.Context) error {
	spec := coordinationv1.LeaseSpec{
		HolderIdentity: new(k.name), LeaseDurationSeconds: new(int32(40)), RenewTime: &metav1.MicroTime{Time: time.Now()},
	}
	lease, err := k.leases.Get(ctx, k.name, metav1.GetOptions{})
	if apierrors.IsNotFound(err) {
		_, err = k.leases.Create(ctx, &coordinationv1.Lease{ObjectMeta: metav1.ObjectMeta{Name: k.name}, Spec: spec}, metav1.CreateOptions{})
		return err
	}
	if err != nil {
		return err
	}
	lease.Spec = spec
	_, err = k.leases.Update(ctx, lease, metav1.UpdateOptions{})
	return err
}

// syncPods marks the node's pods as running, completes the deletion of terminating ones, and mirrors the static pods.
func (k *kubelet) syncPods(ctx context.Context) {
	list, err := k.pods("").List(ctx, metav1.ListOptions{FieldSelector: "spec.nodeName=" + k.name})
	if err != nil {
		return
	}
	mirrored := map[string]*corev1.Pod{}
	for _, pod := range list.Items {
		switch {
		case pod.DeletionTimestamp != nil:
			if !k.boot.node.Faults().PodsLinger {
				k.remove(ctx, &pod)
			}
		case pod.Annotations[corev1.MirrorPodAnnotationKey] != "":
			mirrored[pod.Name] = &pod
		case pod.Status.Phase == corev1.PodPending:
			k.showRunning(ctx, &pod)
		case pod.Status.Phase == corev1.PodRunning && k.config.diskPressure():
			k.evictForPressure(ctx, &pod)
		}
	}
	k.mirror(ctx, mirrored)
}

// showRunning marks a pod's containers as started and ready. The next tick retries failures.
func (k *kubelet) showRunning(ctx context.Context, pod *corev1.Pod) {
	if slices.ContainsFunc(pod.Spec.Containers, func(c corev1.Container) bool { return k.boot.pullForPod(c.Image) != nil }) {
		return
	}
	now := metav1.Now()
	updated := pod.DeepCopy()
	updated.Status.Phase = corev1.PodRunning
	updated.Status.StartTime = &now
	updated.Status.HostIP, updated.Status.PodIP = k.boot.node.address, k.boot.node.address
	updated.Status.Conditions = slices.DeleteFunc(updated.Status.Conditions, func(c corev1.PodCondition) bool {
		return c.Type == corev1.PodReady || c.Type == corev1.ContainersReady || c.Type == corev1.PodInitialized
	})
	for _, condition := range []corev1.PodConditionType{corev1.PodInitialized, corev1.ContainersReady, corev1.PodReady} {
		updated.Status.Conditions = append(updated.Status.Conditions, corev1.PodCondition{Type: condition, Status: corev1.ConditionTrue, LastTransitionTime: now})
	}
	_, _ = k.pods(pod.Namespace).UpdateStatus(ctx, updated, metav1.UpdateOptions{})
}

func (k *kubelet) remove(ctx context.Context, pod *corev1.Pod) {
	options := metav1.DeleteOptions{GracePeriodSeconds: new(int64(0)), Preconditions: metav1.NewUIDPreconditions(string(pod.UID))}
	_ = k.pods(pod.Namespace).Delete(ctx, pod.Name, options)
}
