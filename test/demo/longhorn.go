// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"errors"
	"os"

	"k8s.io/apimachinery/pkg/util/wait"

	"github.com/maesh-dev/ichor/internal/core/storage"
	"github.com/maesh-dev/ichor/test/framework/stage"
	"github.com/maesh-dev/ichor/test/sim/infrastructure/machines"
	"github.com/maesh-dev/ichor/test/sim/longhornsim"
	"github.com/maesh-dev/ichor/test/sim/longhornsim/model"
)

const (
	schematic = "613e1592b2da41ae5e265e8789429f22e121aab91cb4deb6bc3c0b6262961245"

	// longhornReady is the file that appears once the volumes exist.
	longhornReady = "longhorn-ready"
)

var schematics = map[string][]string{schematic: {"siderolabs/iscsi-tools", "siderolabs/util-linux-tools"}}

// serveLonghorn waits for the workload cluster, then simulates Longhorn on its workers for as long as the process runs.
func serveLonghorn(ctx context.Context, s state, farm *machines.Farm) error {
	if err := wait.PollUntilContextCancel(ctx, pollPeriod, true, exists(s.workloadKubeconfig())); err != nil {
		return err
	}

	c, err := s.client()
	if err != nil {
		return err
	}

	config, configErr := stage.KubernetesConfig(ctx, c, clusterKey)

	nodes, err := workerNames(ctx, c)
	if err := errors.Join(configErr, err); err != nil {
		return err
	}

	sim, err := longhornsim.Start(ctx, longhornsim.Options{
		Config: config, Machines: farm.World(clusterKey), Pace: model.Pace{RebuildBytes: 256 << 20},
		NodeLabels: map[string]string{storage.LonghornCreateDiskLabel: "config"},
		Settings:   map[string]string{model.SettingCreateDefaultDiskLabeled: "true"},
	})
	if err != nil {
		return err
	}

	if err := sim.Create(ctx,
		longhornsim.NewVolume("pvc-7c1e").Size(2<<30, 1<<30).Claim(namespace, "postgres").On(nodes[0], nodes[1]).FailedOn(nodes[1]).WithoutOfflineRebuilding(),
		longhornsim.NewVolume("pvc-b42a").Size(2<<30, 1<<30).Claim(namespace, "uploads").On(nodes[1], nodes[2]),
	); err != nil {
		return err
	}

	return os.WriteFile(s.path(longhornReady), nil, 0o600)
}

func exists(path string) wait.ConditionWithContextFunc {
	return func(context.Context) (bool, error) {
		_, err := os.Stat(path)

		return err == nil, nil
	}
}
