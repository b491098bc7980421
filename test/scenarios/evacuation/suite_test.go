// SPDX-License-Identifier: Apache-2.0

package evacuation_test

import (
	"strings"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/disruption"
	"github.com/maesh-dev/ichor/test/framework/builder"
	"github.com/maesh-dev/ichor/test/framework/scenario"
	"github.com/maesh-dev/ichor/test/framework/stage"
	"github.com/maesh-dev/ichor/test/framework/tier"
	"github.com/maesh-dev/ichor/test/sim/longhornsim"
	lh "github.com/maesh-dev/ichor/test/sim/longhornsim/api/v1beta2"
	"github.com/maesh-dev/ichor/test/sim/longhornsim/model"
)

const (
	cluster     = scenario.Cluster
	storageName = "longhorn"
	nextTalos   = "v1.14.2"
)

var suite *scenario.Suite

func TestMain(m *testing.M) {
	tier.PreferVirtual()
	scenario.Main(m, &suite, stage.Options{})
}

type env struct {
	*scenario.Scenario

	longhorn *scenario.Longhorn
}

func newEnv(t *testing.T) *env {
	e := &env{Scenario: suite.New(t)}
	e.SetDefaultEventuallyPollingInterval(250 * time.Millisecond)

	return e
}

func (e *env) must(errs ...error) { e.ExpectWithOffset(1, errs).To(HaveEach(Succeed())) }

func withControlPlane(replicas int32) *builder.ClusterBuilder {
	return builder.Cluster(cluster).On(builder.Sim{Fidelity: "Full"}).ControlPlane(builder.ControlPlane(cluster, "cp", replicas))
}

func workerStorage() builder.These {
	object := scenario.LonghornStorage()
	object.Spec.MachineSelector = &metav1.LabelSelector{MatchExpressions: []metav1.LabelSelectorRequirement{
		{Key: clusterv1.MachineControlPlaneLabel, Operator: metav1.LabelSelectorOpDoesNotExist},
	}}

	return builder.These{object}
}

func workers(names ...string) builder.These {
	var objects builder.These
	for _, name := range names {
		objects = append(objects, builder.Machine(cluster, name).Objects()...)
	}

	return objects
}

// volume returns a Longhorn volume with a PersistentVolumeClaim of the same name.
func volume(name string, nodes ...string) *longhornsim.VolumeBuilder {
	return longhornsim.NewVolume(name).Size(256<<20, 64<<20).On(nodes...).Claim(metav1.NamespaceDefault, name)
}

// joined waits until there are exactly count Machines, all with a Node. It returns their names, which are also those of
// the Nodes.
func (e *env) joined(count int) (controlPlanes, workers []string) {
	e.Eventually(func(g Gomega) {
		controlPlanes = nil
		workers = nil

		for _, m := range e.Machines(count) {
			g.Expect(m.Status.NodeRef.IsDefined() && m.DeletionTimestamp.IsZero()).To(BeTrue(), m.Name)

			if util.IsControlPlaneMachine(&m) {
				controlPlanes = append(controlPlanes, m.Name)
			} else {
				workers = append(workers, m.Name)
			}
		}
	}).Should(Succeed())

	return controlPlanes, workers
}

// installLonghorn starts the simulated Longhorn and waits until each of the nodes has a Longhorn disk. If labeled is
// true, Longhorn creates disks only on the nodes that a TalosStorage has labeled.
func (e *env) installLonghorn(labeled bool, nodes ...string) {
	var settings map[string]string
	if labeled {
		settings = map[string]string{model.SettingCreateDefaultDiskLabeled: "true"}
	}

	e.longhorn = e.StartLonghorn(settings, nodes...)

	for _, name := range nodes {
		e.Eventually(e.machine).WithArguments(name).Should(HaveField("Annotations", And(
			HaveKey(controlplanev1.StoragePreDrainHookAnnotation), HaveKey(controlplanev1.StoragePreTerminateHookAnnotation))))
	}
}

func (e *env) machine(name string) (*clusterv1.Machine, error) {
	machine := &clusterv1.Machine{}

	return machine, e.Client.Get(e.Ctx, e.Key(name), machine)
}

// startUpgrade asks for an upgrade of Talos in place on one Machine.
func (e *env) startUpgrade(name string) {
	machine := &clusterv1.Machine{}
	config := &bootstrapv1.TalosClusterConfig{}
	e.Patch(machine, name, func() { machine.Labels["pool"] = "next" })
	e.Patch(config, cluster, func() {
		config.Spec.Talos.Pools = []bootstrapv1.TalosPool{{
			Name: "next", MachineSelector: &metav1.LabelSelector{MatchLabels: map[string]string{"pool": "next"}}, Version: nextTalos,
		}}
	})
}

func (e *env) upgraded(name string) {
	e.Eventually(e.machine).WithArguments(name).Should(HaveField("Status.NodeInfo.OSImage", ContainSubstring(nextTalos)))
}

func (e *env) gone(names ...string) {
	for _, name := range names {
		e.Gone(&clusterv1.Machine{}, name)
	}
}

// condition waits until "Status Reason: message" of a condition matches a regular expression.
func (e *env) condition(object scenario.ConditionObject, name, conditionType, pattern string) {
	e.EventuallyWithOffset(1, func() (string, error) {
		err := e.Client.Get(e.Ctx, e.Key(name), object)

		return scenario.Describe(object), err
	}).Should(MatchRegexp("\n" + conditionType + "=" + pattern))
}

func (e *env) evacuation(machine, pattern string) {
	e.condition(&clusterv1.Machine{}, machine, controlplanev1.MachineStorageEvacuatedCondition, pattern)
}

// refused waits until Ichor says why Cluster API may not delete a Machine, and checks that it has not.
func (e *env) refused(machine, pattern string) {
	e.condition(&clusterv1.Machine{}, machine, controlplanev1.MachineDeletionAllowedCondition, "False "+pattern)
	e.ExpectWithOffset(1, scenario.Get(e, machine, &clusterv1.Machine{}).DeletionTimestamp).To(BeNil())
}

func (e *env) storageStatus(conditionType, pattern string) {
	e.condition(&bootstrapv1.TalosStorage{}, storageName, conditionType, pattern)
}

func (e *env) lease() map[string]disruption.Entry {
	lease, err := disruption.Read(e.Ctx, e.Client, &clusterv1.Cluster{ObjectMeta: metav1.ObjectMeta{Namespace: e.Namespace, Name: cluster}})
	e.must(err)

	return lease.Entries
}

// untouched checks that Ichor holds no disruption lease for the node and has not modified its Longhorn node.
func (e *env) untouched(name string) {
	e.Eventually(e.lease).ShouldNot(HaveKey(name))
	e.Expect(e.longhorn.Node(name)).To(And(
		HaveField("Spec.AllowScheduling", true), HaveField("Spec.EvictionRequested", false), HaveField("Annotations", BeEmpty())))
}

func (e *env) deleteVolume(name string) {
	e.must(e.longhorn.Client().Delete(e.Ctx, &lh.Volume{ObjectMeta: metav1.ObjectMeta{Namespace: e.longhorn.Namespace(), Name: name}}))
}

// redundant checks that the volumes have all their replicas and were always readable, except those named lost-*.
func (e *env) redundant() {
	e.Eventually(e.lease).Should(BeEmpty())
	e.Eventually(func(g Gomega) {
		state, err := e.longhorn.State(e.Ctx)
		g.Expect(err).NotTo(HaveOccurred())

		for name, v := range state.Volumes {
			if !strings.HasPrefix(name, "lost-") {
				g.Expect(state.UsableCopies(name)).To(HaveLen(v.Spec.NumberOfReplicas), name)
			}
		}
	}).Should(Succeed())
	e.Expect(e.longhorn.Violations()).NotTo(ContainElement(Not(ContainSubstring("volume lost-"))))
}

// finish checks the volumes. It then deletes the Cluster, which they must not prevent.
func (e *env) finish() {
	e.redundant()
	e.must(e.longhorn.Stop())
	e.DeleteCluster()
}
