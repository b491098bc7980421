// SPDX-License-Identifier: Apache-2.0

package controlplane_test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	. "github.com/onsi/gomega"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/utils/ptr"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util/conditions"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/management"
	"github.com/maesh-dev/ichor/test/framework/builder"
	"github.com/maesh-dev/ichor/test/framework/invariants"
	play "github.com/maesh-dev/ichor/test/framework/scenario"
	"github.com/maesh-dev/ichor/test/framework/stage"
	"github.com/maesh-dev/ichor/test/framework/tier"
	infrav1 "github.com/maesh-dev/ichor/test/sim/infrastructure/api/v1alpha1"
)

// ladder lists the Kubernetes versions that the ClusterClass upgrades through, one per minor.
var ladder = []string{"v1.34.4", "v1.35.2", "v1.36.1"}

// The cluster uses the class in templates/sim, on machines without Kubernetes. Topology and class settings reach the
// control plane and workers, and a new template in the class is rolled out.
//
// contract: a TalosControlPlaneTemplate works in a ClusterClass: dry runs are accepted, and nothing is written without a change.
func TestControlPlaneTemplateWorksInAClusterClass(t *testing.T) {
	tier.OnlyLong(t) // CI has TestTopologyUpgradePassesThroughEachMinor and TestClassVariablesReachTheMachineConfigs.

	s := parallel(t)
	s.class("Light", nil)
	s.Create(ofClass(ladder[0], "v1.14.0"))
	s.awaitControlPlane()
	s.bootstrappedOnce()

	s.followsTheClass()
	s.untouched()

	s.otherTemplates()

	s.rejectsASkippedMinor(ladder[2])

	s.DeleteCluster()
}

// The topology's version goes up by two minors, one at a time: first the control plane, by replacement, then the
// workers, which also get a patch. New templates in the class then replace all machines again.
//
// contract: a chained upgrade passes through each version, and status.versions signals when the next version and the
// workers can proceed.
func TestTopologyUpgradePassesThroughEachMinor(t *testing.T) {
	s := parallel(t)
	s.class("Full", func(class *clusterv1.ClusterClass) { class.Spec.KubernetesVersions = ladder })
	s.Create(ofClass(ladder[0], "v1.14.0"), mapCountPatch())
	s.awaitControlPlane()
	s.settled(1)
	s.followsTheClass()

	before := s.workers(ladder[0], nil)

	story := s.follow()
	s.Expect(s.topology(func(topology *clusterv1.Topology) {
		topology.Version = ladder[2]
		patchWorkers(topology)
	})).To(Succeed())

	after := s.workers(ladder[2], before)
	s.runsFromANewTemplate(after[0])
	s.settled(1)
	s.untouched()
	s.Expect(s.workers(ladder[2], nil)).To(Equal(after), "the rollout ends")

	s.Expect(story()).To(Equal([]string{
		"the control plane should run v1.34.4", "the control plane runs v1.34.4", "workers should run v1.34.4",
		"the control plane should run v1.35.2", "the control plane runs v1.34.4 v1.35.2", "the control plane runs v1.35.2",
		"the control plane should run v1.36.1", "the control plane runs v1.35.2 v1.36.1", "the control plane runs v1.36.1",
		"workers should run v1.36.1",
	}))

	// Allow two disrupted Machines at once: without a version change, Cluster API does not make workers wait for the control plane.
	s.Watch.Allow(2)

	first := names(s.ControlPlaneMachines())
	s.otherTemplates()
	s.workers(ladder[2], after)
	s.Eventually(func(g Gomega) {
		now := names(s.ControlPlaneMachines())
		g.Expect(now).To(HaveLen(1))
		g.Expect(now).NotTo(Equal(first))
	}).Should(Succeed())
	s.settled(1)
	s.untouched()

	s.DeleteCluster()
}

// followsTheClass checks a new cluster of ofClass, with the first version of the ladder and Talos v1.14.0.
func (s *scenario) followsTheClass() {
	s.t.Helper()

	tcp := s.ControlPlane()
	s.Expect(tcp.Spec.Version).To(Equal(ladder[0]))
	s.Expect(tcp.Spec.Replicas).To(HaveValue(BeEquivalentTo(1)))
	s.Expect(tcp.Spec.Rollout.Strategy.Type).To(Equal(controlplanev1.RollingUpdateRollout), "a variable of the class")
	s.Expect(tcp.Spec.TalosConfigSpec.Hostname.Source).To(Equal(bootstrapv1.HostnameSourceMachineName), "the template in the class")

	machine := play.Get(s, s.ControlPlaneMachines()[0].Name, &infrav1.SimMachine{})
	s.Expect(machine.Spec.Image).To(HaveSuffix(":v1.14.0"), "the Talos that the topology says")
}

// rejectsASkippedMinor needs a class without a list of versions. Cluster API then allows only one minor at a time.
func (s *scenario) rejectsASkippedMinor(version string) {
	s.t.Helper()

	err := s.topology(func(topology *clusterv1.Topology) { topology.Version = version })
	s.Expect(apierrors.IsInvalid(err)).To(BeTrue(), "%v", err)
	s.Expect(err).To(MatchError(ContainSubstring("spec.topology.version")))
}

// class creates the ClusterClass in templates/sim and its templates, for machines of the given fidelity. The control
// plane gets the name that scenarios expect.
func (s *scenario) class(fidelity string, change func(*clusterv1.ClusterClass)) {
	s.t.Helper()

	content, err := os.ReadFile(filepath.Join("..", "..", "..", "templates", "sim", "clusterclass-ichor.yaml"))
	s.Expect(err).NotTo(HaveOccurred())

	objects, err := management.DecodeYAML(content)
	s.Expect(err).NotTo(HaveOccurred())

	for _, object := range objects {
		object.SetNamespace(s.Namespace)

		if object.GetKind() == "SimClusterTemplate" {
			s.Expect(unstructured.SetNestedField(object.Object, fidelity, "spec", "template", "spec", "fidelity")).To(Succeed())
		}

		s.Expect(s.Client.Create(s.Ctx, object, client.FieldValidation(metav1.FieldValidationStrict))).To(Succeed(), "%s %s", object.GetKind(), object.GetName())
	}

	s.changeClass(func(class *clusterv1.ClusterClass) {
		class.Spec.ControlPlane.Naming.Template = "cp"

		if change != nil {
			change(class)
		}
	})

	s.Eventually(func(g Gomega) {
		class := &clusterv1.ClusterClass{}
		g.Expect(s.Client.Get(s.Ctx, s.Key("ichor"), class)).To(Succeed())
		g.Expect(class.Status.ObservedGeneration).To(Equal(class.Generation))
		g.Expect(conditions.IsTrue(class, clusterv1.ClusterClassVariablesReadyCondition)).To(BeTrue(), play.Describe(class))
	}).Should(Succeed())
}

func (s *scenario) changeClass(change func(*clusterv1.ClusterClass)) {
	s.t.Helper()

	class := &clusterv1.ClusterClass{}
	s.Patch(class, "ichor", func() { change(class) })
}

// topology updates the Cluster's topology and returns the API server's error.
func (s *scenario) topology(change func(*clusterv1.Topology)) error {
	s.t.Helper()

	cluster := play.Get(s, "c", &clusterv1.Cluster{})
	before := cluster.DeepCopy()
	change(&cluster.Spec.Topology)

	return s.Client.Patch(s.Ctx, cluster, client.MergeFrom(before))
}

// awaitControlPlane waits until the topology controller has created the control plane.
func (s *scenario) awaitControlPlane() {
	s.t.Helper()
	s.Eventually(func() error { return s.Client.Get(s.Ctx, s.Key("cp"), &controlplanev1.TalosControlPlane{}) }).Should(Succeed())
}

// untouched checks that repeated topology reconciles change neither a spec nor a template.
func (s *scenario) untouched() {
	s.t.Helper()
	s.Expect(invariants.Reconciled(s.Ctx, s.Client, s.Key(play.Cluster), waitTimeout)).To(Succeed())

	before := s.generations()
	s.Expect(invariants.ReconcileAgain(s.Ctx, s.Client, s.Key(play.Cluster), 4, waitTimeout)).To(Succeed())
	s.Expect(s.generations()).To(Equal(before), "without a change nothing is created or modified")
}

// generations returns the generations of all objects that the topology controller creates.
func (s *scenario) generations() map[string]int64 {
	s.t.Helper()

	found := map[string]int64{}

	for _, list := range []client.ObjectList{
		&controlplanev1.TalosControlPlaneList{}, &controlplanev1.TalosControlPlaneTemplateList{}, &bootstrapv1.TalosConfigTemplateList{},
		&infrav1.SimMachineTemplateList{}, &clusterv1.MachineDeploymentList{},
	} {
		s.Expect(s.Client.List(s.Ctx, list, client.InNamespace(s.Namespace))).To(Succeed())
		s.Expect(meta.EachListItem(list, func(item runtime.Object) error {
			object := item.(client.Object)
			found[fmt.Sprintf("%T %s %s", object, object.GetName(), object.GetUID())] = object.GetGeneration()

			return nil
		})).To(Succeed())
	}

	return found
}

// otherTemplates switches the class to templates with a different hostname source, which cannot change in place.
func (s *scenario) otherTemplates() {
	s.t.Helper()

	source := bootstrapv1.HostnameSpec{Source: bootstrapv1.HostnameSourceInfrastructureMachineName}

	controlPlane := &controlplanev1.TalosControlPlaneTemplate{ObjectMeta: metav1.ObjectMeta{Namespace: s.Namespace, Name: "ichor-2"}}
	controlPlane.Spec.Template.Spec.TalosConfigSpec.Hostname = source
	s.Expect(s.Client.Create(s.Ctx, controlPlane)).To(Succeed())

	worker := &bootstrapv1.TalosConfigTemplate{ObjectMeta: metav1.ObjectMeta{Namespace: s.Namespace, Name: "ichor-worker-2"}}
	worker.Spec.Template.Spec.Hostname = source
	s.Expect(s.Client.Create(s.Ctx, worker)).To(Succeed())

	s.changeClass(func(class *clusterv1.ClusterClass) {
		class.Spec.ControlPlane.TemplateRef.Name = controlPlane.Name
		class.Spec.Workers.MachineDeployments[0].Bootstrap.TemplateRef.Name = worker.Name
	})
	s.Eventually(func(g Gomega) {
		g.Expect(s.ControlPlane().Spec.TalosConfigSpec.Hostname).To(Equal(source))
		g.Expect(s.workerTemplate(g).Spec.Template.Spec.Hostname).To(Equal(source))
	}).Should(Succeed())
}

// workerTemplate returns the workers' TalosConfigTemplate.
func (s *scenario) workerTemplate(g Gomega) *bootstrapv1.TalosConfigTemplate {
	list := &clusterv1.MachineDeploymentList{}
	g.Expect(s.Client.List(s.Ctx, list, client.InNamespace(s.Namespace))).To(Succeed())
	g.Expect(list.Items).To(HaveLen(1))

	template := &bootstrapv1.TalosConfigTemplate{}
	g.Expect(s.Client.Get(s.Ctx, s.Key(list.Items[0].Spec.Template.Spec.Bootstrap.ConfigRef.Name), template)).To(Succeed())

	return template
}

// workers waits until all worker Machines are available and at the given Kubernetes version, and none is named in
// before. It returns their names.
func (s *scenario) workers(version string, before []string) []string {
	s.t.Helper()

	var found []string

	s.Eventually(func(g Gomega) {
		list := &clusterv1.MachineDeploymentList{}
		g.Expect(s.Client.List(s.Ctx, list, client.InNamespace(s.Namespace))).To(Succeed())
		g.Expect(list.Items).To(HaveLen(1))

		deployment := &list.Items[0]
		g.Expect(deployment.Status.ObservedGeneration).To(Equal(deployment.Generation))
		g.Expect(deployment.Spec.Template.Spec.Version).To(Equal(version))

		want := ptr.Deref(deployment.Spec.Replicas, -1)
		g.Expect(deployment.Status.Replicas).To(HaveValue(Equal(want)), play.Describe(deployment))
		g.Expect(deployment.Status.UpToDateReplicas).To(HaveValue(Equal(want)), play.Describe(deployment))
		g.Expect(deployment.Status.AvailableReplicas).To(HaveValue(Equal(want)), play.Describe(deployment))

		sets := &clusterv1.MachineSetList{}
		g.Expect(s.Client.List(s.Ctx, sets, client.InNamespace(s.Namespace))).To(Succeed())
		g.Expect(sets.Items).To(HaveLen(1), "Cluster API deletes the old MachineSet and its templates")

		machines := &clusterv1.MachineList{}
		g.Expect(s.Client.List(s.Ctx, machines, client.InNamespace(s.Namespace),
			client.MatchingLabels{clusterv1.MachineDeploymentNameLabel: deployment.Name})).To(Succeed())

		found = names(machines.Items)
		g.Expect(found).To(HaveLen(int(want)))

		for i := range machines.Items {
			g.Expect(before).NotTo(ContainElement(machines.Items[i].Name))
			g.Expect(machines.Items[i].Spec.InfrastructureRef.Name).To(Equal(machines.Items[i].Name))
			g.Expect(machines.Items[i].Status.NodeInfo).To(HaveField("KubeletVersion", version))
		}
	}).Should(Succeed())

	return found
}

// follow records every change to the desired versions of the control plane and workers, and to the control plane's
// running version. The returned function stops recording and returns the record.
func (s *scenario) follow() func() []string {
	s.t.Helper()

	c, err := client.NewWithWatch(s.Config(), client.Options{Scheme: stage.NewScheme()})
	s.Expect(err).NotTo(HaveOccurred())

	ctx, cancel := context.WithCancel(s.Ctx)
	s.t.Cleanup(cancel)

	var (
		mu    sync.Mutex
		story []string
		last  = map[string]string{}
		done  sync.WaitGroup
	)

	say := func(subject, version string) {
		mu.Lock()
		defer mu.Unlock()

		if version != "" && last[subject] != version {
			last[subject] = version
			story = append(story, subject+" "+version)
		}
	}

	read := func(list client.ObjectList, hear func(client.Object)) {
		w, err := c.Watch(ctx, list, client.InNamespace(s.Namespace))
		s.Expect(err).NotTo(HaveOccurred())

		done.Go(func() {
			for event := range w.ResultChan() {
				if object, ok := event.Object.(client.Object); ok && event.Type != watch.Deleted {
					hear(object)
				}
			}
		})
	}

	read(&controlplanev1.TalosControlPlaneList{}, func(object client.Object) {
		tcp := object.(*controlplanev1.TalosControlPlane)
		say("the control plane should run", tcp.Spec.Version)

		var versions []string
		for _, each := range tcp.Status.Versions {
			versions = append(versions, each.Version)
		}

		say("the control plane runs", strings.Join(versions, " "))
	})
	// Wait for the control plane's first two records before watching the workers, because two watches do not preserve the
	// order of near-simultaneous events.
	s.Eventually(func() int { mu.Lock(); defer mu.Unlock(); return len(story) }).Should(Equal(2))
	read(&clusterv1.MachineDeploymentList{}, func(object client.Object) {
		say("workers should run", object.(*clusterv1.MachineDeployment).Spec.Template.Spec.Version)
	})
	s.Eventually(func() int { mu.Lock(); defer mu.Unlock(); return len(story) }).Should(Equal(3))

	return func() []string {
		cancel()
		done.Wait()

		return story
	}
}

// ofClass returns a Cluster that uses the ClusterClass, with one control-plane machine and one worker.
func ofClass(version, talos string) *builder.ClusterBuilder {
	return builder.Cluster(play.Cluster).Topology(clusterv1.Topology{
		ClassRef: clusterv1.ClusterClassRef{Name: "ichor"}, Version: version, ControlPlane: clusterv1.ControlPlaneTopology{Replicas: new(int32(1))},
		Workers: clusterv1.WorkersTopology{MachineDeployments: []clusterv1.MachineDeploymentTopology{{Class: "worker", Name: "workers", Replicas: new(int32(1))}}},
		Variables: []clusterv1.ClusterVariable{
			{Name: "talosVersion", Value: apiextensionsv1.JSON{Raw: fmt.Appendf(nil, "%q", talos)}},
			{Name: "rolloutStrategy", Value: apiextensionsv1.JSON{Raw: []byte(`"RollingUpdate"`)}},
		},
	}).Config(func(config *bootstrapv1.TalosClusterConfigSpec) { config.Talos.Version = talos })
}
