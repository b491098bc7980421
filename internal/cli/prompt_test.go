// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"errors"
	"io"
	"testing"

	"github.com/creack/pty"
	. "github.com/onsi/gomega"
	"github.com/onsi/gomega/gbytes"
	"k8s.io/cli-runtime/pkg/genericiooptions"

	"github.com/maesh-dev/ichor/internal/cli/console"
)

// A line that was typed before a prompt appears must not confirm a destructive action. On a real pseudo-terminal, the
// prompt must discard the early line and use the later answer.
func TestOnlyAnAnswerTypedAfterTheQuestionCounts(t *testing.T) {
	for _, tc := range []struct {
		early, answer string
		want          bool
	}{{early: "y", answer: "n", want: false}, {early: "n", answer: "y", want: true}} {
		t.Run(tc.early+" before, "+tc.answer+" after", func(t *testing.T) {
			g := NewWithT(t)
			out := gbytes.NewBuffer()

			keyboard, terminal, err := pty.Open()
			g.Expect(err).NotTo(HaveOccurred())

			// The echo shows that the terminal has the line.
			g.Expect(keyboard.WriteString(tc.early + "\n")).Error().NotTo(HaveOccurred())
			g.Expect(io.ReadFull(keyboard, make([]byte, len("y\r\n")))).Error().NotTo(HaveOccurred())

			accepted := make(chan bool, 1)

			go func() {
				accepted <- console.Prompt{IOStreams: genericiooptions.IOStreams{In: terminal, Out: out}}.Offer(t.Context(), "Erase?")
			}()

			g.Eventually(out, "1m").Should(gbytes.Say("Erase"))
			g.Expect(keyboard.WriteString(tc.answer + "\n")).Error().NotTo(HaveOccurred())
			g.Expect(<-accepted).To(Equal(tc.want))
			g.Expect(errors.Join(keyboard.Close(), terminal.Close())).To(Succeed())
		})
	}
}
