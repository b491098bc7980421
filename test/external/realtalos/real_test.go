// SPDX-License-Identifier: Apache-2.0

package realtalos_test

import (
	"flag"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/util/sets"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/talos"
	"github.com/maesh-dev/ichor/internal/core/schematic"
	"github.com/maesh-dev/ichor/internal/core/storage"
	"github.com/maesh-dev/ichor/test/framework/scenario"
	"github.com/maesh-dev/ichor/test/framework/site"
	"github.com/maesh-dev/ichor/test/framework/stage"
	"github.com/maesh-dev/ichor/test/framework/tier"
	infrav1 "github.com/maesh-dev/ichor/test/sim/infrastructure/api/v1alpha1"
	"github.com/maesh-dev/ichor/test/sim/infrastructure/machines"
	"github.com/maesh-dev/ichor/test/sim/talossim"
)

var (
	hostsFlag = flag.String("hosts", "", "addresses of machines in maintenance mode: three for the control plane, a worker, and any spares")
	vip       = flag.String("vip", "", "free address in the subnet of the hosts")
	erase     = flag.Bool("erase", false, "confirm that the machines may be erased")
	patches   = flag.String("patches", "", "file or folder with TalosConfigPatches for Cluster c, such as registry mirrors")
	initFlags = flag.String("init", "", "more flags for clusterctl-ichor init, each as one word, such as --install-disk=ADDRESS=/dev/sda")

	controlPlanesFlag = flag.Int("control-planes", 3, "number of control-plane nodes; another number selects the steps of the Talos upgrade")
	workersFlag       = flag.Int("workers", 1, "number of workers; another number selects the steps of the Talos upgrade")
	etcdImageCommand  = flag.String("etcd-image-command", "", "command that changes the etcd image of -upgrade-talos in the mirror; remove, break or restore is appended to it")

	only           = flag.String("steps", "", "names of the steps to run after create, separated by commas; empty runs all")
	restartCommand = flag.String("restart-command", "", "command that restarts the machine whose address is appended to it; containers need one")

	hookImage = flag.String("hook-image", "docker.io/library/busybox:1.37", "image with sh for the pods of the hooks, the Talos upgrade and the Longhorn steps")

	installLonghorn = flag.String("longhorn", "", "command that installs Longhorn in the cluster of $KUBECONFIG; selects the Longhorn steps")
	powerOffCommand = flag.String("power-off-command", "", "command that cuts the power of the machine whose address is appended to it")

	machineFlag     = flag.String("machine", "", "a further machine with two disks, as ADDRESS=INSTALL_DISK; its other disk has a partition in an MBR")
	checksumCommand = flag.String("checksum-command", "", "command that prints a checksum of that other disk")
	readyTimeout    = flag.Duration("ready-timeout", 5*time.Minute, "how long that machine may take to reboot before a change is reverted")

	fromKubernetes = flag.String("kubernetes", "v1.34.3", "Kubernetes version to start with")
	toKubernetes   = flag.String("upgrade-kubernetes", "v1.35.4", "Kubernetes version to upgrade to; empty skips the step")
	toTalos        = flag.String("upgrade-talos", "", "Talos version to upgrade to; empty skips the step")
	stepTimeout    = flag.Duration("step-timeout", 45*time.Minute, "timeout of each wait")
)

var suite *scenario.Suite

func TestMain(m *testing.M) {
	flag.Parse()

	schematics := map[string][]string{schematic.ID(&bootstrapv1.Schematic{Extensions: storage.Extensions()}): storage.Extensions()}
	scenario.Main(m, &suite, stage.Options{Hosts: true, DefaultTiming: *hostsFlag != "", Machines: machines.Options{Schematics: schematics}})
}

// The test erases the machines that HOSTS names, and runs the table of steps on them with real Talos. It runs the
// Longhorn steps if requested, and only the creation and the upgrades if the cluster has a custom size.
func TestRealTalos(t *testing.T) {
	addresses := strings.Split(*hostsFlag, ",")

	switch {
	case *hostsFlag == "" && !*erase:
		t.Skip("this test needs Talos machines: make test-real HOSTS=A,B,C,D VIP=E ERASE=true")
	case *controlPlanesFlag < 1 || *workersFlag < 1:
		t.Fatal("set -control-planes and -workers to at least 1")
	case len(addresses) < *controlPlanesFlag+*workersFlag || *vip == "":
		t.Fatalf("set HOSTS to at least %d addresses, separated by commas, and VIP to a free address in their subnet", *controlPlanesFlag+*workersFlag)
	case *installLonghorn != "" && len(addresses) < 5:
		t.Fatal("the Longhorn steps need five addresses in HOSTS: a control-plane node and four workers")
	case !*erase:
		t.Fatalf("this test ERASES the machines at %s: set ERASE=true to confirm", *hostsFlag)
	}

	table := steps
	if *installLonghorn != "" {
		table = longhornSteps
	} else if !hasDefaultSize() {
		table = slices.Concat(steps[:1], upgradeSteps)
	}

	selected(t, table)
	t.Logf("Erasing the machines at %s", *hostsFlag)

	s := site.New(t, suite)
	s.SetDefaultEventuallyTimeout(*stepTimeout)
	s.SetDefaultEventuallyPollingInterval(time.Second)

	r := &run{Site: s, addresses: addresses, vip: *vip, toTalos: *toTalos, timeout: *stepTimeout, observation: 20 * time.Second, watch: 90 * time.Second}
	r.machine = r.machineFromFlags()
	r.readyTimeout = *readyTimeout

	if *installLonghorn != "" {
		r.storage = &realLonghorn{run: r, whole: t, acknowledged: map[string]sets.Set[string]{}}
	}

	r.all(table)
}

func hasDefaultSize() bool { return *controlPlanesFlag == 3 && *workersFlag == 1 }

// Running the steps on the simulator keeps them working between runs on real machines.
func TestRealMachineStepsAlsoPassOnTheSimulator(t *testing.T) {
	tier.OnlyLong(t)

	if *hostsFlag != "" {
		t.Skip("the managers run with the timing for real machines")
	}

	r := &run{Site: site.New(t, suite), toTalos: "v1.14.1", timeout: 5 * time.Minute, simulated: true, observation: 3 * time.Second, watch: 10 * time.Second}
	r.vip = r.Simulate(infrav1.FidelityFull)

	for _, name := range []string{"c-cp-1", "c-cp-2", "c-cp-3", "c-worker-1"} {
		node := r.Boot(talossim.NodeOptions{Name: name})
		node.SetFaults(talossim.Faults{DeadServer: deadMirrorHost})
		r.addresses = append(r.addresses, node.Address())
	}

	r.all(steps)
}

type step struct {
	name string

	// maxOutage is how long the endpoint may be unavailable.
	maxOutage time.Duration
	do        func(*run)
}

const (
	createStep = "create"

	briefOutage    = 5 * time.Second
	takeBackOutage = 30 * time.Second
	anyOutage      = time.Duration(math.MaxInt64)
)

var steps = append([]step{
	{createStep, anyOutage, (*run).create},
	{"patch", briefOutage, (*run).patch},
	{"crash", briefOutage, (*run).harmfulPatch},
	{"try-mode", briefOutage, (*run).tryMode},
	{"hooks", briefOutage, (*run).hooks},
	{"dead-mirror", takeBackOutage, (*run).deadMirror},
	{"kubelet-eviction", takeBackOutage, (*run).kubeletEviction},
	{"node-ip", takeBackOutage, (*run).nodeIP},
	{"etcd-firewall", takeBackOutage, (*run).etcdFirewall},
	{"vip-removed", takeBackOutage, (*run).vipRemoved},
	{"no-node-authorizer", takeBackOutage, (*run).noNodeAuthorizer},
	{"valid-flag", briefOutage, (*run).validFlag},
	{"manager-down", briefOutage, (*run).managerDown},
	{"insisted-firewall", takeBackOutage, (*run).insistedFirewall},
	{"lost-quorum", anyOutage, (*run).lostQuorum},
	{"kubernetes-upgrade", briefOutage, (*run).upgradeKubernetes},
	{"ca-rotation", briefOutage, (*run).rotateCA},
	{"replacement", anyOutage, (*run).replaceControlPlane},
	{"scale-down", briefOutage, (*run).scaleDown},
	{"restore", anyOutage, (*run).restore},
	{"machine", briefOutage, (*run).machineLifecycle},
}, upgradeSteps...)

// upgradeSteps work on a cluster of any size. They share one upgrade, because etcd cannot return to its previous minor version.
var upgradeSteps = []step{
	{"missing-etcd-image", briefOutage, (*run).missingEtcdImage},
	{"broken-etcd", briefOutage, (*run).brokenEtcd},
	{"talos-upgrade", briefOutage, (*run).upgradeTalos},
	{"reset", anyOutage, (*run).reset},
}

// selected returns the steps that -steps names, in its order.
func selected(t *testing.T, steps []step) []step {
	if *only == "" {
		return steps
	}

	chosen := []step{steps[0]}

	for name := range strings.SplitSeq(*only, ",") {
		switch i := slices.IndexFunc(steps, func(s step) bool { return s.name == name }); {
		case name == adoptStep && len(chosen) == 1 && *installLonghorn == "" && hasDefaultSize():
			chosen[0].do = (*run).adopt
		case i < 0:
			t.Fatalf("-steps: there is no step %q; test/external/realtalos/README.md lists them", name)
		case name != createStep:
			chosen = append(chosen, steps[i])
		}
	}

	return chosen
}

// all runs the steps in order. After a failure, it continues only if the cluster has no Longhorn and recovers.
func (r *run) all(steps []step) {
	r.inContainers = talos.InspectMaintenance(r.Ctx, r.addresses[0]).InContainer()
	r.spares = len(r.addresses) - 4

	for _, s := range selected(r.T, steps) {
		if r.T.Run(s.name, func(t *testing.T) { r.step(t, s) }) {
			continue
		}

		if s.name == createStep || r.storage != nil {
			r.T.FailNow()
		}

		r.settle()
	}

	if r.storage != nil {
		r.verifyData()
	}
}
