// SPDX-License-Identifier: Apache-2.0

package realtalos_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"

	. "github.com/onsi/gomega"
	"github.com/siderolabs/talos/pkg/machinery/api/common"
	machineapi "github.com/siderolabs/talos/pkg/machinery/api/machine"
	talosclient "github.com/siderolabs/talos/pkg/machinery/client"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	utilnet "k8s.io/apimachinery/pkg/util/net"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/apimachinery/pkg/util/wait"
	corev1client "k8s.io/client-go/kubernetes/typed/core/v1"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/management"
	"github.com/maesh-dev/ichor/internal/core/hosts"
)

const workloadName = "workload"

// missingEtcdImage leaves the upgrade waiting for the image. The next step provides one, and Ichor must then continue unaided.
func (r *run) missingEtcdImage() {
	r.needsMirror()
	r.prepareUpgrade()

	before := r.bootsAndPods(r)

	r.setEtcdImage("remove")
	r.requestUpgrade()
	r.awaitPlan("/etcd:", "not found")
	r.Consistently(r.bootsAndPods, r.observation).Should(ConsistOf(before))
	r.nodesAreInService(r)
}

// brokenEtcd ends with the repair and the retry, and leaves the upgrade running.
func (r *run) brokenEtcd() {
	r.needsMirror()
	r.prepareUpgrade()

	images := map[string]sets.Set[string]{}
	versions := map[string]string{}
	for _, address := range r.provisionedAddresses() {
		images[address] = r.etcdImages(address)
		versions[address] = r.versionOf(address).GetVersion().GetTag()
	}

	r.whileWriting(func() {
		r.setEtcdImage("break")
		r.requestUpgrade()
		r.awaitPlan("was rolled back", "retry")
		r.Eventually(r.Leases).Should(BeEmpty())
		r.Eventually(r.nodesAreInService).Should(Succeed())
		r.AwaitCondition(&controlplanev1.TalosControlPlane{}, controlPlane, controlplanev1.EtcdClusterHealthyCondition, metav1.ConditionTrue)
	})

	r.setEtcdImage("restore")

	for address, version := range versions {
		r.Expect(r.versionOf(address).GetVersion().GetTag()).To(Equal(version), address)

		// Talos does not pull a tag that it already has.
		for image := range r.etcdImages(address).Difference(images[address]) {
			r.Talosctl(address, func(node *talosclient.Client) error {
				_, err := node.ImageClient.Remove(r.Ctx, &machineapi.ImageServiceRemoveRequest{Containerd: systemImages(), ImageRef: image})

				return err
			})
		}
	}

	output, exit := r.Ichor("retry")
	r.Expect(exit).To(BeZero(), output)
}

func (r *run) upgradeTalos() {
	r.prepareUpgrade()

	r.whileWriting(func() {
		if *etcdImageCommand != "" {
			r.setEtcdImage("restore")
		}

		r.requestUpgrade()

		for _, host := range r.Hosts() {
			if host.Status.Phase == infrastructurev1.HostProvisioned {
				r.Eventually(r.Host).WithArguments(host.Name).Should(HaveField("Status.TalosVersion", r.toTalos))
			}
		}

		r.settle()
	})

	r.Eventually(r.nodesAreInService).Should(Succeed())
	r.Eventually(r.nodes).ShouldNot(ContainElement(HaveField("Spec.Taints", ContainElement(HaveField("Effect", corev1.TaintEffectPreferNoSchedule)))))
	r.runWorkload()
}

func (r *run) needsMirror() {
	if *etcdImageCommand == "" {
		r.T.Skip("-etcd-image-command is not set")
	}
}

func (r *run) setEtcdImage(action string) { r.runCommand(*etcdImageCommand, nil, action) }

func (r *run) prepareUpgrade() {
	if r.toTalos == "" {
		r.T.Skip("-upgrade-talos is not set")
	}

	if (hosts.Node{Platform: r.versionOf(r.provisionedAddresses()[0]).GetPlatform().GetName()}).InContainer() {
		r.T.Skip("a container has no disk to install Talos on")
	}

	if r.controlPlanes == 1 {
		object := &controlplanev1.TalosControlPlane{}
		r.Patch(object, controlPlane, func() { object.Spec.NodeOperations.AllowDowntime = new(true) })
		r.downtimeAllowed = true
	}

	r.runWorkload()
}

func (r *run) requestUpgrade() {
	config := &bootstrapv1.TalosClusterConfig{}
	r.Patch(config, cluster, func() { config.Spec.Talos.Version = r.toTalos })
}

// awaitPlan waits until the output of plan contains all parts, wherever its lines wrap, and logs it.
func (r *run) awaitPlan(parts ...string) {
	r.Eventually(func(g Gomega) {
		plan, _ := r.Ichor("plan")
		for _, part := range parts {
			g.Expect(strings.Join(strings.Fields(plan), " ")).To(ContainSubstring(part))
		}

		r.T.Log(plan)
	}).WithPolling(5 * time.Second).Should(Succeed())
}

// runWorkload creates a Deployment with a PodDisruptionBudget unless it exists, and waits for its pods.
func (r *run) runWorkload() {
	if r.simulated {
		return
	}

	manifest, err := os.ReadFile(filepath.Join("testdata", "workload.yaml"))
	r.Expect(err).NotTo(HaveOccurred())

	objects, err := management.DecodeYAML(bytes.ReplaceAll(manifest, []byte("IMAGE"), []byte(*hookImage)))
	r.Expect(err).NotTo(HaveOccurred())

	r.Eventually(func(g Gomega) {
		workload := r.Workload()
		deployment := &appsv1.Deployment{}
		for _, object := range objects {
			g.Expect(client.IgnoreAlreadyExists(workload.Create(r.Ctx, object.DeepCopy()))).To(Succeed())
		}

		g.Expect(workload.Get(r.Ctx, client.ObjectKey{Namespace: metav1.NamespaceDefault, Name: workloadName}, deployment)).To(Succeed())
		g.Expect(deployment.Status.ReadyReplicas).To(Equal(*deployment.Spec.Replicas))
	}).Should(Succeed())
}

// whileWriting creates ConfigMaps while do runs, and then requires each one that the API server has acknowledged.
func (r *run) whileWriting(do func()) {
	var writer sync.WaitGroup
	defer writer.Wait()

	ctx, stop := context.WithCancel(r.Ctx)
	defer stop()

	config := r.WorkloadConfig()
	acknowledged := sets.New[string]()
	attempts := 0

	writer.Go(func() {
		wait.Until(func() {
			attempts++

			if name := fmt.Sprint("write-", time.Now().UnixMilli()); write(r.Ctx, config, name) == nil {
				acknowledged.Insert(name)
			}
		}, probeInterval, ctx.Done())
	})

	do()
	stop()
	writer.Wait()

	r.T.Logf("The API server acknowledged %d of %d writes", len(acknowledged), attempts)
	r.Expect(acknowledged).NotTo(BeEmpty())

	stored := &corev1.ConfigMapList{}
	r.Eventually(func() error { return r.Workload().List(r.Ctx, stored, client.InNamespace(metav1.NamespaceDefault)) }).Should(Succeed())

	for _, configMap := range stored.Items {
		acknowledged.Delete(configMap.Name)
	}

	r.Expect(acknowledged).To(BeEmpty(), "lost writes")
}

func write(ctx context.Context, config *rest.Config, name string) error {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()

	httpClient, err := rest.HTTPClientFor(config)
	if err != nil {
		return err
	}

	defer utilnet.CloseIdleConnectionsFor(httpClient.Transport)

	core, err := corev1client.NewForConfigAndClient(config, httpClient)
	if err != nil {
		return err
	}

	_, err = core.ConfigMaps(metav1.NamespaceDefault).Create(ctx, &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Name: name}}, metav1.CreateOptions{})

	return err
}

func (r *run) nodes(g Gomega) []corev1.Node {
	nodes := &corev1.NodeList{}
	g.Expect(r.Workload().List(r.Ctx, nodes)).To(Succeed())

	return nodes.Items
}

func (r *run) nodesAreInService(g Gomega) {
	r.nodesAreHealthy(g)
	g.Expect(r.nodes(g)).To(HaveEach(HaveField("Spec.Unschedulable", false)))
}

// bootsAndPods returns what a reboot or a drain changes: the boot IDs, and the names of the workload's pods.
func (r *run) bootsAndPods(g Gomega) []string {
	pods := &corev1.PodList{}
	found := sets.New[string]()
	g.Expect(r.Workload().List(r.Ctx, pods, client.MatchingLabels{"app": workloadName})).To(Succeed())

	for _, pod := range pods.Items {
		found.Insert(pod.Name)
	}

	for _, node := range r.nodes(g) {
		found.Insert(node.Status.NodeInfo.BootID)
	}

	return sets.List(found)
}

func (r *run) provisionedAddresses() (addresses []string) {
	for _, host := range r.Hosts() {
		if host.Status.Phase == infrastructurev1.HostProvisioned {
			addresses = append(addresses, host.Spec.Address)
		}
	}

	return addresses
}

func (r *run) versionOf(address string) *machineapi.Version {
	var response *machineapi.VersionResponse

	r.Talosctl(address, func(node *talosclient.Client) (err error) {
		response, err = node.Version(r.Ctx)

		return err
	})

	return response.GetMessages()[0]
}

func systemImages() *common.ContainerdInstance {
	return &common.ContainerdInstance{Driver: common.ContainerDriver_CRI, Namespace: common.ContainerdNamespace_NS_SYSTEM}
}

func (r *run) etcdImages(address string) sets.Set[string] {
	names := sets.New[string]()

	r.Talosctl(address, func(node *talosclient.Client) error {
		stream, err := node.ImageClient.List(r.Ctx, &machineapi.ImageServiceListRequest{Containerd: systemImages()})
		for err == nil {
			var image *machineapi.ImageServiceListResponse
			if image, err = stream.Recv(); strings.Contains(image.GetName(), "/etcd:") {
				names.Insert(image.GetName())
			}
		}

		if errors.Is(err, io.EOF) {
			return nil
		}

		return err
	})

	return names
}
