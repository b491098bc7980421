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
)

// connectedCache is a ClusterCache with a connection to remote. It counts the reads of the storage state.
type connectedCache struct {
	clustercache.ClusterCache

	remote client.Client
	reads  int
}

func (c *connectedCache) GetUncachedClient(context.Context, client.ObjectKey) (client.Client, error) {
	return c.remote, nil
}

func (c *connectedCache) GetRESTConfig(context.Context, client.ObjectKey) (*rest.Config, error) {
	c.reads++

	return &rest.Config{}, nil
}

func joinedMachine() *clusterv1.Machine {
	return &clusterv1.Machine{Status: clusterv1.MachineStatus{NodeRef: clusterv1.MachineNodeReference{Name: "w1"}}}
}

func TestSearchForReinstalledNodesRepeatsOnlyAfterAFailureOrANewlyJoinedMachine(t *testing.T) {
	g, cache := NewWithT(t), &connectedCache{remote: unreachableAPI()}
	r, seen := &Reconciler{ClusterCache: cache}, &observation{memo: &memo{}, protected: []*clusterv1.Machine{{}}}
	g.Expect(r.recoverReplaced(t.Context(), seen)).To(Succeed(), "no Machine has joined")

	seen.protected = append(seen.protected, joinedMachine())
	g.Expect(r.recoverReplaced(t.Context(), seen)).To(MatchError(errUnreachable))

	cache.remote = newClient()
	g.Expect(r.recoverReplaced(t.Context(), seen)).To(Succeed())

	cache.remote = unreachableAPI()
	g.Expect(r.recoverReplaced(t.Context(), seen)).To(Succeed(), "the same Machines have joined")
}

func TestDiskRecoveryEndsOnlyAfterAFreshReadOfLonghornConfirmsIt(t *testing.T) {
	g, cache := NewWithT(t), &connectedCache{remote: unreachableAPI()}
	r, seen := &Reconciler{ClusterCache: cache}, &observation{memo: &memo{recovering: true}}

	g.Expect(r.advanceRecovery(t.Context(), seen, unreachableAPI())).To(MatchError(errUnreachable))
	g.Expect(seen.memo.recovering).To(BeTrue(), "the search for replacements failed")

	g.Expect(r.advanceRecovery(t.Context(), seen, newClient())).To(Succeed())
	g.Expect(seen.memo.recovering).To(BeTrue(), "the state is unreadable")
	g.Expect(cache.reads).To(Equal(1), "a pending recovery needs no fresh state")

	cache.remote, cache.reads = newClient(), 0
	g.Expect(r.advanceRecovery(t.Context(), seen, newClient())).To(Succeed())
	g.Expect(seen.memo.recovering).To(BeFalse())
	g.Expect(cache.reads).To(Equal(2), "the end is confirmed with a fresh state")
}

func TestDeletionPrecheckReadsStorageOnceAndBlocksIfItIsUnreadable(t *testing.T) {
	g, cache := NewWithT(t), &connectedCache{remote: newClient()}
	g.Expect(Blocker(t.Context(), newClient(), cache, &clusterv1.Cluster{}, joinedMachine())).To(BeEmpty())
	g.Expect(cache.reads).To(Equal(1))

	cache.remote = unreachableAPI()
	g.Expect(Blocker(t.Context(), newClient(), cache, &clusterv1.Cluster{}, joinedMachine())).To(ContainSubstring(errUnreachable.Error()))
}
