// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"os"
	"strings"

	"k8s.io/cli-runtime/pkg/genericiooptions"
	"k8s.io/cli-runtime/pkg/printers"
)

// prompt asks questions on a terminal.
type prompt struct {
	genericiooptions.IOStreams

	// yes accepts every disruption, and no offer.
	yes bool
}

// confirm returns an error unless the user accepts what was printed.
func (p prompt) confirm(ctx context.Context) error {
	switch {
	case p.yes || p.offer(ctx, "Continue?"):
		return nil
	case !printers.IsTerminal(p.In):
		return usagef("standard input is not a terminal, so confirm with --yes")
	default:
		return &findingError{errors.New("you declined")}
	}
}

func (p prompt) offer(ctx context.Context, question string) bool {
	if p.yes || !printers.IsTerminal(p.In) {
		return false
	}

	// What was typed before the question was meant for another one.
	if terminal, isFile := p.In.(*os.File); !isFile || discardInput(terminal.Fd()) != nil {
		return false
	}

	if _, err := fmt.Fprint(p.Out, question, " [y/N] "); err != nil {
		return false
	}

	answers := make(chan string, 1)

	go func() {
		line, _ := bufio.NewReader(p.In).ReadString('\n') // An error leaves no yes.
		answers <- strings.ToLower(strings.TrimSpace(line))
	}()

	select {
	case <-ctx.Done():
		return false
	case answer := <-answers:
		return answer == "y" || answer == "yes"
	}
}
