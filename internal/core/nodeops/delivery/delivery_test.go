// SPDX-License-Identifier: Apache-2.0

package delivery_test

import (
	"testing"

	. "github.com/onsi/gomega"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/delivery"
)

type spec = controlplanev1.TalosNodeSpec

// pair is a Machine with its TalosNode.
type pair struct {
	*WithT

	machine *clusterv1.Machine
	node    *controlplanev1.TalosNode
	retries []controlplanev1.HistoryEntry
}

func newPair(t *testing.T) *pair {
	t.Helper()

	p := &pair{WithT: NewWithT(t), machine: &clusterv1.Machine{ObjectMeta: metav1.ObjectMeta{Name: "w", UID: "1", Annotations: map[string]string{}}}}
	p.recreate()

	return p
}

func (p *pair) recreate() { p.node = delivery.NewNode(&clusterv1.Cluster{}, p.machine) }

// edit changes the spec as a user does, through the webhook.
func (p *pair) edit(user string, change func(*spec)) {
	before := p.node.Spec
	change(&p.node.Spec)
	p.node.Spec.RequestedBy = delivery.Requesters(&before, &p.node.Spec, user)
}

// deliver acts as the reconciler, and requires that it comes to rest.
func (p *pair) deliver() nodeops.State {
	for round := 0; ; round++ {
		d, err := delivery.Decide(p.machine, p.node)
		p.Expect(err).NotTo(HaveOccurred())
		p.Expect(round).To(BeNumerically("<", 3), "the delivery loops")

		if !d.Changed && d.Reboot == "" {
			return p.state()
		}

		p.machine = d.Machine

		if d.Retry.ID != "" {
			p.retries = append(p.retries, d.Retry)
		}

		if d.Reboot != "" {
			p.edit("manager", func(s *spec) { s.Reboot = d.Reboot })
		}
	}
}

func (p *pair) state() nodeops.State {
	state, _ := nodeops.StateOf(p.machine)

	return state
}

// operate changes the state as the executor does.
func (p *pair) operate(change func(*nodeops.State)) {
	state := p.state()
	change(&state)
	p.Expect(state.Store(p.machine.Annotations)).To(Succeed())
}

func serve(s *nodeops.State) { s.History.HandledRebootRequest = s.Requests.RebootGoal }
func start(s *nodeops.State) { s.Record.ID = "running" }
func fail(s *nodeops.State)  { s.Failure.Kind = nodeops.KindUpgrade }

func TestEachNewValueRequestsOneReboot(t *testing.T) {
	p := newPair(t)
	p.deliver()
	p.Expect(p.machine.Annotations).To(BeEmpty(), "a node without requests needs no write")

	for _, value := range []string{"1", "2"} {
		p.edit("user-"+value, func(s *spec) { s.Reboot = value })
		p.Expect(p.deliver().RebootRequested()).To(BeTrue())
		p.Expect(p.state().Requests.Reboot.By).To(Equal("user-" + value))

		p.operate(serve)
		p.Expect(p.deliver().RebootRequested()).To(BeFalse())
	}
}

func TestRemovalCancelsARebootAndANewTalosNodeDoesNot(t *testing.T) {
	p := newPair(t)
	p.edit("asker", func(s *spec) { s.Reboot = "1" })
	asked := p.deliver().Requests.RebootGoal

	p.recreate()
	p.Expect(p.deliver().Requests).To(And(HaveField("RebootGoal", asked), HaveField("Reboot.By", "asker")))
	p.Expect(p.node.Spec.Reboot).NotTo(BeEmpty())

	p.edit("other", func(s *spec) { s.Reboot = "" })
	p.Expect(p.deliver().RebootRequested()).To(BeFalse())

	p.edit("asker", func(s *spec) { s.Reboot = "1" })
	p.Expect(p.deliver().RebootRequested()).To(BeTrue())
}

func TestServedRequestsAreNotRepeated(t *testing.T) {
	all := func(s *spec) { *s = spec{Reboot: "1", Abort: "1", Retry: "1"} }

	for name, disturb := range map[string]func(*pair){
		"a restart":                      func(*pair) {},
		"a move":                         func(p *pair) { p.machine.UID = "2"; p.node.OwnerReferences[1].UID = "2" },
		"a new TalosNode":                (*pair).recreate,
		"the same spec, applied again":   func(p *pair) { p.recreate(); p.deliver(); p.edit("git", all) },
		"a new Machine of the same name": func(p *pair) { p.machine.UID = "2"; delete(p.machine.Annotations, controlplanev1.RequestsAnnotation) },
	} {
		t.Run(name, func(t *testing.T) {
			p := newPair(t)
			p.edit("asker", all)
			p.deliver()
			p.operate(func(s *nodeops.State) { serve(s); start(s); fail(s) })

			disturb(p)
			p.Expect(p.deliver()).To(And(HaveField("RebootRequested()", false), HaveField("Abort", false), HaveField("Failed()", true)))
			p.Expect(p.retries).To(HaveLen(1))
		})
	}
}

func TestAbortAppliesOnlyToTheOperationThatRunsAtItsDelivery(t *testing.T) {
	p := newPair(t)
	p.edit("early", func(s *spec) { s.Abort = "1" })
	p.deliver()
	p.operate(start)
	p.Expect(p.deliver().Abort).To(BeFalse())

	p.edit("asker", func(s *spec) { s.Abort = "2" })
	p.Expect(p.deliver()).To(And(HaveField("Abort", true), HaveField("Requests.Abort.By", "asker")))

	p.operate(func(s *nodeops.State) { s.Abort = false })
	p.Expect(p.deliver().Abort).To(BeFalse())
}

func TestRetryClearsTheFailureAndThePostponement(t *testing.T) {
	p := newPair(t)
	p.operate(func(s *nodeops.State) { fail(s); s.History.Postponed = &nodeops.Postponed{} })
	p.edit("asker", func(s *spec) { s.Retry = "1" })

	p.Expect(p.deliver()).To(And(HaveField("Failed()", false), HaveField("History.Postponed", BeNil()), HaveField("RebootRequested()", false)))
	p.Expect(p.retries).To(ConsistOf(And(HaveField("Kind", "Retry"), HaveField("Machine", "w"), HaveField("RequestedBy", "asker"))))
}

func TestRetryAfterAFailedBootRequestsARebootThatCanBeCanceled(t *testing.T) {
	for name, earlier := range map[string][]string{"no reboot before": nil, "a served one": {"1"}, "a removed one": {"1", ""}} {
		t.Run(name, func(t *testing.T) {
			p := newPair(t)

			for _, value := range earlier {
				p.edit("other", func(s *spec) { s.Reboot = value })
				p.deliver()
				p.operate(serve)
			}

			p.operate(func(s *nodeops.State) {
				s.Record = nodeops.Record{ID: "stuck", Step: nodeops.StepVerify, Stuck: true, Work: nodeops.Work{Impact: nodeops.ImpactReboot}}
			})
			p.edit("asker", func(s *spec) { s.Retry = "1" })
			p.Expect(p.deliver()).To(And(HaveField("RebootRequested()", true), HaveField("Requests.Reboot.By", "asker")))

			p.edit("asker", func(s *spec) { s.Reboot = "" })
			p.Expect(p.deliver().RebootRequested()).To(BeFalse())
		})
	}
}

func TestStoredRebootAnnotationKeepsItsGoal(t *testing.T) {
	for name, value := range map[string]string{"a value": "once", "no value": ""} {
		t.Run(name, func(t *testing.T) {
			p := newPair(t)
			p.machine.Annotations[controlplanev1.RebootAnnotation] = value
			pending := And(HaveField("RebootRequested()", true), HaveField("Requests.RebootGoal", nodeops.RebootGoal(value)))

			p.Expect(p.state()).To(pending, "before the conversion")
			p.Expect(p.deliver()).To(pending)
			p.Expect(p.machine.Annotations).NotTo(HaveKey(controlplanev1.RebootAnnotation))

			p.operate(serve)
			p.machine.Annotations[controlplanev1.RebootAnnotation] = value
			p.Expect(p.deliver().RebootRequested()).To(BeFalse(), "a served request is restored")

			delete(p.machine.Annotations, controlplanev1.RequestsAnnotation)
			p.Expect(p.deliver().RebootRequested()).To(BeFalse(), "the record is removed")

			p.machine.Annotations[controlplanev1.RebootAnnotation] = value
			p.deliver()
			p.edit("asker", func(s *spec) { s.Reboot = "later" })
			p.Expect(p.deliver().RebootRequested()).To(BeTrue())
			p.operate(serve)
			p.machine.Annotations[controlplanev1.RebootAnnotation] = value
			p.Expect(p.deliver().RebootRequested()).To(BeFalse(), "a template sets the value again after a later reboot")
		})
	}
}

func TestAppliedAnnotationsStayAndAreConvertedOnce(t *testing.T) {
	p := newPair(t)
	p.operate(start)

	for _, key := range delivery.Retired {
		p.machine.Annotations[key] = "1"
		p.machine.ManagedFields = append(p.machine.ManagedFields, metav1.ManagedFieldsEntry{
			Manager: "git", Operation: metav1.ManagedFieldsOperationApply, FieldsV1: metav1.NewFieldsV1(`{"f:metadata":{"f:annotations":{"f:` + key + `":{}}}}`),
		})
	}

	p.Expect(p.deliver()).To(And(HaveField("RebootRequested()", true), HaveField("Abort", true)))
	p.Expect(p.machine.Annotations).To(And(HaveKey(controlplanev1.RebootAnnotation), HaveKey(controlplanev1.AbortOperationAnnotation)))

	p.operate(func(s *nodeops.State) { s.Abort = false })
	p.edit("asker", func(s *spec) { s.Reboot = "" })
	p.Expect(p.deliver()).To(And(HaveField("RebootRequested()", false), HaveField("Abort", false)))

	p.machine.Annotations[controlplanev1.RebootAnnotation] = "2"
	p.Expect(p.deliver().RebootRequested()).To(BeTrue(), "a template has a new value")
}

func TestDamagedRecordReceivesNothingAndStays(t *testing.T) {
	p := newPair(t)
	p.machine.Annotations = map[string]string{controlplanev1.RequestsAnnotation: "?", controlplanev1.RebootAnnotation: "1"}
	p.edit("asker", func(s *spec) { s.Retry = "1" })
	p.deliver()
	p.operate(func(*nodeops.State) {})

	p.Expect(p.machine.Annotations).To(Equal(map[string]string{controlplanev1.RequestsAnnotation: "?", controlplanev1.RebootAnnotation: "1"}))
}
