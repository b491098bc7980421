// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package providers_test

import (
	"context"
	"slices"
	"strings"
	"testing"

	. "github.com/onsi/gomega"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/test/framework/builder"
	"github.com/maesh-dev/ichor/test/framework/invariants"
	"github.com/maesh-dev/ichor/test/framework/scenario"
	"github.com/maesh-dev/ichor/test/framework/stage"
	"github.com/maesh-dev/ichor/test/sim/longhornsim"
	"github.com/maesh-dev/ichor/test/sim/longhornsim/model"
)

var longhornExtensions = []string{"siderolabs/iscsi-tools", "siderolabs/util-linux-tools"}

var steps = map[string]func(*cluster){
	"vmotion":            (*cluster).vMotion,
	"scale":              (*cluster).scale,
	"patch":              (*cluster).patch,
	"longhorn":           (*cluster).installLonghorn,
	"kubernetes-upgrade": (*cluster).upgradeKubernetes,
	"talos-upgrade":      (*cluster).upgradeTalos,
	"evacuation":         (*cluster).evacuate,
	"remediation":        (*cluster).remediate,
	"move":               (*cluster).move,
}

// The cluster template must work with the infrastructure provider that the flags select. The test creates a cluster
// from it and runs the named steps in order.
func TestTemplate(t *testing.T) {
	names := []string{"scale", "patch", "longhorn", "kubernetes-upgrade", "talos-upgrade", "evacuation", "remediation", "move"}
	if *providerName == "vsphere" {
		names = slices.Insert(names, 0, "vmotion")
	}

	c := newCluster(t)
	c.run(c.generate("cluster-template-"+*providerName+".yaml"), names...)
}

// request sets the number of workers and the Kubernetes version, and waits for them.
func (c *cluster) request(workers int32, kubernetes string) {
	c.workers = workers
	c.kubernetes = kubernetes

	if object := scenario.Get(c, scenario.Cluster, &clusterv1.Cluster{}); object.Spec.Topology.IsDefined() {
		c.Patch(object, object.Name, func() {
			object.Spec.Topology.Version = kubernetes
			object.Spec.Topology.Workers.MachineDeployments[0].Replicas = &workers
		})
	} else {
		tcp := c.ControlPlane()
		md := &clusterv1.MachineDeployment{}
		c.Patch(tcp, tcp.Name, func() { tcp.Spec.Version = kubernetes })
		c.Settled(controlPlanes)
		c.Patch(md, scenario.Cluster+"-workers", func() {
			md.Spec.Template.Spec.Version = kubernetes
			md.Spec.Replicas = &workers
		})
	}

	c.converged()
}

func (c *cluster) scale() {
	c.request(c.workers+1, c.kubernetes)
	c.request(c.workers-1, c.kubernetes)
}

func (c *cluster) upgradeKubernetes() { c.request(c.workers, nextKubernetes) }

// inPlace requires that each machine remains, and reboots as often as given.
func (c *cluster) inPlace(reboots int, do func()) {
	boots := func(more int) map[string]int {
		counts := map[string]int{}
		for _, node := range c.hardware.Nodes() {
			counts[node.Name()] = node.Boots() + more
		}

		return counts
	}
	want := boots(reboots)

	do()
	c.converged()
	c.Expect(boots(0)).To(Equal(want))
}

func (c *cluster) patch() {
	c.inPlace(0, func() {
		c.create(c.decode(`
apiVersion: bootstrap.ichor.maesh.dev/v1alpha1
kind: TalosConfigPatch
metadata: {name: sysctl}
spec: {layer: Cluster, clusterName: c, documents: [{kind: SysctlConfig, sysctlConfig: {params: {vm.max_map_count: "262144"}}}]}`)...)

		for _, node := range c.hardware.Nodes() {
			c.Eventually(func() bool { return strings.Contains(string(node.Config()), "vm.max_map_count") }).Should(BeTrue(), node.Name())
		}
	})
}

func (c *cluster) changeImage(change func(*bootstrapv1.TalosSpec)) {
	config := &bootstrapv1.TalosClusterConfig{}

	c.inPlace(1, func() { c.Patch(config, scenario.Cluster, func() { change(&config.Spec.Talos) }) })
}

// upgradeTalos leaves the provider's image as it is, so Ichor must also upgrade each later machine.
func (c *cluster) upgradeTalos() {
	c.talos = nextTalos
	c.changeImage(func(spec *bootstrapv1.TalosSpec) { spec.Version = nextTalos })
}

// installLonghorn follows docs/how-to/longhorn.md for the workers, and adds the extensions to the provider's image too.
func (c *cluster) installLonghorn() {
	c.extensions = slices.Concat(c.extensions, longhornExtensions)
	c.hardware.schematic.Store(new(schematicID(c.extensions)))
	c.changeImage(func(spec *bootstrapv1.TalosSpec) {
		spec.Schematic.Extensions = append(spec.Schematic.Extensions, longhornExtensions...)
		spec.ImageFactory.URL = c.factory.URL
	})

	storage := scenario.LonghornStorage()
	workers := c.workerNames()
	storage.Spec.MachineSelector = &metav1.LabelSelector{MatchLabels: map[string]string{clusterv1.MachineDeploymentNameLabel: scenario.Cluster + "-workers"}}
	c.Create(builder.These{storage})

	c.longhorn = c.StartLonghorn(map[string]string{model.SettingCreateDefaultDiskLabeled: "true"}, workers...)
	c.AwaitCondition(storage, storage.Name, "DisksReady", metav1.ConditionTrue)
	c.Expect(c.longhorn.Create(c.Ctx, volume("double").On(workers...))).To(Succeed())
}

func volume(name string) *longhornsim.VolumeBuilder {
	return longhornsim.NewVolume(name).Size(256<<20, 64<<20).Claim(metav1.NamespaceDefault, name)
}

// evacuate deletes the worker that has a volume's only replica.
func (c *cluster) evacuate() {
	c.Expect(c.longhorn).NotTo(BeNil(), "needs the step longhorn")

	workers := c.workerNames()
	c.Expect(c.longhorn.Create(c.Ctx, volume("single").On(workers[0]).AttachedTo(workers[1]))).To(Succeed())

	// A MachineSet replaces a Machine only when it is gone, but the other volume needs a second node before that.
	c.request(c.workers+1, c.kubernetes)
	c.Annotate(&clusterv1.Machine{}, workers[0], clusterv1.DeleteMachineAnnotation, "")
	c.request(c.workers-1, c.kubernetes)
	c.Expect(c.workerNames()).NotTo(ContainElement(workers[0]))
}

// remediate halts the holder of the virtual IP, while its provider still reports it as powered on.
func (c *cluster) remediate() {
	victim := c.hardware.VIPHolder()

	// A template's own check waits ten minutes, and two checks would disagree.
	c.Expect(c.Client.DeleteAllOf(c.Ctx, &clusterv1.MachineHealthCheck{}, client.InNamespace(c.Namespace))).To(Succeed())
	c.Create(builder.HealthCheck(scenario.Cluster, "control-plane"))
	victim.PowerOff()
	c.Gone(&clusterv1.Machine{}, victim.Name())
	c.converged()
	c.Expect(c.ControlPlane().Status.LastRemediation.Machine).To(Equal(victim.Name()))
}

func (c *cluster) move() {
	target, err := stage.Start(context.WithoutCancel(c.Ctx), stage.Options{Farm: c.Farm, CRDs: components.CRDs, CAPIFeatureGates: gates})
	c.Expect(err).NotTo(HaveOccurred())
	c.t.Cleanup(func() { c.Expect(target.Stop()).To(Succeed()) })
	c.startProvider(target)

	c.changesNoNode(func() {
		c.Move(target)
		c.Expect(scenario.List(c, &clusterv1.MachineList{}).Items).To(BeEmpty())
		c.stopFakes()
		c.use(c.At(target))
		c.startFakes()
	})
	c.request(c.workers+1, c.kubernetes)
}

func (c *cluster) delete() {
	if c.longhorn != nil {
		c.Expect(c.longhorn.Stop()).To(Succeed())
	}

	// The machines stop a moment after the provider has released them.
	defer c.Watch.Pause(invariants.Quorum)()

	c.DeleteCluster()
	c.Eventually(func() int { return len(c.hardware.Nodes()) }).Should(BeZero(), "simulated machines")
}
