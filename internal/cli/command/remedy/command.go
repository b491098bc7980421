// SPDX-License-Identifier: Apache-2.0

package remedy

import (
	"context"
	"errors"
	"fmt"

	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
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

	// AnyControlPlane also allows a named Cluster without a TalosControlPlane.
	AnyControlPlane bool

	// NoManagers is as in Cluster.
	NoManagers bool
}

// find returns the Cluster, and its TalosControlPlane or an empty one.
func (o *Options) find(ctx context.Context, c client.Reader, namespace string) (*clusterv1.Cluster, *controlplanev1.TalosControlPlane, error) {
	if o.AnyControlPlane && o.Cluster != "" {
		cluster := &clusterv1.Cluster{}
		err := c.Get(ctx, client.ObjectKey{Namespace: namespace, Name: o.Cluster}, cluster)

		if err == nil && cluster.Spec.ControlPlaneRef.APIGroup != controlplanev1.GroupVersion.Group {
			return cluster, &controlplanev1.TalosControlPlane{}, nil
		}
	}

	return input.FindControlPlane(ctx, c, namespace, o.Cluster)
}

func (o *Options) ask(ctx context.Context, stake string) error {
	_, _ = fmt.Fprintln(o.Out, prose.Printable(stake)) // On a closed output, only --yes confirms.

	return o.Confirm(ctx)
}

// Run makes the request, and prints its result.
func (o *Options) Run(ctx context.Context, request Request, argument string) error {
	c, namespace, err := o.Connection.Connect()
	if err != nil {
		return err
	}

	target := &Cluster{Client: c, Ask: o.ask, NoManagers: o.NoManagers, Confirm: func(ctx context.Context, disruptions consent.Set) error {
		return o.ask(ctx, "This:\n"+disruptions.String())
	}}

	if target.Cluster, target.ControlPlane, err = o.find(ctx, c, namespace); err != nil {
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
