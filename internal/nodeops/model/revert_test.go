// SPDX-License-Identifier: Apache-2.0

package model_test

import (
	"strings"
	"testing"
	"time"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
)

func TestUnreachableControlPlaneEndpointIsReportedInThePlan(t *testing.T) {
	c := newCluster()
	c.converge()
	c.breakCluster(endpointDown, forever)
	c.runFor(20 * time.Second)

	if c.plan.Reason != controlplanev1.EndpointDownReason || !strings.Contains(c.plan.Message, "endpoint is down") {
		t.Errorf("got %+v", c.plan.Summary)
	}
}

func TestDeletingAPatchOnAHealthyClusterIsCheckedLikeAnyChange(t *testing.T) {
	c := newCluster()
	c.setFirewall("w", "a")
	c.converge()

	// The network has changed since, so that the previous settings now cut a node off.
	for _, n := range c.workers() {
		n.kept = []machineConfig{{firewall: harmful}}
	}

	c.setFirewall("w", harmful)
	c.runFor(time.Hour)

	// An unrelated outage of the control-plane endpoint must not cause the failed revert to be forced onto the workers as urgent.
	c.breakCluster(endpointDown, time.Minute)
	c.runFor(time.Hour)

	if kept := count(c.workers(), func(n *node) bool { return n.active.firewall == "a" }); kept != 3 || len(c.violations) > 0 {
		t.Errorf("%d workers keep the config:\n%s", kept, strings.Join(c.transcript, "\n"))
	}

	if tries := strings.Count(strings.Join(c.transcript, "\n"), "calls Try"); tries != 4 || c.plan.Reason != controlplanev1.OperationFailedReason {
		t.Errorf("%d tries with plan %+v, want one more than the three for the patch", tries, c.plan.Summary)
	}
}

func TestRolloutStaysStoppedWhenTheFailedMachineIsDeleted(t *testing.T) {
	c := newCluster()
	c.converge()
	c.setSysctl("w", "a")
	c.converge()

	c.breakNode("w1", kubeletDown, forever)
	c.runFor(5 * time.Minute)

	// The model replaces a Machine as soon as it has no lease. A real deletion lasts for several passes of the scheduler.
	c.deleteMachine("w1")
	c.lease["w1"] = "deletion"
	c.schedule()
	delete(c.lease, "w1")
	c.runFor(time.Hour)

	for _, name := range []string{"w2", "w3"} {
		if c.node(name).active.sysctl == "a" || c.plan.Reason != controlplanev1.OperationFailedReason {
			t.Fatalf("the rollout has reached %s again:\n%s", name, strings.Join(c.transcript, "\n"))
		}
	}
}

func TestBriefEndpointOutageAfterTheOnlyAPIServerRestartsTakesNothingBack(t *testing.T) {
	c := newCluster()
	c.keepOneControlPlane()
	c.converge()
	c.setAPIServer("a")

	c.runUntil("restarted the API server", func() bool { return c.node("cp1").pod == "a" })
	c.breakCluster(endpointDown, time.Minute)
	c.converge()

	if transcript := strings.Join(c.transcript, "\n"); strings.Contains(transcript, "undid") {
		t.Errorf("the change was undone:\n%s", transcript)
	}
}

func TestHarmfulPatchIsRemovedFromNodesEvenWhileARebootIsPending(t *testing.T) {
	c := newCluster()
	c.setFirewall("cp", blocksEtcd)
	c.insistOnChange()
	c.converge()

	// Change the files, which needs a reboot. The first rebooted node cannot rejoin etcd through the firewall, which stops the rollout.
	c.setFiles("cp", "a")
	c.settle()

	c.setFirewall("cp", "")
	c.converge()

	if len(c.violations) > 0 {
		t.Errorf("%s:\n%s", c.violations[0], strings.Join(c.transcript, "\n"))
	}
}
