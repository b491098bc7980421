// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/maesh-dev/ichor/internal/nodeops"
	"github.com/maesh-dev/ichor/internal/nodeops/schedule"
)

// measureAdmit times schedule.Admit for a cluster in which every worker needs an upgrade. It alternates between a small and a large cluster,
// so that other load on the host affects both alike.
func measureAdmit(_ context.Context, s sizes) ([]result, error) {
	clusters := [2]schedule.Input{outdatedCluster(s.planMachines), outdatedCluster(planGrowth * s.planMachines)}

	var took [2][]time.Duration

	for i := range 2 * s.planRounds {
		begin := time.Now()
		admissions := schedule.Admit(clusters[i%2])
		took[i%2] = append(took[i%2], time.Since(begin))

		if !admissions[0].Granted || admissions[1].Granted {
			return nil, errors.New("exactly one worker must be admitted")
		}
	}

	name, some, many := fmt.Sprintf("admit for %d Machines", s.planMachines), median(took[0]), median(took[1])

	return []result{
		limited(name, float64(some)/float64(time.Millisecond), millis, maxPlan, some.Round(time.Microsecond).String()),
		limited(name+", growth", float64(many)/float64(some), times, maxPlanGrowth, fmt.Sprintf("%v for %d", many.Round(time.Microsecond), planGrowth*s.planMachines)).noisy(),
	}, nil
}

func outdatedCluster(workers int) schedule.Input {
	cluster := schedule.Input{Cluster: nodeops.Cluster{Now: time.Now()}}

	for i := range workers {
		name := nodeops.Digest(planName(i)) // unsorted, as in a cache
		cluster.Machines = append(cluster.Machines, nodeops.Machine{Name: name, NodeName: name, Assessment: nodeops.Assessment{
			Current: nodeops.System{Version: "v1.13.9"}, Target: nodeops.System{Version: "v1.14.1"},
			Work: nodeops.Work{Kind: nodeops.KindUpgrade, Impact: nodeops.ImpactReboot},
		}})
	}

	return cluster
}
