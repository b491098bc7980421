// SPDX-License-Identifier: Apache-2.0

package evacuation

import (
	"context"
	"testing"

	. "github.com/onsi/gomega"
	"k8s.io/client-go/rest"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/controllers/clustercache"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/event"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/controller/storageguard"
)

// connectedCache is a ClusterCache with a connection to remote.
type connectedCache struct {
	clustercache.ClusterCache

	remote       client.Client
	storageReads int
}

func (c *connectedCache) GetUncachedClient(context.Context, client.ObjectKey) (client.Client, error) {
	return c.remote, nil
}

func (c *connectedCache) GetRESTConfig(context.Context, client.ObjectKey) (*rest.Config, error) {
	c.storageReads++

	return &rest.Config{}, nil
}

func joinedMachine() *clusterv1.Machine {
	return &clusterv1.Machine{Status: clusterv1.MachineStatus{NodeRef: clusterv1.MachineNodeReference{Name: "w1"}}}
}

func TestSearchForReinstalledNodesRepeatsOnlyAfterAFailureOrANewlyJoinedMachine(t *testing.T) {
	g := NewWithT(t)
	cache := &connectedCache{remote: unreachableAPI()}
	notJoined := &clusterv1.Machine{}
	r := &Reconciler{ClusterCache: cache}
	seen := &observation{memo: &memo{}, protected: []*clusterv1.Machine{notJoined}}
	g.Expect(r.recoverStorage(t.Context(), seen)).To(Succeed(), "no Machine has joined, so the unreachable API is not searched")

	seen.protected = append(seen.protected, joinedMachine())
	g.Expect(r.recoverStorage(t.Context(), seen)).To(MatchError(errUnreachable), "a Machine has joined, so it is searched")

	cache.remote = newClient()
	g.Expect(r.recoverStorage(t.Context(), seen)).To(Succeed(), "the failed search is repeated")

	cache.remote = unreachableAPI()
	g.Expect(r.recoverStorage(t.Context(), seen)).To(Succeed(), "no other Machine has joined, so it is not searched")
}

// The recovery of a reinstalled node's disks ends only when the search for replaced disks succeeds, Longhorn's cached
// state shows nothing left to do, and a fresh read confirms it. The last argument of advanceRecovery is the client for
// the search. Longhorn's state comes from cache.remote.
func TestDiskRecoveryEndsOnlyAfterAFreshReadOfLonghornConfirmsIt(t *testing.T) {
	g := NewWithT(t)
	cache := &connectedCache{remote: unreachableAPI()}
	r := &Reconciler{ClusterCache: cache}
	seen := &observation{memo: &memo{recovering: true}}
	failingSearch := unreachableAPI()
	searchFindsNothing := newClient()

	g.Expect(r.advanceRecovery(t.Context(), seen, failingSearch)).To(MatchError(errUnreachable))
	g.Expect(seen.memo.recovering).To(BeTrue(), "the search for replacements failed")

	g.Expect(r.advanceRecovery(t.Context(), seen, searchFindsNothing)).To(Succeed())
	g.Expect(seen.memo.recovering).To(BeTrue(), "the state is unreadable")
	g.Expect(cache.storageReads).To(Equal(1), "only a cached read: a pending recovery needs no fresh state")

	cache.remote = newClient()
	cache.storageReads = 0
	g.Expect(r.advanceRecovery(t.Context(), seen, searchFindsNothing)).To(Succeed())
	g.Expect(seen.memo.recovering).To(BeFalse())
	g.Expect(cache.storageReads).To(Equal(2), "a cached read, and a fresh one that confirms the end")
}

func TestDeletionPrecheckReadsStorageOnceAndBlocksIfItIsUnreadable(t *testing.T) {
	g := NewWithT(t)
	cache := &connectedCache{remote: newClient()}
	message, _ := storageguard.Obstacle(t.Context(), newClient(), cache, &clusterv1.Cluster{}, joinedMachine())
	g.Expect(message).To(BeEmpty(), "a readable cluster without volumes blocks nothing")
	g.Expect(cache.storageReads).To(Equal(2), "one read for Longhorn, and one for the other systems")

	cache.remote = unreachableAPI()
	message, _ = storageguard.Obstacle(t.Context(), newClient(), cache, &clusterv1.Cluster{}, joinedMachine())
	g.Expect(message).To(ContainSubstring(errUnreachable.Error()))
}

// After an operation stops waiting for rebuilds, the reconciler must search for degraded volumes once more. The
// workload API is unreachable for the last call, so the error shows that the search ran.
func TestSearchForDegradedVolumesRepeatsWhileAnOperationAwaitsRebuildsAndOnceMore(t *testing.T) {
	g := NewWithT(t)
	cache := &connectedCache{remote: newClient()}
	r := &Reconciler{ClusterCache: cache}
	seen := &observation{memo: &memo{}, protected: []*clusterv1.Machine{joinedMachine()}}
	g.Expect(r.recoverStorage(t.Context(), seen)).To(Succeed())

	seen.awaitsRebuilds = true
	g.Expect(r.recoverStorage(t.Context(), seen)).To(Succeed())

	seen.awaitsRebuilds = false
	cache.remote = unreachableAPI()
	g.Expect(r.recoverStorage(t.Context(), seen)).To(MatchError(errUnreachable), "the operation may have degraded a volume after the last search")
}

// The storage reconciler may be able to resolve what an operation waits for. It is triggered when the plan's reason
// changes to StorageUnsafe, but not while it stays so or when it changes back.
func TestPlanThatBeginsToWaitForStorageStartsAReconcile(t *testing.T) {
	plan := func(reason string) *controlplanev1.TalosControlPlane {
		tcp := &controlplanev1.TalosControlPlane{}
		tcp.Status.Plan.Reason = reason

		return tcp
	}

	g := NewWithT(t)
	running := plan(controlplanev1.PlanOperationRunningReason)
	unsafe := plan(controlplanev1.StorageUnsafeReason)
	g.Expect(storageWaitBegins.Update(event.UpdateEvent{ObjectOld: running, ObjectNew: unsafe})).To(BeTrue())
	g.Expect(storageWaitBegins.Update(event.UpdateEvent{ObjectOld: unsafe, ObjectNew: unsafe})).To(BeFalse())
	g.Expect(storageWaitBegins.Update(event.UpdateEvent{ObjectOld: unsafe, ObjectNew: running})).To(BeFalse())
}
