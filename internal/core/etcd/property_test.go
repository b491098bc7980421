// SPDX-License-Identifier: Apache-2.0

package etcd_test

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/maesh-dev/ichor/internal/core/etcd"
)

// Random etcd clusters of one to seven members have unreachable or unhealthy nodes, and isHealthy holds the truth.
// Adding a member needs all to be healthy. Removing one needs the healthy others to be a quorum of the smaller cluster
// (MayRemove) or, for the stricter MaySpare, of the current one.
func TestAllowedMembershipChangesKeepQuorum(t *testing.T) {
	t.Parallel()

	for seed := range uint64(20_000) {
		rng := rand.New(rand.NewPCG(seed, 0))
		n := 1 + rng.IntN(7)
		hosts := healthyNodes(n)
		isHealthy := map[etcd.MemberID]bool{}

		for i := range hosts {
			switch rng.IntN(6) {
			case 0:
				unreachable(hosts, hosts[i].Name)
			case 1:
				hosts[i].View.Errors = []string{"unhealthy"}
			default:
				isHealthy[etcd.MemberID(i+1)] = true
			}
		}

		// The leader is a healthy member, if there is one.
		for id := range etcd.MemberID(n) {
			if isHealthy[id+1] {
				withLeader(hosts, id+1)

				break
			}
		}

		rng.Shuffle(len(hosts), func(i, j int) { hosts[i], hosts[j] = hosts[j], hosts[i] })

		cluster := etcd.Assess(hosts)

		if cluster.MayAdd().OK && n > 1 && len(isHealthy) < n {
			t.Fatalf("seed %d: with %d of %d members healthy, one more is allowed", seed, len(isHealthy), n)
		}

		for id := range etcd.MemberID(n) {
			healthyOthers := len(isHealthy)
			if isHealthy[id+1] {
				healthyOthers--
			}

			verdict := cluster.MayRemove(id + 1)

			switch {
			case verdict.OK && n == 1:
				t.Fatalf("seed %d: the last member may be removed", seed)
			case verdict.OK && healthyOthers < etcd.Quorum(n-1):
				t.Fatalf("seed %d: %d of %d members stay healthy, and member %s may be removed", seed, healthyOthers, n-1, id+1)
			case cluster.MaySpare(id+1).OK && healthyOthers < etcd.Quorum(n):
				t.Fatalf("seed %d: %d of %d members stay healthy, and member %s may be taken down", seed, healthyOthers, n, id+1)
			case !verdict.OK && len(isHealthy) == n && n > 1:
				t.Fatalf("seed %d: all %d members are healthy, and member %s may not be removed: %s", seed, n, id+1, verdict.Message)
			case !verdict.OK && verdict.Message == "":
				t.Fatalf("seed %d: a denial has no message", seed)
			}
		}
	}
}

// An older and a newer etcd member list differ by one member. Each node randomly reports one of the lists or is
// unreachable. etcd.Assess must never report a split cluster, nor agreement while nodes report both lists. Once a
// quorum of the newer list's voters reports that list, Assess must not agree on the older one, and must agree on the
// newer one if no node reports the older one.
func TestMemberListAgreementFollowsRaftQuorum(t *testing.T) {
	t.Parallel()

	seen := map[etcd.Agreement]int{}

	for seed := range uint64(20_000) {
		rng := rand.New(rand.NewPCG(seed, 1))
		n := 2 + rng.IntN(6)

		var smaller []etcd.Member
		for i := range n - 1 {
			smaller = append(smaller, member(i+1))
		}

		larger := append(slices.Clone(smaller), member(n))

		older := larger
		newer := smaller
		if rng.IntN(2) == 0 {
			older = smaller
			newer = larger
		}

		hosts := healthyNodes(n)
		votersReporting := map[int]int{}
		nodesReporting := map[int]int{} // by list length: reporting voters of the newer list, and all reporting nodes

		for i := range hosts {
			hosts[i].View.Members = older
			if rng.IntN(2) == 0 {
				hosts[i].View.Members = newer
			}

			if i == n-1 && len(newer) < n {
				hosts[i].View.Members = older // it has not learned of its removal
			}

			if rng.IntN(4) == 0 {
				unreachable(hosts, hosts[i].Name)

				continue
			}

			if nodesReporting[len(hosts[i].View.Members)]++; i < len(newer) {
				votersReporting[len(hosts[i].View.Members)]++
			}
		}

		cluster := etcd.Assess(hosts)
		seen[cluster.Agreement]++

		committed := votersReporting[len(newer)] >= etcd.Quorum(len(newer))

		switch {
		case cluster.Agreement == etcd.Divided:
			t.Fatalf("seed %d: one cluster is reported as two: %s", seed, cluster.Problem)
		case committed && cluster.Agreement == etcd.Agreed && len(cluster.Members) != len(newer):
			t.Fatalf("seed %d: a quorum has the newer list, and the older one is agreed upon", seed)
		case cluster.Agreement == etcd.Agreed && nodesReporting[len(older)] > 0 && nodesReporting[len(newer)] > 0:
			t.Fatalf("seed %d: nodes have both lists, but agreement is reported", seed)
		case committed && nodesReporting[len(older)] == 0 && cluster.Agreement != etcd.Agreed:
			t.Fatalf("seed %d: a quorum has the newer list and no voter has another, but it is not agreed on: %s", seed, cluster.Problem)
		}
	}

	for _, agreement := range []etcd.Agreement{etcd.NoQuorum, etcd.Unsettled, etcd.Agreed} {
		if seen[agreement] < 100 {
			t.Errorf("only %d seeds gave agreement %d: too few to test it", seen[agreement], agreement)
		}
	}
}
