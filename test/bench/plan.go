// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"fmt"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/controlplane"
	"github.com/maesh-dev/ichor/internal/core/etcd"
)

const (
	// maxPlan limits the milliseconds that the rollout planner takes for one decision on 1,000 Machines.
	maxPlan = 20

	// With planGrowth times as many Machines, a decision may take maxPlanGrowth times as long: linear growth plus 50% for
	// CPU cache effects.
	planGrowth    = 4
	maxPlanGrowth = 6

	// planMembers is the number of etcd members in the benchmark's control plane, deliberately more than recommended.
	planMembers = 7
)

// measurePlan times controlplane.Plan for a control plane in which every Machine is outdated.
func measurePlan(_ context.Context, s sizes) ([]result, error) {
	took, growth, err := timeDecision("plan", s, planSnapshot, func(snapshot controlplane.Snapshot) error {
		if decision := controlplane.Plan(snapshot); decision.Reason != controlplanev1.PlanRollingOutReason {
			return fmt.Errorf("the decision is %s: %s", decision.Reason, decision.Message)
		}

		return nil
	})

	return []result{took, growth}, err
}

// timeDecision returns the median time of a decision, and its growth. It alternates between a small and a large
// cluster, so that other load on the host affects both alike.
func timeDecision[T any](name string, s sizes, cluster func(machines int) T, decide func(T) error) (took, growth result, _ error) {
	clusters := [2]T{cluster(s.planMachines), cluster(planGrowth * s.planMachines)}

	var durations [2][]time.Duration

	for i := range 2 * s.planRounds {
		begin := time.Now()

		if err := decide(clusters[i%2]); err != nil {
			return result{}, result{}, err
		}

		durations[i%2] = append(durations[i%2], time.Since(begin))
	}

	name = fmt.Sprintf("%s for %d Machines", name, s.planMachines)
	some, many := median(durations[0]), median(durations[1])
	took = limited(name, float64(some)/float64(time.Millisecond), millis, maxPlan, fmt.Sprintf("%v, median of %d", some.Round(time.Microsecond), s.planRounds))
	growth = limited(name+", growth", float64(many)/float64(some), times, maxPlanGrowth, fmt.Sprintf("%v for %d", many.Round(time.Microsecond), planGrowth*s.planMachines))

	return took, growth, nil
}

func planSnapshot(machines int) controlplane.Snapshot {
	members := make([]etcd.Member, 0, planMembers)
	for i := range planMembers {
		members = append(members, etcd.Member{ID: etcd.MemberID(i + 1), Name: planName(i), PeerURLs: []string{"https://" + planAddress(i) + ":2380"}})
	}

	replicas := int32(machines)
	record := controlplane.BootstrapMark{Set: true, Record: controlplane.BootstrapRecord{Machine: planName(0), Done: true}}
	snapshot := controlplane.Snapshot{
		Now:     time.Now(),
		Cluster: &controlplane.Cluster{Name: "plan", InfrastructureProvisioned: true, Endpoint: true, FailureDomains: []string{"a", "b", "c"}},
		ControlPlane: controlplane.ControlPlane{
			Name: "plan", Initialized: true, Bootstrap: record, BundleBootstrap: record,
			Spec: controlplanev1.TalosControlPlaneSpec{Replicas: &replicas, Version: "v1.36.1", Rollout: controlplanev1.RolloutSpec{
				Strategy: controlplanev1.RolloutStrategy{Type: controlplanev1.RollingUpdateRollout},
			}},
		},
		Nodes: controlplane.Nodes{Known: true},
	}

	for i := range machines {
		snapshot.Machines = append(snapshot.Machines, planMachine(i, members))
	}

	return snapshot
}

func planMachine(i int, members []etcd.Member) controlplane.Machine {
	machine := controlplane.Machine{
		Name: planName(i), NodeName: planName(i), Created: time.Unix(int64(i), 0), Ours: true, Hook: true,
		FailureDomain: string(rune('a' + i%3)), Version: "v1.35.4", Addresses: []string{planAddress(i)}, HadAddress: true, AddressRecorded: true,
		Differences: []controlplane.Difference{{Field: "version", Message: "Version v1.35.4, v1.36.1 required", InPlace: true}},
		Etcd:        etcd.View{Answered: true, Data: etcd.DataAbsent},
	}

	for _, name := range []string{
		controlplanev1.MachineAPIServerPodHealthyCondition, controlplanev1.MachineControllerManagerPodHealthyCondition,
		controlplanev1.MachineSchedulerPodHealthyCondition, controlplanev1.MachineEtcdMemberHealthyCondition, controlplanev1.MachineTalosHealthyCondition,
	} {
		machine.Conditions = append(machine.Conditions, metav1.Condition{Type: name, Status: metav1.ConditionTrue})
	}

	if i < len(members) {
		machine.RecordedMembers = []etcd.MemberID{members[i].ID}
		machine.Etcd = etcd.View{Answered: true, Data: etcd.DataPresent, Self: members[i].ID, Members: members, Leader: 1, Applied: 1000}
	}

	return machine
}

func planName(i int) string { return fmt.Sprintf("cp-%05d", i) }

func planAddress(i int) string { return fmt.Sprintf("10.%d.%d.1", i/256, i%256) }
