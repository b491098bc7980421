// SPDX-License-Identifier: Apache-2.0

package fleet

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/siderolabs/gen/xslices"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/maesh-dev/ichor/internal/adapter/talos"
	"github.com/maesh-dev/ichor/internal/cli/inspect/analysis"
	"github.com/maesh-dev/ichor/internal/cli/load/inventory"
	"github.com/maesh-dev/ichor/internal/cli/load/manifest"
	"github.com/maesh-dev/ichor/internal/core/etcd"
)

// Etcd is what the control-plane nodes report about etcd.
type Etcd struct {
	Members []EtcdMember
	Alarms  []string
}

// EtcdMember is a member of etcd, or a control-plane Machine that reported none.
type EtcdMember struct {
	// ID is zero for a Machine without a known member, and Machine is empty for a member without a known Machine.
	ID              etcd.MemberID
	Name, Machine   string
	Leader, Learner bool

	// Problem is empty if the member responded.
	Problem string
}

// Etcd queries the control-plane nodes of a Cluster.
func (l *Live) Etcd(ctx context.Context, objects *Objects, cluster *clusterv1.Cluster) Reading[Etcd] {
	what := fmt.Sprintf("the etcd members of Cluster %s", client.ObjectKeyFromObject(cluster))

	return l.etcd.of(what).get(ctx, func(ctx context.Context) (Etcd, error) {
		nodes, err := analysis.ConnectNodes(ctx, reader{l.client, objects}, l.nodes, cluster)
		if err != nil {
			return Etcd{}, err
		}

		return etcdOf(nodes.Observe(ctx), func(machine string) string {
			return manifest.Find(objects.Machines, cluster.Namespace, machine).Status.NodeRef.Name
		}), nil
	})
}

// etcdOf takes etcd's members from the node that has applied the most log entries, and matches them to Machines.
func etcdOf(nodes map[string]talos.Node, nodeName func(machine string) string) Etcd {
	var (
		result Etcd
		newest etcd.View
	)

	machines := slices.Sorted(maps.Keys(nodes))

	for _, machine := range machines {
		if view := nodes[machine].Etcd; len(view.Members) > 0 && view.Applied >= newest.Applied {
			newest = view
		}
	}

	result.Members = xslices.Map(newest.Members, func(member etcd.Member) EtcdMember {
		return EtcdMember{ID: member.ID, Name: member.Name, Leader: member.ID == newest.Leader, Learner: member.Learner, Problem: "No Machine reports this member"}
	})

	for _, machine := range machines {
		view := nodes[machine].Etcd

		// A node that does not respond can be matched only by name.
		i := slices.IndexFunc(result.Members, func(member EtcdMember) bool {
			return member.Machine == "" && (member.ID == view.Self || (view.Self == 0 && member.Name != "" && member.Name == nodeName(machine)))
		})
		if i < 0 {
			i = len(result.Members)
			result.Members = append(result.Members, EtcdMember{ID: view.Self})
		}

		result.Members[i].Machine = machine
		result.Members[i].Problem = view.Problem
	}

	result.Alarms = xslices.Map(newest.Alarms, func(alarm etcd.Alarm) string { return alarm.Of() + ": " + alarm.Type })
	slices.SortFunc(result.Members, func(a, b EtcdMember) int { return cmp.Or(cmp.Compare(a.Machine, b.Machine), cmp.Compare(a.ID, b.ID)) })

	return result
}

// Running compares the desired config of a Machine with what its node runs, as the diff command does.
func (l *Live) Running(ctx context.Context, objects *Objects, subject *inventory.Subject) Reading[analysis.MachineDiff] {
	return l.running.of("the node of "+subject.Ref.String()).get(ctx, func(ctx context.Context) (analysis.MachineDiff, error) {
		set, notices := l.Inputs(ctx, objects, subject.Cluster)

		// A placeholder would show as a difference.
		if i := slices.IndexFunc(notices, func(notice Notice) bool { return notice.Kind != Stale }); i >= 0 {
			return analysis.MachineDiff{}, errors.New(notices[i].Message)
		}

		// The comparison modifies its subject.
		copied := *subject
		copied.TalosConfig = subject.TalosConfig.DeepCopy()
		found := analysis.NewFindings(set)

		diffs, err := analysis.CompareWithNodes(ctx, reader{l.client, objects}, []*inventory.Subject{&copied}, found)

		switch {
		case err != nil:
			return analysis.MachineDiff{}, err
		case len(diffs) > 0:
			return diffs[0], nil
		case len(found.All()) > 0:
			return analysis.MachineDiff{}, errors.New(found.All()[0].Message)
		default:
			return analysis.MachineDiff{}, errors.New("it is not a Machine")
		}
	})
}
