// SPDX-License-Identifier: Apache-2.0

package remedy

import (
	"context"
	"errors"
	"fmt"

	"github.com/maesh-dev/ichor/internal/cli/console"
	"github.com/maesh-dev/ichor/internal/cli/load/input"
	"github.com/maesh-dev/ichor/internal/cli/upstate/consent"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// Request is a method of Cluster. Its argument is that of the command, or empty.
type Request func(c *Cluster, ctx context.Context, argument string) (result string, err error)

// Options configure a command that makes a Request.
type Options struct {
	console.Prompt

	Connection input.Connection

	// Cluster is optional if the namespace has only one.
	Cluster string
}

// Run makes the request, and prints its result.
func (o *Options) Run(ctx context.Context, request Request, argument string) error {
	c, namespace, err := o.Connection.Connect()
	if err != nil {
		return err
	}

	target := &Cluster{Client: c, Confirm: func(ctx context.Context, disruptions consent.Set) error {
		_, _ = fmt.Fprintf(o.Out, "This:\n%s\n", prose.Printable(disruptions.String())) // On a closed output, only --yes confirms.

		return o.Confirm(ctx)
	}}

	if target.Cluster, target.ControlPlane, err = input.FindControlPlane(ctx, c, namespace, o.Cluster); err != nil {
		return err
	}

	result, err := request(target, ctx, argument)
	if _, rejected := errors.AsType[*RejectedError](err); rejected {
		return console.Finding(err)
	} else if err != nil {
		return err
	}

	_, err = fmt.Fprintln(o.Out, prose.Printable(result))

	return err
}
