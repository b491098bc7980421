// SPDX-License-Identifier: Apache-2.0

package steps_test

import (
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/rolloutwatch"
	"github.com/maesh-dev/ichor/internal/core/nodeops/steps"
)

// stateName returns the state of docs/config-change.md that a Machine is in.
func stateName(s nodeops.State) string {
	switch trial := s.History.Trial; {
	case trial.Investigation.Phase == nodeops.InvestigationUndone:
		return "Compared"
	case trial.TakenBack && !trial.Investigation.AwaitsComparison():
		return "TakenBack"
	case s.Failure.Rollout != "":
		return "Failed"
	case trial.Investigation.AwaitsComparison():
		return "Investigating"
	case trial.Rollout == "":
		return "Pending"
	case s.Running():
		return "Checking"
	default:
		return "Applied"
	}
}

// life is a worker whose changes of state are recorded as the arrows of a Mermaid diagram.
type life struct {
	*busyNode

	g      Gomega
	state  string
	arrows sets.Set[string]
}

func (l *life) note() {
	if now := stateName(l.State); now != l.state {
		l.arrows.Insert(l.state + " --> " + now)
		l.state = now
	}
}

// attempt grants the change, and runs that operation. Some workloads cannot start with the change.
func (l *life) attempt(harmed ...nodeops.Workload) {
	l.eachDecision = func(*canaryNode) {
		l.note()
		l.Workloads = []nodeops.Workload{webApp, cniDaemonSet}
		l.Outages = nil

		for _, workload := range harmed {
			l.failIf(l.changed(), cannotStartOnNode(workload))
		}
	}

	l.GrantedID = nodeops.OperationID(l.Assessment.Work, l.State.History)
	l.run(l.g)
	l.note()
}

func (l *life) decide() {
	l.State = steps.Next(l.Operation).State
	l.note()
}

// staysUnhealthy has the rollout watch evaluate the node twice, a minute apart, and acts on the verdict as the scheduler does.
func (l *life) staysUnhealthy() {
	for range 2 {
		l.Now = l.Now.Add(time.Minute)
		machine := nodeops.Machine{Name: "w1", Unhealthy: "not ready", State: l.State, Assessment: l.Assessment}
		l.Verdict = rolloutwatch.Watch(nodeops.Cluster{Now: l.Now, Timing: l.Timing, Machines: []nodeops.Machine{machine}}, l.Verdict.Symptoms)
	}

	l.Orders = l.Verdict.Orders["w1"]
	l.State.Failure = l.Verdict.Failure
	l.decide()
}

// goesBack has the assessment find that the node has gone back as far as it can.
func (l *life) goesBack() {
	l.Assessment.TakenBack = true
	l.decide()
	l.Assessment.TakenBack = false
}

// The state diagram in docs/config-change.md must match the code. Five scenarios drive a config change through the real
// steps, and collect each transition in made. Those must be exactly the diagram's arrows, and each step that the page
// names must exist.
func TestDiagramOfAConfigChangeHasExactlyTheTransitionsThatTheCodeMakes(t *testing.T) {
	g := NewWithT(t)
	made := sets.New[string]()

	for _, story := range []func(*life){
		func(l *life) { l.Stranded = []string{webApp.String()}; l.attempt() },
		func(l *life) { l.attempt(); l.staysUnhealthy() },
		func(l *life) { l.attempt(webApp); l.attempt(webApp) },
		func(l *life) { l.attempt(cniDaemonSet); l.goesBack(); l.State.Failure = nodeops.Failure{}; l.attempt() },
		func(l *life) {
			l.Interruptible = true
			l.attempt()
			l.staysUnhealthy()

			l.Assessment.Irreversible = "a disk"
			l.goesBack()
		},
	} {
		l := &life{busyNode: &busyNode{canaryNode: newCanaryNode(sysctlChange)}, g: g, state: "[*]", arrows: made}
		l.Settings.Canary = nodeops.CanarySettings{}
		story(l)
	}

	page := string(must(os.ReadFile("../../../../docs/config-change.md")))
	g.Expect(regexp.MustCompile(`\S+ --> \w+`).FindAllString(page, -1)).To(ConsistOf(sets.List(made)))

	states, _, _ := strings.Cut(page, "## Terms")

	for _, row := range regexp.MustCompile("(?m)\\| (`[`\\w, ]+`) \\|$").FindAllStringSubmatch(states, -1) {
		for step := range strings.SplitSeq(strings.ReplaceAll(row[1], "`", ""), ", ") {
			g.Expect(steps.RulesOf(nodeops.Step(step)).Step).To(BeEquivalentTo(step), "the page names a step that does not exist")
		}
	}
}
