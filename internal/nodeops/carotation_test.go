// SPDX-License-Identifier: Apache-2.0

package nodeops_test

import (
	"bytes"
	"encoding/base64"
	"strings"
	"testing"

	machinerysecrets "github.com/siderolabs/talos/pkg/machinery/config/generate/secrets"
	corev1 "k8s.io/api/core/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/machineconfig"
	"github.com/maesh-dev/ichor/internal/nodeops"
	"github.com/maesh-dev/ichor/internal/secrets"
	"github.com/maesh-dev/ichor/internal/version"
)

func newBundleSecret() *corev1.Secret {
	bundle := must(secrets.New(machinerysecrets.NewFixedClock(now), version.Newest(), secrets.WithECDSAServiceAccountKey()))

	return must(secrets.BundleSecret(&clusterv1.Cluster{}, bundle, version.Contract{}))
}

func nextCAPhase(secret *corev1.Secret, request string) *corev1.Secret {
	return must(secrets.AdvanceCARotation(secret, request, machinerysecrets.NewFixedClock(now)))
}

func openBundle(secret *corev1.Secret) (*secrets.Bundle, secrets.CARotation) {
	return must(secrets.Decode(secret.Data[secrets.BundleKey], machinerysecrets.NewFixedClock(now))), must(secrets.CARotationOf(secret))
}

// subjectAt returns a node that runs the config of a bundle Secret.
func subjectAt(secret *corev1.Secret, controlPlane bool) *nodeops.Subject {
	bundle, rotation := openBundle(secret)

	s := upToDate(bundle)
	s.Input.CARotation, s.Input.Machine.ControlPlane = rotation, controlPlane
	s.Node.Active, s.Node.Persistent = must(machineconfig.Render(s.Input)).Bytes, nil

	return s
}

func TestEachCAPhaseIsOneLightOperationThatIsNeverAReturn(t *testing.T) {
	for _, controlPlane := range []bool{true, false} {
		secret := newBundleSecret()
		s := subjectAt(secret, controlPlane)

		for phase := range 3 {
			secret = nextCAPhase(secret, "1")
			s.Input.Bundle, s.Input.CARotation = openBundle(secret)

			got := nodeops.Assess(*s)
			if work := got.Work; !work.RotatesCA || !work.Light || work.Returns {
				t.Fatalf("control plane %t, phase %d: work %+v, problem %v", controlPlane, phase+1, work, got.Problem)
			}

			s.Kept, s.Node.Active = append(s.Kept, s.Node.Active), got.Config

			if !nodeops.Assess(*s).InSync {
				t.Fatalf("control plane %t, phase %d: one operation is not enough", controlPlane, phase+1)
			}
		}
	}
}

func TestIssuingCAIsNotReplacedWithoutThePhaseBefore(t *testing.T) {
	secret := newBundleSecret()
	s := subjectAt(secret, true)
	s.Input.Bundle, s.Input.CARotation = openBundle(nextCAPhase(nextCAPhase(secret, "1"), "1"))

	if got := nodeops.Assess(*s); got.Work.Pending() || got.Problem.Reason != controlplanev1.ConfigNotApplicableReason {
		t.Errorf("work %q, problem %v", got.Work.Summary, got.Problem)
	}
}

func withDebug(config []byte) []byte {
	return bytes.Replace(config, []byte("debug: false"), []byte("debug: true"), 1)
}

func TestOtherChangesGoBeforeACAPhaseAndWithoutIt(t *testing.T) {
	secret := newBundleSecret()
	s := subjectAt(secret, false)
	s.Node.Active = withDebug(s.Node.Active)
	s.Input.Bundle, s.Input.CARotation = openBundle(nextCAPhase(secret, "1"))

	first := nodeops.Assess(*s)
	if first.Work.RotatesCA || first.Work.Summary != "apply config changes at Config:/debug" {
		t.Fatalf("first work: %q", first.Work.Summary)
	}

	s.Node.Active = first.Config

	if second := nodeops.Assess(*s); !second.Work.RotatesCA {
		t.Errorf("second work: %q", second.Work.Summary)
	}
}

func TestTakingAChangeBackKeepsTheCurrentCAs(t *testing.T) {
	accepting := nextCAPhase(newBundleSecret(), "1")
	lastGood := withDebug(subjectAt(accepting, true).Node.Active)

	s := subjectAt(nextCAPhase(accepting, "1"), true)
	s.History.Trial = nodeops.Trial{Rollout: "r", Goal: nodeops.Assess(*s).Goals[nodeops.KindConfig], Previous: nodeops.Hash(lastGood)}
	s.Kept, s.TakeBack = [][]byte{lastGood}, true

	got := nodeops.Assess(*s)
	newKey := base64.StdEncoding.EncodeToString(s.Input.Bundle.Certs.OS.Key)

	if got.Work.Summary != "take back the config changes at Config:/debug" || !bytes.Contains(got.Config, []byte(newKey)) {
		t.Errorf("work %q, irreversible %q", got.Work.Summary, got.Irreversible)
	}
}

func TestCAPhaseStartsNoTrial(t *testing.T) {
	work := nodeops.Work{Kind: nodeops.KindConfig, Goal: "goal", Key: "key", ConfigHash: "hash", Light: true, RotatesCA: true}
	earlier := nodeops.Trial{Rollout: "earlier", Goal: "earlier"}

	got := nodeops.Next(nodeops.Operation{
		Now: now, Timing: nodeops.DefaultTiming(), State: nodeops.State{History: nodeops.History{Trial: earlier}},
		Granted: nodeops.OperationID(work, nodeops.History{}), Assessment: nodeops.Assessment{Work: work},
	}).State

	if got.Record.Step != nodeops.StepTry || got.Record.Trial != nil || got.History.Trial.Rollout != "earlier" {
		t.Errorf("step %q, trial %+v", got.Record.Step, got.History.Trial)
	}
}

func TestWorkersGetCAsOnlyAfterEveryControlPlaneNode(t *testing.T) {
	for _, controlPlaneDone := range []bool{false, true} {
		f := newFleet()
		f.only("a1", nodeops.Work{Kind: nodeops.KindConfig, Signature: "cas", Light: true, RotatesCA: true})
		f.get("a1").Unavailable = true
		f.get("cp1").Assessment.InSync = true
		f.get("cp2").Assessment.InSync = controlPlaneDone

		for _, admission := range nodeops.Admit(f.Cluster) {
			if admission.Machine.Name == "a1" && admission.Granted != controlPlaneDone {
				t.Errorf("control plane done %t: granted %t: %s", controlPlaneDone, admission.Granted, admission.Blocker.Message)
			}
		}
	}
}

func TestCARotationNamesWhatHoldsIt(t *testing.T) {
	const blocked, waiting = controlplanev1.CARotationBlockedReason, controlplanev1.CARotationInProgressReason

	inPhase := func(phase secrets.CAPhase) func(*fleet, *nodeops.Rotation) {
		return func(_ *fleet, r *nodeops.Rotation) {
			r.State = secrets.CARotation{Request: "1", Phase: phase, New: "new", Replaced: []string{"old"}}
		}
	}

	for name, test := range map[string]struct {
		change          func(*fleet, *nodeops.Rotation)
		reason, message string
	}{
		"no request":     {func(_ *fleet, r *nodeops.Rotation) { r.Request = "" }, "", ""},
		"served request": {inPhase(""), "", ""},
		"foreign bundle": {func(_ *fleet, r *nodeops.Rotation) { r.BundleObstacle = "it is immutable" }, blocked, "it is immutable"},
		"MachinePool":    {func(_ *fleet, r *nodeops.Rotation) { r.Uncovered = []string{"MachinePool p"} }, blocked, "MachinePool p"},
		"OnDelete":       {func(_ *fleet, r *nodeops.Rotation) { r.OnDelete = true }, blocked, "OnDelete"},
		"Replace":        {func(f *fleet, _ *nodeops.Rotation) { f.get("a2").Settings.Replace = true }, blocked, "pool a has strategy Replace"},
		"Report":         {func(f *fleet, _ *nodeops.Rotation) { f.get("a2").Settings.ReportConfig = true }, blocked, "set it to Apply"},
		"PlanOnly": {func(f *fleet, _ *nodeops.Rotation) {
			f.get("a2").Settings.Hold = nodeops.Blocked(controlplanev1.PlanOnlyReason, "set it to Automatic")
		}, blocked, "Machine a2 is not changed in place: set it to Automatic"},
		"unreachable node": {func(f *fleet, _ *nodeops.Rotation) {
			f.get("b1").Assessment = nodeops.Assessment{Problem: nodeops.Blocked(controlplanev1.NodesUnknownReason, "the node is unreachable")}
		}, waiting, "Machine b1: the node is unreachable"},
		"deletion":            {func(f *fleet, _ *nodeops.Rotation) { f.get("b1").Deleting = true }, waiting, "Machine b1: it is being deleted"},
		"failed change":       {func(f *fleet, _ *nodeops.Rotation) { f.get("b1").State.Failure.Kind = nodeops.KindConfig }, waiting, "has failed"},
		"running operation":   {func(f *fleet, _ *nodeops.Rotation) { f.get("b1").Leased = true }, waiting, "operations on b1"},
		"Node of no Machine":  {func(_ *fleet, r *nodeops.Rotation) { r.Unmanaged = []string{"nas"} }, waiting, "unreachable: nas"},
		"unreadable Nodes":    {func(f *fleet, _ *nodeops.Rotation) { f.Disconnected = true }, waiting, "API server"},
		"watched change":      {func(f *fleet, _ *nodeops.Rotation) { f.Verdict.Watching = true }, waiting, "the watch"},
		"talosconfig":         {func(_ *fleet, r *nodeops.Rotation) { r.TalosconfigDue = true }, waiting, "talosconfig"},
		"new CA not accepted": {inPhase(secrets.CAAccept), waiting, "does not accept the new CA"},
		"old certificate":     {inPhase(secrets.CAIssue), waiting, "no certificate from the new CA"},
		"old CA accepted":     {inPhase(secrets.CADrop), waiting, "still accepts the old CA"},
	} {
		f, trust := newFleet(), map[string]nodeops.Trust{}
		f.each("", func(m *nodeops.Machine) {
			m.Assessment = nodeops.Assessment{InSync: true}
			trust[m.Name] = nodeops.Trust{Issuer: "old", Accepted: []string{"old"}}
		})

		rotation := &nodeops.Rotation{Request: "1", Trust: func() map[string]nodeops.Trust { return trust }}
		test.change(f, rotation)

		if got := nodeops.PlanRotation(&f.Cluster, rotation); got.Advance || got.Reason != test.reason || !strings.Contains(got.Message, test.message) {
			t.Errorf("%s: got %+v, want %s with %q", name, got, test.reason, test.message)
		}
	}
}

func TestCAMismatchIsReportedOnlyIfEveryControlPlaneNodeHasIt(t *testing.T) {
	for prefix, want := range map[string]bool{"cp": true, "cp1": false, "a": false} {
		f := newFleet()
		f.each(prefix, func(m *nodeops.Machine) { m.OtherCA = true })

		plan := nodeops.Plan{}.WithRotation(&f.Cluster, nodeops.RotationDecision{})
		if got := plan.Reason == controlplanev1.TalosCAMismatchReason; got != want {
			t.Errorf("Machines %s*: reported %t, want %t", prefix, got, want)
		}
	}
}
