// SPDX-License-Identifier: Apache-2.0

package model_test

import (
	"flag"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/nodeops"
)

var update = flag.Bool("update", false, "rewrite the golden files")

// recovers runs the model until the operation stops, applies the remedy, and requires that all nodes converge.
func (c *cluster) recovers(remedy func()) {
	c.settle()
	remedy()
	c.converge()
}

// takesBack requires that a rollout stops with all nodes healthy on their original config, and stays so until the remedy is applied.
func (c *cluster) takesBack(remedy func()) {
	restored := func(n *node) bool {
		return n.healthy() && !n.leased() && n.active == machineConfig{} && n.persistent == n.active
	}
	takenBack := func() bool {
		return c.plan.Reason == controlplanev1.OperationFailedReason && count(c.nodes, restored) == len(c.nodes)
	}

	c.runUntil("taken the change back", takenBack)

	for range time.Hour / tick {
		if len(c.violations) == 0 {
			c.step()
			c.never(!takenBack(), "the rollout has started again")
		}
	}

	remedy()
	c.converge()
}

func (c *cluster) repairAndRetry() {
	c.repairFaults()
	c.retry("")
}

// stories are the event sequences whose transcripts are in testdata. Each ends with all nodes up to date and in service.
var stories = map[string]func(*cluster){
	"upgrade": func(c *cluster) {
		c.setImage("", goodImage)
		c.converge()
	},
	"upgrade-with-the-legacy-call": func(c *cluster) {
		c.legacyUpgrades = true
		c.breakNode("w1", installFails, 2*time.Minute)
		c.setImage("w1", goodImage)
		c.converge()
	},
	"upgrade-does-not-boot": func(c *cluster) {
		c.setImage("w", unbootable)
		c.recovers(func() { c.setImage("w", firstImage) })
	},
	"upgrade-is-not-ready": func(c *cluster) {
		c.setImage("", neverReady)
		c.recovers(func() { c.setImage("", firstImage) })
	},
	"upgrade-is-withdrawn-while-not-ready": func(c *cluster) {
		c.setImage("w1", neverReady)
		c.runTo("w1", nodeops.StepVerify)
		c.setImage("w1", firstImage)
		c.converge()
	},
	"upgrade-is-withdrawn-during-the-drain": func(c *cluster) {
		c.setImage("w1", goodImage)
		c.runTo("w1", nodeops.StepDrain)
		c.setImage("w1", firstImage)
		c.converge()
	},
	"rollback-does-not-start": func(c *cluster) {
		c.setImage("w1", neverReady)
		c.runTo("w1", nodeops.StepVerify)
		c.nextCall("Rollback", killedBeforeCall)
		c.recovers(func() {
			c.setImage("w1", firstImage)
			c.deleteMachine("w1")
		})
	},
	"pull-fails": func(c *cluster) {
		c.breakNode("w1", registryDown, time.Minute)
		c.setImage("w1", goodImage)
		c.converge()
	},
	"install-fails": func(c *cluster) {
		c.breakNode("w1", installFails, forever)
		c.setImage("w1", goodImage)
		c.recovers(c.repairAndRetry)
	},
	"install-loses-its-stream": func(c *cluster) {
		c.nextCall("Install", killedAfterCall)
		c.setImage("w1", goodImage)
		c.converge()
	},
	"install-never-arrives": func(c *cluster) {
		c.nextCall("Install", killedBeforeCall)
		c.setImage("w1", goodImage)
		c.converge()
	},
	"drain-times-out": func(c *cluster) {
		c.breakNode("w1", budgetBlocks, forever)
		c.requestReboot("w1")
		c.recovers(c.repairFaults)
	},
	"etcd-member-fails-after-the-install": func(c *cluster) {
		c.setImage("cp1", goodImage)
		c.runTo("cp1", nodeops.StepRecheck)
		c.breakNode("cp2", etcdDown, forever)
		c.recovers(c.repairFaults)
	},
	"replica-fails-during-the-drain": func(c *cluster) {
		c.requestReboot("w1")
		c.runTo("w1", nodeops.StepDrain)
		c.breakNode("w2", noISCSI, forever)
		c.recovers(c.repairFaults)
	},
	"reboot-is-rejected": func(c *cluster) {
		c.breakNode("cp1", rebootRejected, forever)
		c.requestReboot("cp1")
		c.recovers(c.repairAndRetry)
	},
	"reboot-is-ignored": func(c *cluster) {
		c.breakNode("cp1", rebootIgnored, forever)
		c.requestReboot("cp1")
		c.recovers(c.repairAndRetry)
	},
	"reboot-hangs": func(c *cluster) {
		c.breakNode("w1", shutdownHangs, forever)
		c.requestReboot("w1")
		c.recovers(c.repairFaults)
	},
	"node-does-not-return": func(c *cluster) {
		c.requestReboot("w1")
		c.runTo("w1", nodeops.StepReboot)
		c.breakNode("w1", poweredOff, forever)
		c.recovers(func() { c.deleteMachine("w1") })
	},
	"storage-nodes-reboot-one-at-a-time": func(c *cluster) {
		c.maxUnavailable = 2
		c.requestReboot("w1")
		c.requestReboot("w3")
		c.converge()
	},
	"replicas-are-evicted": func(c *cluster) {
		c.rebootStrategy = bootstrapv1.StorageStrategyEvict
		c.requestReboot("w2")
		c.converge()
	},
	"eviction-stalls": func(c *cluster) {
		c.rebootStrategy = bootstrapv1.StorageStrategyEvict
		c.breakNode("w3", rebuildsStall, forever)
		c.requestReboot("w1")
		c.recovers(c.repairFaults)
	},
	"longhorn-does-not-start": func(c *cluster) {
		c.requestReboot("w1")
		c.runTo("w1", nodeops.StepReboot)
		c.breakNode("w1", noISCSI, forever)
		c.recovers(c.repairFaults)
	},
	"longhorn-needs-the-next-upgrade": func(c *cluster) {
		c.setImage("w1", goodImage)
		c.runTo("w1", nodeops.StepReboot)
		c.breakNode("w1", noISCSI, forever)
		c.settle()
		c.setImage("w1", laterImage)
		c.runTo("w1", nodeops.StepReboot)
		c.repairFaults()
		c.converge()
	},
	"healing-is-aborted": func(c *cluster) {
		c.breakNode("w1", rebuildsStall, forever)
		c.requestReboot("w1")
		c.settle()
		c.abort("w1")
		c.recovers(c.repairAndRetry)
	},
	"uncordon-fails": func(c *cluster) {
		c.requestReboot("w1")
		c.runTo("w1", nodeops.StepRestore)
		c.breakCluster(endpointDown, forever)
		c.recovers(c.repairFaults)
	},
	"sysctl": func(c *cluster) {
		c.setSysctl("", "a")
		c.converge()
	},
	"api-server-change": func(c *cluster) {
		c.setAPIServer("a")
		c.converge()
	},
	"api-server-crashes": func(c *cluster) {
		c.setAPIServer(harmful)
		c.recovers(func() { c.setAPIServer("") })
	},
	"api-server-crashes-after-20-seconds": func(c *cluster) {
		c.setAPIServer(unstable)
		c.recovers(func() { c.setAPIServer("") })
	},
	"api-server-crashes-without-a-manager": func(c *cluster) {
		c.setAPIServer(harmful)
		c.runTo("cp2", nodeops.StepTry)
		c.breakCluster(managerDown, 10*time.Minute)
		c.recovers(func() { c.setAPIServer("") })
	},
	"crashing-api-server-is-repaired": func(c *cluster) {
		cp2 := c.node("cp2")
		cp2.apply(machineConfig{apiServer: unstable})
		cp2.pod = unstable
		c.log("##", "cp2 runs an API server that exits 20 seconds after each start")
		c.converge()
	},
	"virtual-ip-does-not-move": func(c *cluster) {
		c.breakNode("cp1", keepsVIP, forever)
		c.setAPIServer("a")
		c.recovers(c.repairAndRetry)
	},
	"last-node-drops-the-virtual-ip": func(c *cluster) {
		c.setFirewall("cp", dropsVIP)
		c.takesBack(func() { c.setFirewall("cp", "") })
	},
	"probe-finds-blocked-pod-traffic": func(c *cluster) {
		c.setFirewall("w", blocksPods)
		c.takesBack(func() { c.setFirewall("w", "") })
	},
	"workers-evict-pods-after-the-rollout": func(c *cluster) {
		c.setSysctl("w", evictsPods)
		c.takesBack(func() { c.setSysctl("w", "") })
	},
	"file-stops-the-only-etcd-member": func(c *cluster) {
		c.keepOneControlPlane()
		c.setFiles("cp", stopsEtcd)
		c.takesBack(func() { c.setFiles("cp", "") })
	},
	"unrelated-failure-stops-the-rollout-once": func(c *cluster) {
		c.setSysctl("w", "a")
		c.converge()
		c.breakNode("w2", kubeletDown, 2*time.Minute)
		c.takesBack(c.insistOnChange)
	},
	"failure-after-the-watch-period-changes-nothing": func(c *cluster) {
		c.setSysctl("w", "a")
		c.converge()
		c.runFor(nodeops.DefaultTiming().Watch)
		c.breakNode("w2", kubeletDown, 2*time.Minute)
		c.converge()
	},
	"lost-quorum-returns-when-the-patch-is-deleted": func(c *cluster) {
		c.setFirewall("cp", blocksEtcd)
		c.insistOnChange()
		c.converge()
		c.restart("cp1")
		c.restart("cp2")
		c.runFor(10 * time.Minute)
		c.setFirewall("cp", "")
		c.converge()
	},
	"change-keeps-stopping-the-manager": func(c *cluster) {
		c.setFirewall("w1", "a")

		for range 3 {
			c.runTo("w1", nodeops.StepTry)
			c.breakCluster(managerDown, 2*time.Minute)
			c.runTo("w1", nodeops.StepRecover)
		}

		c.recovers(c.repairAndRetry)
	},
	"two-blocked-drains-let-the-third-node-go": func(c *cluster) {
		c.breakNode("w1", budgetBlocks, forever)
		c.breakNode("w2", budgetBlocks, forever)
		c.requestReboot("w")
		c.runFor(time.Hour)
		c.recovers(c.repairFaults)
	},
	"manifests-are-rejected": func(c *cluster) {
		c.breakCluster(manifestsDenied, forever)
		c.setAPIServer("a")
		c.recovers(c.repairFaults)
	},
	"firewall-cuts-the-node-off": func(c *cluster) {
		c.setFirewall("w", harmful)
		c.recovers(func() { c.setFirewall("w", "") })
	},
	"try-never-arrives": func(c *cluster) {
		c.nextCall("Try", requestLost)
		c.setFirewall("w1", "a")
		c.converge()
	},
	"file-stops-the-kubelet": func(c *cluster) {
		c.setFiles("w", harmful)
		c.recovers(func() { c.setFiles("w", "") })
	},
}

func TestOperationTranscriptsMatchGoldenFiles(t *testing.T) {
	checkTranscripts(t, stories)
}

func checkTranscripts(t *testing.T, stories map[string]func(*cluster)) {
	t.Helper()

	for name, story := range stories {
		t.Run(name, func(t *testing.T) {
			c := newCluster()
			story(c)

			got, file := strings.Join(c.transcript, "\n")+"\n", filepath.Join("testdata", name+".golden")
			if len(c.violations) > 0 {
				t.Fatalf("%s:\n%s", c.violations[0], got)
			}

			if *update {
				must(0, os.WriteFile(file, []byte(got), 0o600))
			}

			if diff := cmp.Diff(string(must(os.ReadFile(file))), got); diff != "" {
				t.Errorf("%s differs; -update rewrites it:\n%s", file, diff)
			}
		})
	}
}
