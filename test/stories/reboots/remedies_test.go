// SPDX-License-Identifier: Apache-2.0

package reboots_test

import (
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"

	. "github.com/onsi/gomega"
	machineapi "github.com/siderolabs/talos/pkg/machinery/api/machine"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/cli/command/remedy"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/test/framework/bubble"
	"github.com/maesh-dev/ichor/test/framework/nodeopstest"
	"github.com/maesh-dev/ichor/test/sim/talossim"
)

// previousMinor has etcd 3.6, and bubble.TalosNext has 3.7.
const previousMinor = "v1.13.9"

// upgradeFailure is a way in which the upgrade of cp1 fails.
type upgradeFailure struct {
	// faults are those of cp1 from the start.
	faults talossim.Faults

	// fail has any other cause. It starts the upgrade, and returns what removes the cause, unless Repair does that.
	fail func(*bubble.Cluster) (remove func())

	// reports is a part of the plan once Ichor can get no further by itself.
	reports string

	// undisturbed is true if the node is neither drained nor rebooted until then, and rolledBack if it serves again on its
	// previous Talos.
	undisturbed, rolledBack bool

	// evicts is true if the cluster moves replicas before a reboot.
	evicts bool
}

func startUpgrade(c *bubble.Cluster) { c.SetTalos("cp1", bubble.TalosNext) }

// at runs the upgrade to a step.
func at(c *bubble.Cluster, step nodeops.Step) {
	startUpgrade(c)
	c.RunTo("cp1", step)
}

func longhornOnCP1(c *bubble.Cluster) bubble.LonghornSim {
	return c.InstallLonghorn("w1", []string{"cp1", "w1"})
}

func longhornUnreadableAt(step nodeops.Step) func(*bubble.Cluster) func() {
	return func(c *bubble.Cluster) func() {
		sim := longhornOnCP1(c)
		at(c, step)
		sim.Forbid(true)

		return nil
	}
}

func hookFailsAt(step nodeops.Step) func(*bubble.Cluster) func() {
	return func(c *bubble.Cluster) func() {
		h := useHooks(c)
		at(c, step)
		h.fail = true

		return h.repair
	}
}

// writesRejectedAt fails the requests that change objects below a path, as a webhook without a server would.
func writesRejectedAt(step nodeops.Step, path string) func(*bubble.Cluster) func() {
	return func(c *bubble.Cluster) func() {
		c.RunCanaries("")
		at(c, step)
		c.Network.Reject(func(_ *talossim.Node, r *http.Request) int {
			if r.Method != http.MethodGet && strings.HasSuffix(r.URL.Path, path) {
				return http.StatusInternalServerError
			}

			return 0
		})

		return nil
	}
}

const onTarget = ":" + bubble.TalosNext

var upgradeFailures = map[string]upgradeFailure{
	"Pull, etcd's image is missing":   {faults: talossim.Faults{ImageMissing: "etcd:3.7"}, reports: "failed to pull registry.k8s.io/etcd:3.7", undisturbed: true},
	"Pull, no time server responds":   {faults: talossim.Faults{DeadServer: "time.cloudflare.com"}, reports: "no time server responds", undisturbed: true},
	"BeforeDrainHook":                 {fail: hookFailsAt(nodeops.StepBeforeHook), reports: deleteTheJob, undisturbed: true},
	"Prepare":                         {fail: longhornUnreadableAt(nodeops.StepPrepare), reports: "Cannot read Longhorn", undisturbed: true},
	"StopStorage":                     {fail: longhornUnreadableAt(nodeops.StepStopStorage), reports: "the drain was canceled"},
	"Install, before it writes":       {faults: talossim.Faults{InstallExitCode: 1}, reports: "failed to install"},
	"Install, after the boot default": {faults: talossim.Faults{BootEntryFails: true}, reports: "failed to install"},
	"Recheck":                         {fail: longhornUnreadableAt(nodeops.StepRecheck), reports: "the next boot starts Talos"},
	"Reboot, the shutdown hangs":      {faults: talossim.Faults{RebootHangs: true}, reports: "the reboot still hangs"},
	"Reboot, the boot hangs":          {faults: talossim.Faults{BootHangs: onTarget}, reports: "the node has not returned"},
	"Verify, Talos reverts":           {faults: talossim.Faults{BootFails: onTarget}, reports: "the node rolled back", rolledBack: true},
	"Verify, etcd's service fails":    {faults: talossim.Faults{EtcdFails: onTarget}, reports: "failed to run pre stage", rolledBack: true},
	"Verify, etcd keeps exiting":      {faults: talossim.Faults{EtcdExits: onTarget}, reports: "exec format error", rolledBack: true},
	"Verify, the NTS port is closed":  {faults: talossim.Faults{NTSBlocked: true}, reports: "port 4460", rolledBack: true},
	"Verify, the kubelet fails":       {faults: bubble.NeverReady, reports: "service kubelet is not healthy"},
	"Restore":                         {fail: writesRejectedAt(nodeops.StepRestore, "/nodes/cp1"), reports: "failed to uncordon"},
	"AfterRebootHook":                 {fail: hookFailsAt(nodeops.StepAfterHook), reports: deleteTheJob},
	"Heal":                            {fail: longhornUnreadableAt(nodeops.StepHeal), reports: "Longhorn makes no progress"},
	"CanaryAfter":                     {fail: writesRejectedAt(nodeops.StepCanaryAfter, "/jobs"), reports: "step CanaryAfter"},

	"EvictReplicas": {evicts: true, reports: "check its rebuilds", undisturbed: true, fail: func(c *bubble.Cluster) func() {
		sim := c.InstallLonghorn("w1", []string{"cp1"})
		sim.StallRebuilds(true)
		startUpgrade(c)

		return func() { sim.StallRebuilds(false) }
	}},
	"Drain": {reports: drainTimedOut, fail: func(c *bubble.Cluster) func() {
		defer startUpgrade(c)

		return c.BlockDrain("cp1")
	}},
	"Rollback": {faults: talossim.Faults{EtcdFails: onTarget}, reports: "did not reboot for the rollback", fail: func(c *bubble.Cluster) func() {
		c.Node("cp1").FailNext("Rollback", status.Error(codes.Unavailable, "the request is lost"))
		startUpgrade(c)

		return nil
	}},
	"Recover": {faults: talossim.Faults{EtcdFails: onTarget}, reports: "step Recover", fail: func(c *bubble.Cluster) func() {
		at(c, nodeops.StepRollback)
		c.Node("cp1").SetFaults(talossim.Faults{EtcdFails: previousMinor})

		return nil
	}},
	"AwaitWorkloads": {reports: "DaemonSet default/agent is no longer available", fail: func(c *bubble.Cluster) func() {
		broken := bubble.TalosNext

		c.RunDaemonSet("cp1", func(node *talossim.Node) bool { return node.Version() == broken })
		c.Configure(func(spec *controlplanev1.NodeOperationsSpec) { spec.Drain.WorkloadsTimeoutSeconds = new(int32(20)) })
		startUpgrade(c)

		return func() { broken = "none" }
	}},
}

// Each entry of upgradeFailures makes one step of a Talos upgrade fail. Following the remedy in the plan's message must
// resolve it, with one and with three control-plane nodes.
func TestPrintedRemedyEndsAFailureAtEachStepOfAnUpgrade(t *testing.T) {
	t.Parallel()

	for name, failure := range upgradeFailures {
		for _, members := range []int{1, 3} {
			shape := bubble.Shape{ControlPlanes: members, Workers: 1, Talos: previousMinor}
			if failure.evicts {
				shape.Prepare = bubble.EvictsReplicas.Prepare
			}

			t.Run(fmt.Sprintf("%s on %d", name, members), func(t *testing.T) { shape.Run(t, failure.run) })
		}
	}
}

func (f upgradeFailure) run(c *bubble.Cluster) {
	node := c.Node("cp1")
	member := node.EtcdMemberID()

	var (
		remove   func()
		cordoned bool
	)

	c.EachTick(func() {
		cordoned = cordoned || c.Cordoned("cp1")

		c.Expect(fmt.Sprint(c.Plan())).NotTo(MatchRegexp("(delete|replace) (it|the Machine)"))
	})
	node.SetFaults(f.faults)

	if f.fail == nil {
		startUpgrade(c)
	} else {
		remove = f.fail(c)
	}

	c.RunUntil("Ichor gets no further, and reports "+f.reports, func() bool {
		waits := slices.Contains([]string{bubble.Postponed, controlplanev1.StorageUnsafeReason}, c.Plan().Reason)

		return (waits || needsUser(c)) && strings.Contains(c.Plan().Message, f.reports)
	})
	c.Expect(f.undisturbed && (cordoned || node.Boots() > 1)).To(BeFalse(), "the node was drained or rebooted")
	c.Expect(f.rolledBack && (node.Version() != previousMinor || !node.ServesAPI())).To(BeFalse(), "the node has not gone back")

	if c.Repair(); remove != nil {
		remove()
	}

	followRemedies(c)
	c.Expect(node.Version()).To(Equal(bubble.TalosNext))
	c.Expect(node.EtcdMemberID()).To(Equal(member), "the member has lost its data")
	c.Expect(c.World.Bootstraps()).To(Equal(1))
}

func needsUser(c *bubble.Cluster) bool {
	return c.Plan().Reason == bubble.Stuck || printedCommand.MatchString(c.Plan().Message)
}

var printedCommand = regexp.MustCompile(`'clusterctl ichor (retry|reboot) (\w+) --namespace \S+ --cluster \S+'`)

// run does what a command of the CLI does.
func run(c *bubble.Cluster, command, machine string) {
	cli := &remedy.Cluster{Client: c.API, Cluster: bubble.Get(c, bubble.ClusterName, &clusterv1.Cluster{})}
	request := map[string]remedy.Request{"retry": (*remedy.Cluster).Retry, "reboot": (*remedy.Cluster).Reboot, "abort": (*remedy.Cluster).Abort}[command]

	c.Expect(nodeopstest.Must(request(cli, c.Ctx, machine))).To(HavePrefix("Requested"))
}

// followRemedies does only what the plan says, until the cluster has converged.
func followRemedies(c *bubble.Cluster) {
	const mostRemedies = 3

	for range mostRemedies {
		message := c.Plan().Message

		switch command := printedCommand.FindStringSubmatch(message); {
		case command != nil:
			run(c, command[1], command[2])
		case strings.Contains(message, "power-cycle"):
			bubble.Must(c.Node("cp1").Crash(c.Ctx))
		case strings.Contains(message, "run 'talosctl reboot"):
			c.Talosctl("cp1", func(api machineapi.MachineServiceClient) error {
				_, err := api.Reboot(c.Ctx, &machineapi.RebootRequest{})

				return err
			})
		}

		c.RunUntil("the remedy has an effect", func() bool { return !needsUser(c) || (c.Plan().Reason != bubble.Stuck && c.Plan().Message != message) })
		c.RunUntil("the rollout ends or needs the user again", func() bool { return needsUser(c) || c.Plan().Reason == controlplanev1.PlanUpToDateReason })

		if !needsUser(c) {
			break
		}
	}

	c.Converge()
}
