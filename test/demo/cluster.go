// SPDX-License-Identifier: Apache-2.0

package main

import (
	"bytes"
	"fmt"
	"os"
	"strconv"
	"strings"

	"sigs.k8s.io/cluster-api/util/kubeconfig"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/maesh-dev/ichor/test/tools"
)

const (
	namespace    = "default"
	cluster      = "demo"
	controlPlane = cluster + "-control-plane"
	deployment   = cluster + "-workers"
	workers      = 3

	kubernetes = "v1.36.1"
	oldTalos   = "v1.14.6"
	newTalos   = "v1.14.7"

	manifests = ".demo/cluster.yaml"
)

var clusterKey = client.ObjectKey{Namespace: namespace, Name: cluster}

func (s *show) create() error {
	section(fmt.Sprintf("Create a cluster on Talos %s (control-plane nodes: %d, workers: %d)", oldTalos, s.controlPlanes, workers))

	if err := s.generate(); err != nil {
		return err
	}

	if err := s.command("kubectl", "apply", "--server-side", "-f", "examples/patches", "-f", "examples/longhorn", "-f", manifests); err != nil {
		return err
	}

	if err := s.followPlan(s.upToDate(oldTalos)); err != nil {
		return err
	}

	content, err := kubeconfig.FromSecret(s.ctx, s.client, clusterKey)
	if err != nil {
		return err
	}

	return os.WriteFile(s.state.workloadKubeconfig(), content, 0o600)
}

func (s *show) generate() error {
	args := []string{
		"generate", "cluster", cluster, "--from", "templates/sim/cluster-template.yaml", "--target-namespace", namespace, "--kubernetes-version", kubernetes,
		"--control-plane-machine-count", strconv.Itoa(s.controlPlanes), "--worker-machine-count", strconv.Itoa(workers),
	}
	fmt.Fprintf(out, "$ TALOS_VERSION=%s clusterctl %s > %s\n", oldTalos, strings.Join(args, " "), manifests)

	command, err := tools.ClusterctlCommand(s.ctx, s.state.dir, args...)
	if err != nil {
		return err
	}

	command.Dir, command.Stderr, command.Env = s.state.root, out, append(command.Environ(), "TALOS_VERSION="+oldTalos)

	content, err := command.Output()
	if err != nil {
		return fmt.Errorf("clusterctl generate: %w", err)
	}

	fmt.Fprintln(out, "Changed the machines' image to one with Longhorn's system extensions.")
	fmt.Fprintln(out, "Disabled the canary pod, because simulated nodes run no containers.")

	content = bytes.Replace(content, []byte("\n  machineTemplate:\n"), []byte("\n  nodeOperations:\n    canaryPod: {mode: Disabled}\n  machineTemplate:\n"), 1)
	content = bytes.ReplaceAll(content, []byte("ghcr.io/siderolabs/installer:"), []byte("factory.talos.dev/metal-installer/"+schematic+":"))

	return os.WriteFile(s.state.path("cluster.yaml"), content, 0o600)
}

func (s *show) explain() error {
	section("Find out which patch set a value in a worker's config")

	names, err := workerNames(s.ctx, s.client)
	if err != nil {
		return err
	}

	return s.command("clusterctl-ichor", "explain", "--machine", names[0], "SysctlConfig:/params/vm.max_map_count")
}
