// SPDX-License-Identifier: Apache-2.0

package main

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"runtime/pprof"
	"time"

	"k8s.io/cli-runtime/pkg/genericiooptions"

	"github.com/maesh-dev/ichor/internal/cli"
	"github.com/maesh-dev/ichor/test/framework/talosctl"
)

const (
	adoptGrowth    = 10
	maxAdoptGrowth = 12
)

// measureAdopt times adopt on config files with bonds, VLANs, WireGuard and volumes. The first run only warms up.
func measureAdopt(_ context.Context, s sizes) ([]result, error) {
	var took []time.Duration

	for _, files := range []int{s.adoptFiles, s.adoptFiles, adoptGrowth * s.adoptFiles} {
		duration, err := timeAdopt(files, s.profiles)
		if err != nil {
			return nil, err
		}

		took = append(took, duration.Round(time.Millisecond))
	}

	name := fmt.Sprintf("adopt %d config files, against %d", adoptGrowth*s.adoptFiles, s.adoptFiles)

	return []result{limited(name, float64(took[2])/float64(took[1]), times, maxAdoptGrowth, fmt.Sprintf("%v against %v", took[2], took[1])).noisy()}, nil
}

func timeAdopt(files int, profiles string) (time.Duration, error) {
	root, err := os.MkdirTemp("", "ichor-adopt-")
	if err != nil {
		return 0, err
	}
	defer os.RemoveAll(root) //nolint:errcheck // It is temporary.

	if err := writeConfigs(root, files); err != nil {
		return 0, err
	}

	streams, _, _, messages := genericiooptions.NewTestIOStreams()
	args := []string{"clusterctl-ichor", "adopt", "--name", "lab", "-f", root, "--output-dir", root + "/out", "--secrets-file", root + "/secrets"}

	if profiles != "" {
		profile, err := os.Create(filepath.Join(profiles, fmt.Sprintf("adopt-%d.cpu", files)))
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

func writeConfigs(folder string, files int) error {
	const controlPlanes = 3

	cluster, err := talosctl.New("lab", "https://198.18.255.250:6443", 13)
	if err != nil {
		return err
	}

	cluster.Disk = "/dev/sda"
	cluster.Installer = "ghcr.io/siderolabs/installer:v1.13.9"

	for i := range files {
		name := fmt.Sprint("node", i)

		config, err := cluster.Config(i < controlPlanes, cluster.Customized(name, i, i < controlPlanes)...)
		if err == nil {
			err = os.WriteFile(filepath.Join(folder, name+".yaml"), config, 0o600)
		}

		if err != nil {
			return err
		}
	}

	return nil
}
