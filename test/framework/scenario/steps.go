// SPDX-License-Identifier: Apache-2.0

package scenario

import (
	"fmt"

	. "github.com/onsi/gomega"

	"github.com/maesh-dev/ichor/test/framework/invariants"
)

// Step runs do and then checks the invariants. do must wait for its effects, or they are attributed to the next step.
func (s *Scenario) Step(name string, do func()) {
	s.t.Helper()
	s.within(name, do)
	s.Expect(s.Watch.Check(s.Ctx)).To(Succeed(), "after the step %q", name)
}

// within runs do as the named step. Failure messages say that they occurred in that step or, once do has returned, after it.
func (s *Scenario) within(name string, do func()) {
	s.place = fmt.Sprintf("in the step %q", name)

	do()

	s.place = fmt.Sprintf("after the step %q", name)
}

// failer is the subset of testing.T that Gomega needs.
type failer interface {
	Helper()
	Fatalf(format string, args ...any)
}

// stepFailer adds the current step to Gomega's failure messages.
type stepFailer struct {
	failer

	scenario *Scenario
}

func (w stepFailer) Fatalf(format string, args ...any) {
	w.Helper()

	if w.scenario.place == "" {
		w.failer.Fatalf(format, args...)

		return
	}

	w.failer.Fatalf("%s:%s", w.scenario.place, fmt.Sprintf(format, args...))
}

// newGomega returns a Gomega instance that uses the scenario's timeouts and names the step on failure.
func (s *Scenario) newGomega(to failer) *WithT {
	g := NewWithT(stepFailer{failer: to, scenario: s})
	g.SetDefaultEventuallyTimeout(waitTimeout)
	g.SetDefaultEventuallyPollingInterval(interval)

	return g
}

// Steady waits until the managers stop writing to the namespace and acting on the machines.
func (s *Scenario) Steady() {
	s.t.Helper()

	requests := map[string]invariants.RequestLog{}

	for name, user := range s.Managers {
		log, err := s.FollowRequests(user)
		s.Expect(err).NotTo(HaveOccurred())

		defer log.Close() //nolint:errcheck // It was read.

		requests[name] = log
	}

	s.Expect(invariants.Steady(s.Ctx, invariants.Quiet{
		Namespace: s.Namespace, Requests: requests, Transcript: s.transcript, For: Quiet, Within: waitTimeout,
	})).To(Succeed())
}
