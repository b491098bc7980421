// SPDX-License-Identifier: Apache-2.0

package nodeops_test

import (
	"bytes"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/siderolabs/talos/pkg/machinery/config"
	"github.com/siderolabs/talos/pkg/machinery/config/generate/secrets"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/nodeops"
)

func TestHarmfulChangeIsRevertedToTheSavedConfig(t *testing.T) {
	s := upToDate(must(secrets.NewBundle(secrets.NewFixedClock(now), config.TalosVersion1_13, secrets.WithECDSAServiceAccountKey())))
	good := bytes.Replace(s.Node.Active, []byte("debug: false"), []byte("debug: true"), 1)

	s.History.Trial = nodeops.Trial{Goal: nodeops.Assess(*s).Goals[nodeops.KindConfig], Previous: nodeops.Hash(good)}
	s.TakeBack = true

	if got := nodeops.Assess(*s); got.Work.Pending() || !strings.Contains(got.Irreversible, "Secret with its last good config is missing") {
		t.Errorf("without the kept config: work %q, irreversible %q", got.Work.Summary, got.Irreversible)
	}

	s.Kept = [][]byte{good}

	if got := nodeops.Assess(*s); !got.Work.TakesBack || got.InSync || !bytes.Equal(got.Config, good) {
		t.Errorf("with the kept config: work %+v, in sync %t", got.Work, got.InSync)
	}

	s.Node.Active, s.Node.Persistent = good, good

	if got := nodeops.Assess(*s); !got.TakenBack || got.Work.GoesBack() {
		t.Errorf("afterwards: taken back %t, work %+v", got.TakenBack, got.Work)
	}
}

func TestUrgentRevertKeepsQuorumAndTheLastAPIServer(t *testing.T) {
	// members and servers have one character per control-plane node, for its etcd member and its API server: "+" is healthy and "-" is
	// down. The first node is cp0, whose config is to be reverted.
	tests := map[string]struct {
		members, servers string
		reboot           bool
		want             string
	}{
		"live, without quorum":           {"+--", "---", false, ""},
		"live, beside another server":    {"+++", "++-", false, ""},
		"live, on the last server":       {"+++", "+--", false, controlplanev1.NodesUnavailableReason},
		"live, on the only node":         {"+", "+", false, ""},
		"reboot of a failed member":      {"-++", "-++", true, ""},
		"reboot without quorum":          {"--+", "---", true, ""},
		"reboot of a member in quorum":   {"++-", "-+-", true, controlplanev1.EtcdUnsafeReason},
		"reboot, with no server serving": {"++-", "---", true, controlplanev1.EtcdUnsafeReason},
		"reboot of the only, dead node":  {"+", "-", true, ""},
		"reboot of the only live node":   {"+", "+", true, controlplanev1.DowntimeNotAllowedReason},
	}

	for name, test := range tests {
		o := upgradeAt("")
		members(test.members)(o)

		d := o.Disruption
		d.Work = &nodeops.Work{Kind: nodeops.KindConfig, Urgent: true, Try: !test.reboot, Reboot: test.reboot}

		for i, state := range test.servers {
			server := nodeops.APIServer{Machine: "cp" + string(rune('0'+i)), Responded: true}
			if state == '-' {
				server.NotReady = "/readyz returned 500"
			}

			d.APIServers = append(d.APIServers, server)
		}

		if got := d.Check(); got.Reason != test.want {
			t.Errorf("%s: got %+v, want reason %q", name, got, test.want)
		}
	}
}

func TestPullInstallAndRebootCallsAreInterruptedAtTheStepDeadline(t *testing.T) {
	for _, step := range []nodeops.Step{nodeops.StepPull, nodeops.StepInstall, nodeops.StepReboot} {
		o := upgradeAt(step)
		o.Installing, o.Node.GoingDown = true, step == nodeops.StepReboot
		soon(o)

		if o.Interrupts(nodeops.Next(*o)) {
			t.Errorf("%s is interrupted before its deadline", step)
		}

		late(o)

		if !o.Interrupts(nodeops.Next(*o)) {
			t.Errorf("%s continues after its deadline", step)
		}
	}
}

func TestChangeUnconfirmedDuringManagerDowntimeDoesNotStopTheRollout(t *testing.T) {
	l := newLiveChange()
	l.run(t, func(l *liveChange) bool { return restartsThen(serves)(l) && l.trying() < 25*time.Second })

	if got := l.State.Failure; !strings.Contains(got.Message, "did not confirm") || got.Rollout != "" {
		t.Errorf("got %+v", got)
	}
}

func TestExternalManagerRetriesAChangeUndoneWhileItWasDown(t *testing.T) {
	l := newLiveChange()
	l.ExternalManager = true
	l.run(t, func(l *liveChange) bool { return restartsThen(serves)(l) && l.trying() < 25*time.Second })

	if l.State.Failed() || l.State.History.Retries.Count != 1 {
		t.Errorf("got %+v", l.State)
	}
}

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

func TestBriefEndpointOutageAfterTheOnlyAPIServerRestartsUndoesNothing(t *testing.T) {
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

func TestImagePullProbeIsSkippedOnceAnotherNodeHasPassedWithTheChange(t *testing.T) {
	for _, proven := range []bool{false, true} {
		work := nodeops.Work{Kind: nodeops.KindConfig, Key: "k", Try: true, Probes: []string{nodeops.ProbeResolver, nodeops.ProbeImagePull}}
		o := nodeops.Operation{Assessment: nodeops.Assessment{Work: work}, Granted: nodeops.OperationID(work, nodeops.History{}), Proven: proven}

		probes := nodeops.Next(o).State.Record.Work.Probes
		if slices.Contains(probes, nodeops.ProbeImagePull) == proven || !slices.Contains(probes, nodeops.ProbeResolver) {
			t.Errorf("proven %t: got probes %v", proven, probes)
		}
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
