// SPDX-License-Identifier: Apache-2.0

package scenario

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/google/go-cmp/cmp"
	. "github.com/onsi/gomega"

	"github.com/maesh-dev/ichor/test/framework/invariants"
)

// update regenerates the golden transcripts.
var update = flag.Bool("update", false, "regenerate the golden files of scenarios")

// step is a completed step and its transcript lines.
type step struct {
	name  string
	lines []string
}

// Step runs do and then checks the invariants. do must wait for its effects, or they are attributed to the next step.
func (s *Scenario) Step(name string, do func()) {
	s.t.Helper()

	before := strings.Count(s.transcript(), "\n")

	s.within(name, do)

	lines := strings.Split(strings.TrimSuffix(s.transcript(), "\n"), "\n")
	s.steps = append(s.steps, step{name: name, lines: lines[min(before, len(lines)):]})

	s.Expect(s.Watch.Check(s.Ctx)).To(Succeed(), "after the step %q", name)
}

// within runs do and labels failures as occurring in the step or, once do returns, after it.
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

// witness adds the current step to Gomega's failure messages.
type witness struct {
	failer

	scenario *Scenario
}

func (w witness) Fatalf(format string, args ...any) {
	w.Helper()

	if w.scenario.place == "" {
		w.failer.Fatalf(format, args...)

		return
	}

	w.failer.Fatalf("%s:%s", w.scenario.place, fmt.Sprintf(format, args...))
}

// telling returns a Gomega instance that uses the scenario's timeouts and names the step on failure.
func (s *Scenario) telling(to failer) *WithT {
	g := NewWithT(witness{failer: to, scenario: s})
	g.SetDefaultEventuallyTimeout(patience)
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
		Namespace: s.Namespace, Requests: requests, Transcript: s.transcript, For: quiet, Within: patience,
	})).To(Succeed())
}

// Golden compares the steps and their transcripts with a file in testdata.
func (s *Scenario) Golden(name string) {
	s.t.Helper()

	got, path := s.tell(), filepath.Join("testdata", name+".golden")

	if *update {
		s.Expect(os.MkdirAll(filepath.Dir(path), 0o755)).To(Succeed())
		s.Expect(os.WriteFile(path, []byte(got), 0o644)).To(Succeed())
	}

	want, err := os.ReadFile(path)
	s.Expect(err).NotTo(HaveOccurred(), "write it with -update")
	s.Expect(cmp.Diff(string(want), got)).To(BeEmpty(), "%s; write it anew with -update", path)
}

// tell renders each step's transcript, grouped by machine. Machines run concurrently, so only the order per machine is
// meaningful.
func (s *Scenario) tell() string {
	names := newAliases()

	var text strings.Builder

	for _, step := range s.steps {
		fmt.Fprintf(&text, "== %s\n", step.name)

		machines := map[string][]string{}

		for _, line := range step.lines {
			if line == "" {
				continue
			}

			machine, _, _ := strings.Cut(line, ":")
			alias := names.of(machine)
			machines[alias] = append(machines[alias], names.replace(line))
		}

		order := make([]string, 0, len(machines))
		for machine := range machines {
			order = append(order, machine)
		}

		slices.Sort(order)

		for _, machine := range order {
			fmt.Fprintln(&text, strings.Join(slices.Compact(machines[machine]), "\n"))
		}
	}

	return text.String()
}

// generated matches a name with random suffixes: one for a control-plane Machine, two for a MachineDeployment's.
var generated = regexp.MustCompile(`^(.+?)(?:-[bcdfghjklmnpqrstvwxz2456789]{5}){1,2}$`)

// aliases maps generated names to stable ones, made of the fixed prefix and a number.
type aliases struct {
	known  map[string]string
	counts map[string]int
}

func newAliases() *aliases { return &aliases{known: map[string]string{}, counts: map[string]int{}} }

func (a *aliases) of(name string) string {
	if alias, known := a.known[name]; known {
		return alias
	}

	alias := name
	if parts := generated.FindStringSubmatch(name); parts != nil {
		a.counts[parts[1]]++
		alias = fmt.Sprintf("%s-%d", parts[1], a.counts[parts[1]])
	}

	a.known[name] = alias

	return alias
}

// replace substitutes aliases for all known names.
func (a *aliases) replace(line string) string {
	for name, alias := range a.known {
		if name != alias {
			line = strings.ReplaceAll(line, name, alias)
		}
	}

	return line
}
