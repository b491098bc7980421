// SPDX-License-Identifier: Apache-2.0

package scenario

import (
	"errors"
	"fmt"
	"runtime"
	"testing"

	. "github.com/onsi/gomega"
)

// failedTest records a test failure and stops the goroutine, like testing.T.
type failedTest struct{ text string }

func (*failedTest) Helper() {}

func (f *failedTest) Fatalf(format string, args ...any) {
	f.text = fmt.Sprintf(format, args...)

	runtime.Goexit()
}

// A failure message names the step, and a wait that times out also reports the last value that it saw.
func TestScenarioFailureNamesItsStep(t *testing.T) {
	waitInVain := func(s *Scenario) {
		s.Eventually(func() error { return errors.New("cp2 is in maintenance mode") }).WithTimeout(interval).Should(Succeed())
	}

	tests := map[string]struct {
		do   func(s *Scenario)
		want string
	}{
		"in a step":      {do: func(s *Scenario) { s.within("bootstrap", func() { waitInVain(s) }) }, want: `in the step "bootstrap":`},
		"in a later one": {do: func(s *Scenario) { s.within("create", func() {}); s.within("scale", func() { waitInVain(s) }) }, want: `in the step "scale":`},
		"between steps":  {do: func(s *Scenario) { s.within("scale", func() {}); waitInVain(s) }, want: `after the step "scale":`},
		"before any":     {do: waitInVain, want: "\nTimed out"},
	}

	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			failure := &failedTest{}
			ended := make(chan struct{})

			go func() {
				defer close(ended)

				s := &Scenario{}
				s.WithT = s.newGomega(failure)
				tt.do(s)
			}()
			<-ended

			NewWithT(t).Expect(failure.text).To(And(HavePrefix(tt.want), ContainSubstring("cp2 is in maintenance mode")))
		})
	}
}
