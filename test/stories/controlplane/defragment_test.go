// SPDX-License-Identifier: Apache-2.0

package controlplane_test

import (
	"context"
	"sync"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	machineapi "github.com/siderolabs/talos/pkg/machinery/api/machine"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/disruption"
	"github.com/maesh-dev/ichor/test/framework/bubble"
	"github.com/maesh-dev/ichor/test/framework/invariants"
)

// fill gives every database a size, and returns a function that lists the nodes that have been defragmented since.
func fill(p *bubble.ControlPlane, size, inUse int64) (defragmented func() []string) {
	var (
		mu    sync.Mutex
		order []string
	)

	for _, node := range p.Nodes("cp") {
		bubble.Must(node.FillEtcd(size, inUse))
		node.OnCall(func(ctx context.Context, method string, _ any) {
			if method != "EtcdDefragment" {
				return
			}

			lease, err := disruption.Read(ctx, p.API, bubble.Get(p.Cluster, bubble.ClusterName, &clusterv1.Cluster{}))
			p.Audit.Never(err != nil || len(lease.Entries) != 1 || !lease.Entries[node.Name()].ControlPlane, "%s is defragmented without the lease", node.Name())

			mu.Lock()
			defer mu.Unlock()

			order = append(order, node.Name())
		})
	}

	return func() []string {
		p.RunFor(3 * time.Minute)

		mu.Lock()
		defer mu.Unlock()

		return order
	}
}

type operations = controlplanev1.NodeOperationsSpec

func closeWindow(spec *operations) {
	spec.Windows = []controlplanev1.MaintenanceWindow{{Name: "later", Cron: "0 12 * * *", DurationMinutes: 60}} // the story starts at midnight
}

// Members are defragmented, the leader last, if the database is near its quota and enough space can be freed. A closed
// window holds that unless the database is almost full. The only member needs allowDowntime, unless a NOSPACE alarm is
// raised. The fields size and inUse are percentages of the quota, and defragmented is the expected number of members.
func TestDatabasesAreDefragmentedOnlyIfThatIsNeededAndSafe(t *testing.T) {
	for name, test := range map[string]struct {
		replicas, defragmented int
		size, inUse            int64
		settings               func(*operations)
		alarm                  bool
	}{
		"near the quota":          {replicas: 3, size: 75, inUse: 20, defragmented: 3},
		"far from it":             {replicas: 3, size: 60, inUse: 5},
		"little to free":          {replicas: 3, size: 80, inUse: 75},
		"outside a window":        {replicas: 3, size: 75, inUse: 20, settings: closeWindow},
		"too full to wait for it": {replicas: 3, size: 90, inUse: 20, settings: closeWindow, defragmented: 3},
		"turned off":              {replicas: 1, size: 100, inUse: 20, alarm: true, settings: func(s *operations) { s.EtcdDefragmentation = controlplanev1.DefragmentationOff }},
		"PlanOnly":                {replicas: 3, size: 90, inUse: 20, settings: func(s *operations) { s.Mode = controlplanev1.PlanOnlyMode }},
		"the only member":         {replicas: 1, size: 90, inUse: 20, settings: func(s *operations) { s.AllowDowntime = nil }},
		"with allowDowntime":      {replicas: 1, size: 90, inUse: 20, settings: func(s *operations) { s.AllowDowntime = new(true) }, defragmented: 1},
		"its alarm":               {replicas: 1, size: 100, inUse: 20, alarm: true, settings: func(s *operations) { closeWindow(s); s.AllowDowntime = nil }, defragmented: 1},
	} {
		t.Run(name, func(t *testing.T) {
			bubble.RunControlPlane(t, test.replicas, func(p *bubble.ControlPlane) {
				if test.settings != nil {
					p.Configure(test.settings)
					p.RunFor(bubble.Tick)
				}

				defragmented := fill(p, test.size, test.inUse)
				if test.alarm {
					bubble.Must(p.Node("cp1").RaiseEtcdAlarm(machineapi.EtcdMemberAlarm_NOSPACE))
				}

				order := defragmented()
				p.Expect(order).To(HaveLen(test.defragmented))

				if test.defragmented > 0 {
					last := p.Node(order[len(order)-1]).EtcdStatus(p.Ctx)
					p.Expect(last.GetLeader()).To(Equal(last.GetMemberId()), "the leader goes last")
					p.Settled(test.replicas)
				}
			})
		})
	}
}

// Defragmenting blocks a member, which would cost quorum while another is down. So it waits until a NOSPACE alarm shows
// that etcd rejects writes anyway. The function defragmented lets time pass and returns the members defragmented so
// far.
func TestMemberThatIsDownHoldsDefragmentingUntilTheAlarm(t *testing.T) {
	bubble.RunControlPlane(t, 3, func(p *bubble.ControlPlane) {
		p.Watch.Pause(invariants.Quorum)

		defragmented := fill(p, 99, 20)
		p.Node("cp3").PowerOff()
		p.Expect(defragmented()).To(BeEmpty())

		bubble.Must(p.Node("cp1").RaiseEtcdAlarm(machineapi.EtcdMemberAlarm_NOSPACE))
		p.Expect(defragmented()).To(ConsistOf("cp1", "cp2"))
		p.Expect(p.Node("cp1").EtcdStatus(p.Ctx).GetErrors()).To(BeEmpty())

		p.Repair()
		p.Expect(defragmented()).To(HaveLen(3))
	})
}

// The annotation records that former etcd members serve a second cluster. While it is set, the control plane must
// report that as unavailable, and create no Machine, which could join the wrong one. The scale-up proceeds once it is
// removed.
func TestSecondClusterMakesTheControlPlaneUnavailableAndHoldsIt(t *testing.T) {
	bubble.RunControlPlane(t, 1, func(p *bubble.ControlPlane) {
		p.EditControlPlane(func(tcp *controlplanev1.TalosControlPlane) {
			tcp.Annotations[controlplanev1.SecondClusterAnnotation] = "Another serves"
		})
		p.Scale(3)
		p.Plans(controlplanev1.PlanSecondClusterReason, "Another serves")
		p.Shows(bubble.ClusterName, controlplanev1.AvailableCondition, "False", "Another serves")
		p.RunFor(time.Minute)
		p.Expect(p.Names()).To(HaveLen(1))

		p.EditControlPlane(func(tcp *controlplanev1.TalosControlPlane) {
			delete(tcp.Annotations, controlplanev1.SecondClusterAnnotation)
		})
		p.Settled(3)
	})
}

// A member that is removed while its node is off keeps its etcd data, and could return. Ichor must record its Machine
// and address in an annotation. A member that leaves by itself (cp1) needs no record.
func TestDeadMemberIsListedAsFormerAndOneThatLeavesIsNot(t *testing.T) {
	bubble.RunControlPlane(t, 3, func(p *bubble.ControlPlane) {
		p.DeleteMachine("cp1")
		p.Gone("cp1")
		p.Settled(3)
		p.Expect(p.Object().Annotations).NotTo(HaveKey(controlplanev1.FormerMembersAnnotation))

		address := p.Node("cp2").Address()
		p.Node("cp2").PowerOff()
		p.DeleteMachine("cp2")
		p.Gone("cp2")
		p.Expect(p.Object().Annotations[controlplanev1.FormerMembersAnnotation]).To(And(ContainSubstring(`"machine":"cp2"`), ContainSubstring(address)))
	})
}
