// SPDX-License-Identifier: Apache-2.0

//go:build e2e

// Package providers_test runs a cluster's life cycle on real infrastructure providers with simulated machines. See README.md.
package providers_test

import (
	"errors"
	"flag"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"
	"time"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/management"
	"github.com/maesh-dev/ichor/internal/core/schematic"
	"github.com/maesh-dev/ichor/test/framework/harness"
	"github.com/maesh-dev/ichor/test/framework/scenario"
	"github.com/maesh-dev/ichor/test/framework/stage"
	"github.com/maesh-dev/ichor/test/sim/infrastructure/machines"
)

var (
	providerName = flag.String("provider", "", "vsphere or metal3")
	inputs       = flag.String("inputs", "", "directory with the provider's binaries and manifests")
	onlySteps    = flag.String("steps", "", "steps to run between create and delete, separated by commas (default all)")
	stepTimeout  = flag.Duration("step-timeout", 6*time.Minute, "timeout of each wait")
)

var providers = map[string]struct {
	// extensions are those of the provider's Talos image.
	extensions []string
	flags      []string
	start      func(*cluster) infrastructure
}{
	// The manager needs a file of default credentials, although the template names a Secret.
	"vsphere": {extensions: []string{guestAgent}, flags: []string{"--credentials-file=" + os.DevNull}, start: startVSphere},
	"metal3":  {start: startMetal3},
}

var (
	suite *scenario.Suite
	gates = map[string]bool{"ClusterTopology": true}

	// components are the manifests in the inputs.
	components management.Components
)

func TestMain(m *testing.M) {
	flag.Parse()

	if *inputs == "" {
		fmt.Fprintln(os.Stderr, "skipped: needs a provider's binaries and manifests; see test/external/providers/README.md")

		return
	}

	if err := errors.Join(readInputs(), setUpNetwork()); err != nil {
		harness.Exit(1, err)
	}

	plain := providers[*providerName].extensions
	withLonghorn := slices.Concat(plain, longhornExtensions)

	scenario.Main(m, &suite, stage.Options{
		CRDs: components.CRDs, CAPIFeatureGates: gates,
		Machines: machines.Options{
			NodeMonitorGrace: 25 * time.Second,
			Schematics:       map[string][]string{schematicID(plain): plain, schematicID(withLonghorn): withLonghorn},
		},
	})
}

func schematicID(extensions []string) string {
	return schematic.ID(&bootstrapv1.Schematic{Extensions: extensions})
}

func input(name string) string { return filepath.Join(*inputs, name) }

func readInputs() error {
	paths, err := filepath.Glob(input("*.yaml"))
	if _, known := providers[*providerName]; !known || len(paths) == 0 {
		return errors.Join(err, errors.New("-provider must be vsphere or metal3, and -inputs must have its manifests"))
	}

	for _, path := range paths {
		read, err := management.ReadComponents(path)
		if err != nil {
			return err
		}

		components.CRDs = append(components.CRDs, read.CRDs...)
		components.Others = append(components.Others, read.Others...)
	}

	return nil
}

// address returns the address of a machine. It is no loopback address, because vSphere's provider ignores those.
func address(number int) string { return fmt.Sprint("192.0.2.", 10+number) }

// setUpNetwork makes all addresses of machines local. It changes only a new network namespace, in which no interface is up.
func setUpNetwork() error {
	links, err := net.Interfaces()
	if err != nil {
		return err
	}

	if slices.ContainsFunc(links, func(link net.Interface) bool { return link.Flags&net.FlagUp != 0 }) {
		return errors.New("the suite needs a new network namespace: run make test-providers")
	}

	for _, args := range [][]string{{"link", "set", "lo", "up"}, {"address", "add", "192.0.2.1/24", "dev", "lo"}} {
		if _, err := output(exec.Command("ip", args...)); err != nil {
			return err
		}
	}

	return nil
}

// output returns a command's standard output, or an error with its messages.
func output(command *exec.Cmd) ([]byte, error) {
	out, err := command.Output()
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		return nil, fmt.Errorf("%s: %w: %s", command, err, exit.Stderr)
	}

	return out, err
}
