// SPDX-License-Identifier: Apache-2.0

package talossim

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/siderolabs/talos/pkg/machinery/constants"
	"github.com/siderolabs/talos/pkg/machinery/resources/k8s"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/client-go/rest"
	"k8s.io/component-helpers/scheduling/corev1/nodeaffinity"
	utilyaml "sigs.k8s.io/cluster-api/util/yaml"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// workloadManifest is Talos' template for a component, reduced to its identity, image and volumes. The arguments are
// kind, name, label, image and volumes.
const workloadManifest = `
apiVersion: v1
kind: ServiceAccount
metadata: {name: %[2]s, namespace: kube-system}
---
apiVersion: apps/v1
kind: %[1]s
metadata: {name: %[2]s, namespace: kube-system, labels: {k8s-app: %[3]s}}
spec:
  selector: {matchLabels: {k8s-app: %[3]s}}
  template:
    metadata: {labels: {k8s-app: %[3]s}}
    spec:
      serviceAccountName: %[2]s
      tolerations: [{operator: Exists}]
      containers: [{name: %[2]s, image: %[4]q}]
      volumes: [%[5]s]
`

// The ConfigMaps with the API server's address for kube-proxy, and with Flannel's backend. Flannel itself is left out.
const (
	kubeconfigManifest = `
apiVersion: v1
kind: ConfigMap
metadata: {name: kubeconfig-in-cluster, namespace: kube-system}
data: {kubeconfig: '{apiVersion: v1, clusters: [{name: local, cluster: {server: %q}}]}'}
`
	flannelManifest = `
apiVersion: v1
kind: ConfigMap
metadata: {name: kube-flannel-cfg, namespace: kube-system}
data: {net-conf.json: '{"Backend": {"Type": %q, "Port": %d}}'}
`
)

// manifests returns the bootstrap manifests of a control-plane node. Source: Talos,
// internal/app/machined/pkg/controllers/k8s/manifest.go.
func (c *nodeConfig) manifests(w *World) []*k8s.Manifest {
	if !c.controlPlane() {
		return nil
	}
	var all []*k8s.Manifest
	add := func(id, text string) {
		objects, err := utilyaml.ToUnstructured([]byte(text))
		if err != nil {
			return // Talos only logs an invalid inline manifest.
		}
		manifest := k8s.NewManifest(k8s.ControlPlaneNamespaceName, id)
		for _, object := range objects {
			manifest.TypedSpec().Items = append(manifest.TypedSpec().Items, k8s.SingleManifest{Object: object.Object})
		}
		all = append(all, manifest)
	}
	server := c.K8sClusterConfig().ClusterEndpoint().String()
	if prism := c.K8sKubePrismConfig(); prism != nil {
		server = fmt.Sprint("https://127.0.0.1:", prism.Port())
	}
	add("11-kube-config-in-cluster", fmt.Sprintf(kubeconfigManifest, server))
	if flannel := c.K8sFlannelCNIConfig(); flannel != nil {
		add("05-flannel", fmt.Sprintf(flannelManifest, flannel.BackendType(), flannel.BackendPort().ValueOrZero()))
	}
	if proxy := c.K8sProxyConfig(); proxy != nil && proxy.Enabled() {
		add("10-kube-proxy", fmt.Sprintf(workloadManifest, "DaemonSet", "kube-proxy", "kube-proxy", proxy.Image(),
			"{name: kubeconfig, configMap: {name: kubeconfig-in-cluster}}"))
	}
	if dns := c.K8sCoreDNSConfig(); dns != nil && dns.Enabled() {
		add("11-core-dns", fmt.Sprintf(workloadManifest, "Deployment", "coredns", "kube-dns", dns.Image(), ""))
	}
	for _, external := range c.K8sExternalManifestConfigs() {
		if text, ok := w.published.Load(external.URL()); ok {
			add("99-"+external.Name(), fmt.Sprint(text))
		}
	}
	for _, inline := range c.K8sInlineManifestConfigs() {
		add("99-"+inline.Name(), inline.Contents())
	}
	return all
}

// Publish lets the nodes download an extra manifest. Any other URL yields no Manifest resource. Source: Talos'
// k8s.ExtraManifestController.
func (w *World) Publish(url, manifest string) { w.published.Store(url, manifest) }

// runManifests applies the manifests of each config once, and schedules their pods, on the node that runs the controller manager.
func (b *boot) runManifests() {
	ticker := time.NewTicker(podRestart)
	defer ticker.Stop()
	var admin client.Client
	var applied *nodeConfig
	for {
		select {
		case <-b.ctx.Done():
			return
		case <-ticker.C:
		}
		if !b.control.leads.Load() || !b.runningPods()[k8s.APIServerID].ready {
			continue
		}
		if config := b.config(); config != applied {
			var err error
			if admin, err = config.adminClient(b.node); err != nil {
				b.node.fail(err)
				return
			}
			if createMissing(b.ctx, admin, config.manifests(b.node.world)) == nil {
				applied = config
			}
		}
		if b.node.world.options.Full {
			scheduleSystemPods(b.ctx, admin)
		}
	}
}

func (c *nodeConfig) adminClient(n *Node) (client.Client, error) {
	ca := c.K8sAPIServerCAConfig().IssuingCA()
	pair, err := clientPair(ca, "talos", "system:masters")
	if err != nil {
		return nil, err
	}
	return client.New(&rest.Config{
		Host: "https://" + c.serverAddress(n.address), QPS: -1, Timeout: 10 * time.Second, WarningHandler: rest.NoWarnings{},
		Dial:            n.world.clientDialer(),
		TLSClientConfig: rest.TLSClientConfig{CAData: ca.Crt, CertData: pair.CrtPEM, KeyData: pair.KeyPEM},
	}, client.Options{})
}

// createMissing never updates an existing object. Source: Talos, internal/app/machined/pkg/controllers/k8s/manifest_apply.go.
func createMissing(ctx context.Context, c client.Client, manifests []*k8s.Manifest) error {
	var errs []error
	for _, manifest := range manifests {
		for _, item := range manifest.TypedSpec().Items {
			err := c.Create(ctx, &unstructured.Unstructured{Object: item.Object}, client.FieldOwner(constants.KubernetesFieldManagerName))
			errs = append(errs, client.IgnoreAlreadyExists(err))
		}
	}
	return errors.Join(errs...)
}

// scheduleSystemPods binds each pod of kube-proxy and CoreDNS to the first Node that fits. The next tick retries failures.
func scheduleSystemPods(ctx context.Context, c client.Client) {
	pods := &corev1.PodList{}
	nodes := &corev1.NodeList{}
	unplaced := client.MatchingFields{"spec.nodeName": ""}
	if c.List(ctx, pods, client.InNamespace(systemNamespace), client.HasLabels{"k8s-app"}, unplaced) != nil || len(pods.Items) == 0 || c.List(ctx, nodes) != nil {
		return
	}
	ofCondition := func(taint corev1.Taint) bool { return strings.HasPrefix(taint.Key, "node.kubernetes.io/") }
	for _, pod := range pods.Items {
		fits := func(node corev1.Node) bool {
			matches, _ := nodeaffinity.GetRequiredNodeAffinity(&pod).Match(&node)
			return matches && (pod.Labels["k8s-app"] == "kube-proxy" || !slices.ContainsFunc(node.Spec.Taints, ofCondition))
		}
		if i := slices.IndexFunc(nodes.Items, fits); i >= 0 {
			_ = c.SubResource("binding").Create(ctx, &pod, &corev1.Binding{
				ObjectMeta: metav1.ObjectMeta{Name: pod.Name}, Target: corev1.ObjectReference{Kind: "Node", Name: nodes.Items[i].Name},
			})
		}
	}
}
