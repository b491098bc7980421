// SPDX-License-Identifier: Apache-2.0

package fleet

import (
	"testing"

	"github.com/maesh-dev/ichor/internal/adapter/talos"
	"github.com/maesh-dev/ichor/internal/core/etcd"
	"github.com/maesh-dev/ichor/test/framework/check"
)

// The nodes disagree, so the member list and the leader come from the one that has applied the most entries, a. A
// member is matched to a Machine by ID, or by Node name if the node is unreachable (c). Unmatched members and Machines
// are listed too.
func TestEtcdMembersAreListedWithTheirMachines(t *testing.T) {
	members := []etcd.Member{{ID: 1, Name: "node-a"}, {ID: 2, Name: "node-b"}, {ID: 3, Name: "node-c"}, {ID: 4, Name: "gone", Learner: true}}

	got := etcdOf(map[string]talos.Node{
		"a": {Etcd: etcd.View{Self: 1, Members: members, Leader: 1, Applied: 20}},
		"b": {Etcd: etcd.View{Self: 2, Members: members[:2], Leader: 2, Applied: 10}},
		"c": {Etcd: etcd.View{Problem: "unreachable"}},
		"d": {Etcd: etcd.View{Problem: "its node has no etcd"}},
	}, func(machine string) string { return "node-" + machine })

	want := Etcd{Members: []EtcdMember{
		{ID: 4, Name: "gone", Learner: true, Problem: "No Machine reports this member"},
		{ID: 1, Name: "node-a", Machine: "a", Leader: true},
		{ID: 2, Name: "node-b", Machine: "b"},
		{ID: 3, Name: "node-c", Machine: "c", Problem: "unreachable"},
		{Machine: "d", Problem: "its node has no etcd"},
	}}

	check.Equal(t, want, got)
}
