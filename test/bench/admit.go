// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"errors"
	"time"

	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/schedule"
)

// measureAdmit times schedule.Admit for a cluster in which every worker needs an upgrade.
func measureAdmit(_ context.Context, s sizes) ([]result, error) {
	took, growth, err := timeDecision("admit", s, outdatedCluster, func(cluster schedule.Input) error {
		if admissions := schedule.Admit(cluster); !admissions[0].Granted || admissions[1].Granted {
			return errors.New("exactly one worker must be admitted")
		}

		return nil
	})

	return []result{took, growth.noisy()}, err
}

func outdatedCluster(workers int) schedule.Input {
	cluster := schedule.Input{Cluster: nodeops.Cluster{Now: time.Now()}, Checks: schedule.Checks{Safety: schedule.AssumeSafe}}

	for i := range workers {
		name := nodeops.Digest(planName(i)) // unsorted, as in a cache
		cluster.Machines = append(cluster.Machines, nodeops.Machine{Name: name, NodeName: name, Assessment: nodeops.Assessment{
			Current: nodeops.System{Version: "v1.13.9"}, Target: nodeops.System{Version: "v1.14.1"},
			Work: nodeops.Work{Kind: nodeops.KindUpgrade, Impact: nodeops.ImpactReboot},
		}})
	}

	return cluster
}
