// SPDX-License-Identifier: Apache-2.0

package realtalos_test

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	. "github.com/onsi/gomega"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
	"github.com/maesh-dev/ichor/test/framework/invariants"
	"github.com/maesh-dev/ichor/test/framework/scenario"
	lh "github.com/maesh-dev/ichor/test/sim/longhornsim/api/v1beta2"
)

const (
	// The claims of the Longhorn steps. Only busyClaim stays attached, and singleClaim has one replica.
	busyClaim, idleClaim, singleClaim = "busy", "idle", "single"

	firstWorker, secondWorker, thirdWorker, spareWorker = "c-worker-1", "c-worker-2", "c-worker-3", "c-worker-4"
)

// longhornSteps run on one control-plane node and three storage workers. A fourth worker joins during longhorn-no-space.
var longhornSteps = []step{
	{createStep, anyOutage, (*run).createWithLonghorn},
	{"longhorn-reinstall", briefOutage, (*run).reinstallWorker},
	{"longhorn-crash", briefOutage, (*run).crashWorker},
	{"longhorn-reboot", briefOutage, (*run).rebootWorkers},
	{"longhorn-upgrade", briefOutage, (*run).upgradeWorkers},
	{"longhorn-managers-down", briefOutage, (*run).deleteWithoutManagers},
	{"longhorn-no-space", briefOutage, (*run).evictWithoutSpace},
	{"longhorn-evict", briefOutage, (*run).evict},
	{"longhorn-unreachable", briefOutage, (*run).deleteUnreachableWorkers},
}

// storageSystem is what the steps do differently on real and on simulated Longhorn.
type storageSystem interface {
	install()
	setManagersRunning(running bool)
	powerOff(host string)

	// startWriting creates a claim and writes to it until stopWriting, which detaches it.
	startWriting(claim string, replicas int)
	stopWriting(claim string)

	// verify attaches the claim, and requires that it holds every acknowledged write.
	verify(claim string)
}

func (r *run) createWithLonghorn() {
	if *patches != "" {
		r.Apply(*patches)
	}

	folder := r.init(r.addresses[:1], append([]string{"--longhorn", "--worker", strings.Join(r.addresses[1:5], ",")}, r.longhornInit...)...)
	spare := filepath.Join(folder, "host-"+spareWorker+".yaml")

	var err error

	r.spareManifest, err = os.ReadFile(spare)
	r.Expect(err).NotTo(HaveOccurred())
	r.Expect(os.Remove(spare)).To(Succeed())
	r.Apply(folder)

	r.controlPlanes = 1
	r.scaleWorkers(3)
	r.setDeleteStrategy(bootstrapv1.StorageStrategyWaitHealthy)
	r.Settled(1)
	r.UpToDate(4)

	r.storage.install()
	r.Eventually(r.readyDisks).Should(HaveLen(3))
	r.storage.startWriting(busyClaim, 3)
	r.storage.startWriting(idleClaim, 3)
	r.storage.stopWriting(idleClaim)
	r.settleStorage()
}

// verifyData runs after the last step.
func (r *run) verifyData() {
	r.storage.verify(busyClaim)
	r.storage.verify(idleClaim)
}

func (r *run) reinstallWorker() {
	r.needsDisks()
	r.Gone(&clusterv1.Machine{}, r.deleteMachineOn(firstWorker))
	r.settleStorage()
	r.storage.verify(idleClaim)
	r.storage.stopWriting(idleClaim)
}

func (r *run) crashWorker() {
	before := r.replicaOn(busyClaim, secondWorker).Spec.HealthyAt

	// A rebuilt replica is recognized by its timestamp, which counts seconds.
	r.Eventually(func() string { return time.Now().UTC().Format(time.RFC3339) }).ShouldNot(Equal(before))
	r.restart(r.Host(secondWorker).Spec.Address)
	r.Eventually(r.healthyReplicas).WithArguments(busyClaim).ShouldNot(ContainElement(
		And(HaveField("Spec.NodeID", secondWorker), HaveField("Spec.HealthyAt", before))))
	r.settleStorage()
}

func (r *run) rebootWorkers() {
	r.needsDisks()

	r.setRebuildLimit("0")
	r.Expect(r.longhorn().Delete(r.Ctx, r.replicaOn(busyClaim, thirdWorker))).To(Succeed())

	r.Request(r.MachineOn(firstWorker), "reboot", "longhorn")
	r.Request(r.MachineOn(secondWorker), "reboot", "longhorn")

	degraded := And(HaveField("Reason", controlplanev1.StorageBlockedReason), HaveField("Message", ContainSubstring("claim default/"+busyClaim)))

	r.Eventually(r.Summary).Should(degraded)
	r.Consistently(r.Summary).WithTimeout(r.observation).Should(degraded)

	r.setRebuildLimit("5")
	r.keepsTwoReplicasUntil(func(g Gomega) { g.Expect(r.Summary(g)).To(HaveField("UpToDate", r.workers+1)) })
}

func (r *run) upgradeWorkers() {
	r.needsDisks()

	if r.toTalos == "" {
		r.T.Skip("-upgrade-talos is not set")
	}

	// The only control-plane node keeps its version, because its reboot would be an outage.
	config := &bootstrapv1.TalosClusterConfig{}
	workers := &metav1.LabelSelector{MatchLabels: map[string]string{clusterv1.MachineDeploymentNameLabel: r.workerDeployment().Name}}

	r.Patch(config, cluster, func() {
		config.Spec.Talos.Pools = []bootstrapv1.TalosPool{{Name: "storage", MachineSelector: workers, Version: r.toTalos}}
	})
	r.keepsTwoReplicasUntil(func(g Gomega) {
		for _, host := range []string{firstWorker, secondWorker, thirdWorker} {
			g.Expect(r.Host(host).Status.TalosVersion).To(Equal(r.toTalos))
		}
	})
}

// keepsTwoReplicasUntil fails if a node reboots before the replica of the previous one is rebuilt.
func (r *run) keepsTwoReplicasUntil(done func(Gomega)) {
	r.Eventually(func(g Gomega) {
		healthy, err := r.healthyReplicas(busyClaim)
		g.Expect(err).NotTo(HaveOccurred())
		r.Expect(len(healthy)).To(BeNumerically(">=", 2), "healthy replicas")
		done(g)
	}).Should(Succeed())
	r.settleStorage()
}

func (r *run) deleteWithoutManagers() {
	r.needsDisks()
	r.storage.setManagersRunning(false)

	machine := r.deleteMachineOn(secondWorker)
	r.deletionWaits(machine, metav1.ConditionUnknown, "longhorn-manager is not running")

	r.storage.setManagersRunning(true)
	r.Gone(&clusterv1.Machine{}, machine)
	r.settleStorage()
}

func (r *run) evictWithoutSpace() {
	r.needsDisks()
	r.setDeleteStrategy(bootstrapv1.StorageStrategyEvict)

	machine := r.deleteMachineOn(thirdWorker)

	file := filepath.Join(r.T.TempDir(), "spare.yaml")
	r.Expect(os.WriteFile(file, r.spareManifest, 0o600)).To(Succeed())
	r.Apply(file)
	r.setDeleteStrategy(bootstrapv1.StorageStrategyEvict)
	r.HostIs(spareWorker, infrastructurev1.HostAvailable, infrastructurev1.AvailableReason)
	r.deletionWaits(machine, metav1.ConditionFalse, "add a storage node", "raise the replicas of a MachineDeployment")

	r.scaleWorkers(4)
	r.awaitEvacuation(machine)
}

func (r *run) evict() {
	r.needsSpareWorker()
	r.awaitEvacuation(r.deleteMachineOn(r.nodeWithReplica(idleClaim)))
}

// awaitEvacuation fails if a volume has fewer than three replicas at any time.
func (r *run) awaitEvacuation(machine string) {
	r.Eventually(func(g Gomega) {
		healthy, err := r.healthyReplicas(idleClaim)
		g.Expect(err).NotTo(HaveOccurred())
		r.Expect(len(healthy)).To(BeNumerically(">=", 3), "healthy replicas")
		g.Expect(r.Client.Get(r.Ctx, r.Key(machine), &clusterv1.Machine{})).To(MatchError(apierrors.IsNotFound, "IsNotFound"))
	}).Should(Succeed())
	r.settleStorage()
}

// deleteUnreachableWorkers leaves two workers powered off.
func (r *run) deleteUnreachableWorkers() {
	r.needsSpareWorker()

	if !r.simulated && *powerOffCommand == "" {
		r.T.Skip("-power-off-command is not set")
	}

	r.Watch.Pause(invariants.Disturbances)
	r.storage.startWriting(singleClaim, 1)
	r.storage.stopWriting(singleClaim)

	holder := r.nodeWithReplica(singleClaim)
	others := slices.DeleteFunc([]string{firstWorker, secondWorker, thirdWorker}, func(host string) bool { return host == holder })

	r.storage.powerOff(others[0])
	r.hooksAreRemoved(r.deleteMachineOn(others[0]))

	r.storage.powerOff(holder)
	machine := r.deleteMachineOn(holder)
	r.deletionWaits(machine, metav1.ConditionFalse, "claim default/"+singleClaim, "accept data-loss-")
	r.AcceptOn(machine, controlplanev1.MachineStorageEvacuatedCondition)
	r.hooksAreRemoved(machine)
}

func (r *run) needsDisks() {
	if r.inContainers {
		r.T.Skip("a container can be neither reset nor rebooted")
	}
}

func (r *run) needsSpareWorker() {
	if r.workers < 4 {
		r.T.Skip("this step needs the worker that longhorn-no-space adds")
	}
}

func (r *run) deleteMachineOn(host string) (machine string) {
	machine = r.MachineOn(host)
	r.StartDeletion(&clusterv1.Machine{}, machine)

	return machine
}

func (r *run) deletionWaits(name string, status metav1.ConditionStatus, words ...string) {
	machine := &clusterv1.Machine{}

	r.AwaitCondition(machine, name, controlplanev1.MachineStorageEvacuatedCondition, status, words...)
	r.Consistently(func() (map[string]string, error) {
		current := &clusterv1.Machine{}
		err := r.Client.Get(r.Ctx, r.Key(name), current)

		return current.Annotations, err
	}).WithTimeout(r.observation).Should(HaveKey(controlplanev1.StoragePreTerminateHookAnnotation))
}

// hooksAreRemoved does not wait for the deletion, which lasts until the release of an unreachable host has timed out.
func (r *run) hooksAreRemoved(name string) {
	r.Eventually(func() (map[string]string, error) {
		machine := &clusterv1.Machine{}
		err := r.Client.Get(r.Ctx, r.Key(name), machine)

		return machine.Annotations, client.IgnoreNotFound(err)
	}).ShouldNot(HaveKey(controlplanev1.StoragePreTerminateHookAnnotation))
}

func (r *run) workerDeployment() *clusterv1.MachineDeployment {
	list := scenario.List(r, &clusterv1.MachineDeploymentList{})
	r.Expect(list.Items).To(HaveLen(1))

	return &list.Items[0]
}

func (r *run) scaleWorkers(count int) {
	deployment := r.workerDeployment()
	r.Patch(deployment, deployment.Name, func() { deployment.Spec.Replicas = new(int32(count)) })
	r.workers = count
}

func (r *run) setDeleteStrategy(strategy bootstrapv1.StorageStrategy) {
	for _, storage := range scenario.List(r, &bootstrapv1.TalosStorageList{}).Items {
		r.Patch(&storage, storage.Name, func() { storage.Spec.Delete.Strategy = strategy })
	}
}

// settleStorage waits until every worker has a ready disk, and the volumes have all replicas and nothing that Ichor added.
func (r *run) settleStorage() {
	r.T.Helper()
	r.UpToDate(r.workers + 1)
	r.Eventually(func(g Gomega) {
		g.Expect(r.readyDisks()).To(HaveLen(r.workers))

		for _, claim := range []string{busyClaim, idleClaim} {
			g.Expect(r.healthyReplicas(claim)).To(HaveLen(3), claim)
			g.Expect(r.volumeOf(claim)).To(HaveField("Spec.OfflineRebuilding", lh.Ignored))
		}
	}).Should(Succeed())
}
