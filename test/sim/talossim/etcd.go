// SPDX-License-Identifier: Apache-2.0

package talossim

import (
	"context"
	"io"

	"github.com/siderolabs/talos/pkg/machinery/api/machine"
)

// etcdMember is a node's etcd. It has two implementations: an in-process model shared by a cluster's nodes, and a real
// member. Errors are those of etcd's client.
type etcdMember interface {
	// exists reports whether the data directory holds a member. A member that was added but never started has no data.
	exists() bool
	// bootstrap starts a single-member cluster.
	bootstrap(ctx context.Context) error
	// start runs the member that the data directory holds.
	start(ctx context.Context) error
	// join adds a learner to the other nodes' cluster, starts it and has it promoted. It waits for a cluster to exist and
	// accept it, until ctx is done.
	join(ctx context.Context) error
	// stop ends the member's process and keeps its data.
	stop()
	// wipe removes the data of a member that is stopped.
	wipe() error

	// running reports whether the member's process is running.
	running() bool
	// consents reports whether the etcd member can serve a linearizable read, which is Talos' health check for the etcd
	// service. The read fails without quorum and on a learner. Source: Talos,
	// internal/app/machined/pkg/system/services/etcd.go, HealthFunc; internal/pkg/etcd, ValidateQuorum.
	consents() bool
	// watch returns a channel that is closed when the result of the method running or consents may have changed.
	watch() <-chan struct{}
	// id returns the etcd member's ID, or zero if it has none.
	id() uint64

	// list returns the etcd members. As in Talos, list and remove use any reachable member, whereas all other methods use
	// only this node's member. If local is true, list also uses only this node's member.
	list(ctx context.Context, local bool) ([]*machine.EtcdMember, error)
	remove(ctx context.Context, id uint64) error

	// healthy checks the health of another etcd member, using the addresses in its entry of the member list.
	healthy(ctx context.Context, member *machine.EtcdMember) error

	status(ctx context.Context) (*machine.EtcdMemberStatus, error)
	alarms(ctx context.Context) ([]*machine.EtcdMemberAlarm, error)
	disarm(ctx context.Context) ([]*machine.EtcdMemberAlarm, error)
	defragment(ctx context.Context) error
	// forfeit moves leadership away from this member and returns the name of the new leader; empty if this member does
	// not lead.
	forfeit(ctx context.Context) (string, error)
	// leave removes this member from the cluster.
	leave(ctx context.Context) error
	snapshot(ctx context.Context, to io.Writer) error
	// restore prepares the next bootstrap to start from a snapshot.
	restore(data []byte, skipHashCheck bool) error
	// raise sets an alarm on this member.
	raise(ctx context.Context, alarm machine.EtcdMemberAlarm_AlarmType) error
}
