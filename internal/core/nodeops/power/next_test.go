// SPDX-License-Identifier: Apache-2.0

package power_test

import (
	"testing"
	"time"

	. "github.com/onsi/gomega"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/nodeops/power"
)

var requested = time.Date(2027, 1, 9, 12, 0, 0, 0, time.UTC)

// inputWith returns a control plane whose nodes a and b have these boot IDs.
func inputWith(a, b string) *power.Input {
	return &power.Input{
		Now: requested.Add(time.Minute), Spec: controlplanev1.ShutdownSpec{Time: metav1.NewTime(requested)},
		Machines: []power.Machine{
			{Name: "a", ControlPlane: true, Boot: power.Boot{Responds: a != "", ID: a}}, {Name: "b", ControlPlane: true, Boot: power.Boot{Responds: b != "", ID: b}},
		},
	}
}

func recordAt(step power.Step) power.Record {
	return power.Record{Request: requested, Step: step, Started: requested, Boots: map[string]string{"a": "old", "b": "old"}}
}

func TestBootsAndRequestsRedirectAShutdown(t *testing.T) {
	removed := func(in *power.Input) { in.Spec = controlplanev1.ShutdownSpec{} }
	repeated := func(in *power.Input) { in.Spec.Time = metav1.NewTime(in.Now) }

	for name, test := range map[string]struct {
		from power.Step
		a, b string
		edit func(*power.Input)
		want power.Step
	}{
		"a handled request is not repeated":   {from: "", a: "new", b: "new", want: ""},
		"a power failure overtakes it":        {from: power.StepStopWorkloads, a: "new", want: power.StepAwaitNodes},
		"one node reboots meanwhile":          {from: power.StepStopWorkloads, a: "new", b: "old", want: power.StepStopWorkloads},
		"the nodes were only unreachable":     {from: power.StepOff, a: "old", want: power.StepWorkers},
		"the manager went down with its node": {from: power.StepControlPlane, b: "new", want: power.StepAwaitNodes},
		"it is too late to cancel":            {from: power.StepControlPlane, a: "old", edit: removed, want: power.StepControlPlane},
		"a removal starts nothing":            {from: power.StepOff, edit: removed, want: power.StepOff},
		"a request while off has no effect":   {from: power.StepOff, edit: repeated, want: power.StepOff},
		"a request interrupts a start":        {from: power.StepAwaitStorage, a: "new", edit: repeated, want: power.StepFinishOperations},
		"a request precedes an unseen start":  {from: power.StepOff, a: "new", edit: repeated, want: power.StepFinishOperations},
	} {
		t.Run(name, func(t *testing.T) {
			in := inputWith(test.a, test.b)
			if test.edit != nil {
				test.edit(in)
			}

			NewWithT(t).Expect(power.Redirect(recordAt(test.from), in).Step).To(Equal(test.want))
		})
	}
}

func TestNodeThatIsSwitchedOnAgainIsNotShutDown(t *testing.T) {
	machines, waitsFor := recordAt(power.StepControlPlane).ToPowerOff(inputWith("new", "old"))

	g := NewWithT(t)
	g.Expect(machines).To(HaveExactElements(HaveField("Name", "b")))
	g.Expect(waitsFor).To(Equal("waiting for the shutdown of Machine b"))
}

func TestUnreadableRecordStartsTheCluster(t *testing.T) {
	for _, value := range []string{"{", `{"step": "Later"}`} {
		tcp := &controlplanev1.TalosControlPlane{Spec: controlplanev1.TalosControlPlaneSpec{Shutdown: inputWith("", "").Spec}}
		tcp.Annotations = map[string]string{controlplanev1.ShutdownAnnotation: value}

		NewWithT(t).Expect(power.Redirect(power.RecordOf(tcp), inputWith("old", "old")).Step).To(Equal(power.StepAwaitNodes), value)
	}
}

func TestDeadlineThatIsAddedLaterIsSharedFromItsRequest(t *testing.T) {
	g := NewWithT(t)
	in := inputWith("old", "old")
	in.Now = requested.Add(time.Hour)
	in.Spec = controlplanev1.ShutdownSpec{Time: metav1.NewTime(in.Now), Deadline: metav1.NewTime(in.Now.Add(5 * time.Minute))}
	record := power.Redirect(recordAt(power.StepStopWorkloads), in)

	g.Expect(record.Hurries(in)).To(BeFalse())

	in.Now = in.Now.Add(3 * time.Minute)
	g.Expect(record.Hurries(in)).To(BeTrue())
}
