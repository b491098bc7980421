// SPDX-License-Identifier: Apache-2.0

package console

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"k8s.io/cli-runtime/pkg/genericiooptions"
	"k8s.io/cli-runtime/pkg/printers"
)

// Prompt asks questions on a terminal.
type Prompt struct {
	genericiooptions.IOStreams

	// Yes accepts every disruption, and no offer.
	Yes bool
}

// Confirm returns an error unless the user accepts what was printed.
func (p Prompt) Confirm(ctx context.Context) error {
	switch {
	case p.Yes || p.Offer(ctx, "Continue?"):
		return nil
	case !printers.IsTerminal(p.In):
		return errors.New("standard input is not a terminal, so confirm with --yes")
	default:
		return Finding(errors.New("you declined"))
	}
}

// Offer reports whether a user at a terminal answers the question with yes.
func (p Prompt) Offer(ctx context.Context, question string) bool {
	if p.Yes || !printers.IsTerminal(p.In) {
		return false
	}

	// Discard type-ahead, which was not meant as the answer to this question.
	if terminal, isFile := p.In.(*os.File); !isFile || discardInput(terminal.Fd()) != nil {
		return false
	}

	if _, err := fmt.Fprint(p.Out, question, " [y/N] "); err != nil {
		return false
	}

	answers := make(chan string, 1)

	go func() {
		line, _ := bufio.NewReader(p.In).ReadString('\n') // A failed read gives a partial or empty answer.
		answers <- strings.ToLower(strings.TrimSpace(line))
	}()

	select {
	case <-ctx.Done():
		return false
	case answer := <-answers:
		return answer == "y" || answer == "yes"
	}
}

// Choose repeats a question until the answer is one of the choices.
func Choose(in *bufio.Reader, out io.Writer, subject string, choices []string) (string, error) {
	for {
		if _, err := fmt.Fprintf(out, "Choose %s (%s): ", subject, strings.Join(choices, ", ")); err != nil {
			return "", err
		}

		line, err := in.ReadString('\n')
		if answer := strings.TrimSpace(line); slices.Contains(choices, answer) {
			return answer, nil
		}

		if err != nil {
			return "", fmt.Errorf("%s was not chosen: %w", subject, err)
		}
	}
}
