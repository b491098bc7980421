// SPDX-License-Identifier: Apache-2.0

package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime/pprof"
	"time"

	"github.com/siderolabs/talos/pkg/machinery/config/configloader"
	"github.com/siderolabs/talos/pkg/machinery/config/encoder"
	"k8s.io/cli-runtime/pkg/genericiooptions"

	"github.com/maesh-dev/ichor/internal/cli"
	"github.com/maesh-dev/ichor/test/framework/talosctl"
)

const (
	adoptGrowth    = 10
	maxAdoptGrowth = 12

	// maxAdoptRatio limits adopt to a multiple of timeMachinery.
	maxAdoptRatio = 7.5
)

// measureAdopt times adopt on config files with bonds, VLANs, WireGuard and volumes. The first run only warms up.
func measureAdopt(_ context.Context, s sizes) ([]result, error) {
	var (
		took    []time.Duration
		results []result
	)

	for _, files := range []int{s.adoptFiles, s.adoptFiles, adoptGrowth * s.adoptFiles} {
		configs, err := customizedConfigs(files)
		if err != nil {
			return nil, err
		}

		bare, bareErr := timeMachinery(configs)
		duration, err := timeAdopt(configs, s.profiles)

		if err := errors.Join(bareErr, err); err != nil {
			return nil, err
		}

		took = append(took, duration)
		results = append(results, timeRatio(fmt.Sprintf("adopt %d config files, against bare machinery", files), duration, bare, maxAdoptRatio))
	}

	name := fmt.Sprintf("adopt %d config files, against %d", adoptGrowth*s.adoptFiles, s.adoptFiles)

	return append(results[1:], timeRatio(name, took[2], took[1], maxAdoptGrowth)), nil
}

func timeRatio(name string, subject, baseline time.Duration, goal float64) result {
	note := fmt.Sprintf("%v against %v", subject.Round(time.Millisecond), baseline.Round(time.Millisecond))

	return limited(name, float64(subject)/float64(baseline), times, goal, note).noisy()
}

// timeMachinery returns how long Talos' machinery takes to load and encode each config once, on one processor.
func timeMachinery(configs [][]byte) (time.Duration, error) {
	begin := time.Now()

	for _, config := range configs {
		provider, err := configloader.NewFromBytes(config)
		if err == nil {
			_, err = provider.EncodeBytes(encoder.WithComments(encoder.CommentsDisabled))
		}

		if err != nil {
			return 0, err
		}
	}

	return time.Since(begin), nil
}

func timeAdopt(configs [][]byte, profiles string) (time.Duration, error) {
	root, err := os.MkdirTemp("", "ichor-adopt-")
	if err != nil {
		return 0, err
	}
	defer os.RemoveAll(root) //nolint:errcheck // It is temporary.

	for i, config := range configs {
		if err := os.WriteFile(filepath.Join(root, fmt.Sprintf("node%d.yaml", i)), config, 0o600); err != nil {
			return 0, err
		}
	}

	streams, _, _, messages := genericiooptions.NewTestIOStreams()
	args := []string{"clusterctl-ichor", "adopt", "--name", "lab", "-f", root, "--output-dir", root + "/out", "--secrets-file", root + "/secrets"}

	if profiles != "" {
		profile, err := os.Create(filepath.Join(profiles, fmt.Sprintf("adopt-%d.cpu", len(configs))))
		if err := cmp.Or(err, pprof.StartCPUProfile(profile)); err != nil {
			return 0, err
		}

		defer profile.Close() //nolint:errcheck // It is only a profile.
		defer pprof.StopCPUProfile()
	}

	begin := time.Now()
	if cli.Main(args, "bench", streams) != 0 {
		return 0, fmt.Errorf("adopt failed: %s", messages)
	}

	return time.Since(begin), nil
}

func customizedConfigs(count int) ([][]byte, error) {
	const controlPlanes = 3

	cluster, err := talosctl.New("lab", "https://198.18.255.250:6443", 13)
	if err != nil {
		return nil, err
	}

	cluster.Disk = "/dev/sda"
	cluster.Installer = "ghcr.io/siderolabs/installer:v1.13.9"

	configs := make([][]byte, count)

	for i := range configs {
		if configs[i], err = cluster.Config(i < controlPlanes, cluster.Customized(fmt.Sprint("node", i), i, i < controlPlanes)...); err != nil {
			return nil, err
		}
	}

	return configs, nil
}
