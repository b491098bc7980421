// SPDX-License-Identifier: Apache-2.0

package realtalos_test

import (
	"flag"
	"strings"
	"testing"
	"time"

	"github.com/maesh-dev/ichor/internal/talos"
	"github.com/maesh-dev/ichor/test/framework/scenario"
	"github.com/maesh-dev/ichor/test/framework/site"
	"github.com/maesh-dev/ichor/test/framework/stage"
	infrav1 "github.com/maesh-dev/ichor/test/sim/infrastructure/api/v1alpha1"
	"github.com/maesh-dev/ichor/test/sim/talossim"
)

var (
	hostsFlag = flag.String("hosts", "", "addresses of machines in maintenance mode: three for the control plane, a worker, and any spares")
	vip       = flag.String("vip", "", "free address in the subnet of the hosts")
	erase     = flag.Bool("erase", false, "confirm that the machines may be erased")
	patches   = flag.String("patches", "", "file or folder with TalosConfigPatches for Cluster c, such as registry mirrors")
	initFlags = flag.String("init", "", "more flags for clusterctl-ichor init, each as one word, such as --install-disk=ADDRESS=/dev/sda")

	fromKubernetes = flag.String("kubernetes", "v1.34.3", "Kubernetes version to start with")
	toKubernetes   = flag.String("upgrade-kubernetes", "v1.35.4", "Kubernetes version to upgrade to; empty skips the step")
	toTalos        = flag.String("upgrade-talos", "", "Talos version to upgrade to; empty skips the step")
	stepTimeout    = flag.Duration("step-timeout", 45*time.Minute, "timeout of each wait")
)

var suite *scenario.Suite

func TestMain(m *testing.M) {
	flag.Parse()
	scenario.Main(m, &suite, stage.Options{Hosts: true, DefaultTiming: *hostsFlag != ""})
}

func TestRealTalos(t *testing.T) {
	addresses := strings.Split(*hostsFlag, ",")

	switch {
	case *hostsFlag == "" && !*erase:
		t.Skip("this test needs Talos machines: make test-real HOSTS=A,B,C,D VIP=E ERASE=true")
	case len(addresses) < 4 || *vip == "":
		t.Fatal("set HOSTS to at least four addresses, separated by commas, and VIP to a free address in their subnet")
	case !*erase:
		t.Fatalf("this test ERASES the machines at %s: set ERASE=true to confirm", *hostsFlag)
	}

	t.Logf("Erasing the machines at %s", *hostsFlag)

	s := site.New(t, suite)
	s.SetDefaultEventuallyTimeout(*stepTimeout)
	s.SetDefaultEventuallyPollingInterval(time.Second)

	(&run{Site: s, addresses: addresses, vip: *vip, toTalos: *toTalos, timeout: *stepTimeout}).all()
}

// TestOnTheSimulator keeps the steps working between runs on real machines.
func TestOnTheSimulator(t *testing.T) {
	scenario.OnlyLong(t)

	if *hostsFlag != "" {
		t.Skip("the managers run with the timing for real machines")
	}

	r := &run{Site: site.New(t, suite), toTalos: "v1.14.1", timeout: 5 * time.Minute}
	r.vip = r.Simulate(infrav1.FidelityFull)

	for _, name := range []string{"c-cp-1", "c-cp-2", "c-cp-3", "c-worker-1"} {
		r.addresses = append(r.addresses, r.Boot(talossim.NodeOptions{Name: name}).Address())
	}

	r.all()
}

// all runs the steps in order, and stops at the first that fails.
func (r *run) all() {
	r.inContainers = talos.InspectMaintenance(r.Ctx, r.addresses[0]).InContainer()
	r.spares = len(r.addresses) - 4

	for _, step := range []struct {
		name string

		// keepsEndpoint requires the endpoint to stay available.
		keepsEndpoint bool
		do            func(*run)
	}{
		{"create 3 + 1", false, (*run).create},
		{"patch", true, (*run).patch},
		{"harmful patch", true, (*run).harmfulPatch},
		{"try mode", true, (*run).tryMode},
		{"Kubernetes upgrade", true, (*run).upgradeKubernetes},
		{"control-plane replacement", false, (*run).replaceControlPlane},
		{"scale down", true, (*run).scaleDown},
		{"snapshot and restore", false, (*run).restore},
		{"Talos upgrade", false, (*run).upgradeTalos},
		{"reset", false, (*run).reset},
	} {
		if !r.T.Run(step.name, func(t *testing.T) { r.step(t, step.keepsEndpoint, step.do) }) {
			r.T.FailNow()
		}
	}
}
