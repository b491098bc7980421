// SPDX-License-Identifier: Apache-2.0

package remedy

import (
	"context"
	"fmt"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/util/retry"
	"sigs.k8s.io/cluster-api/util/annotations"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/cli/upstate/consent"
	"github.com/maesh-dev/ichor/internal/core/nodeops/power"
	"github.com/maesh-dev/ichor/internal/core/records"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// Shutdown holds the flags of the shutdown command.
type Shutdown struct {
	// Deadline is the time that the shutdown may take, or zero.
	Deadline time.Duration
}

// Request shows the plan, asks, and requests the shutdown. For one that is under way, it only sets the deadline.
func (o *Shutdown) Request(c *Cluster, ctx context.Context, _ string) (string, error) { //nolint:revive // It is a Request.
	record := power.RecordOf(c.ControlPlane)

	switch {
	case o.Deadline != 0 && o.Deadline < time.Second:
		return "", rejectf("--deadline must be at least 1s, and is %s", o.Deadline)
	case annotations.IsPaused(c.Cluster, c.ControlPlane):
		return "", rejectf("Cluster %s is paused: unpause it first", c.Cluster.Name)
	case record.Step == power.StepOff && !c.NoManagers:
		return "Cluster " + c.Cluster.Name + " is shut down already", nil
	}

	plan, err := c.shutdownPlan(ctx)
	if err != nil {
		return "", err
	}

	if err := c.Ask(ctx, plan); err != nil {
		return "", err
	}

	now := time.Now()
	spec := controlplanev1.ShutdownSpec{Time: metav1.NewTime(now)}

	if o.Deadline > 0 {
		spec.Deadline = metav1.NewTime(now.Add(o.Deadline))
	}

	return "Requested the shutdown of Cluster " + c.Cluster.Name, c.setShutdown(ctx, spec)
}

// shutdownPlan lists the steps, or returns why the machines cannot be switched off.
func (c *Cluster) shutdownPlan(ctx context.Context) (string, error) {
	machines, err := c.machines(ctx, "")
	if err != nil {
		return "", err
	}

	var input power.Input

	hosts := map[power.Step][]string{}

	for i := range machines {
		m := power.MachineOf(&machines[i])
		input.Machines = append(input.Machines, m)

		step := power.StepWorkers
		if m.ControlPlane {
			step = power.StepControlPlane
		}

		hosts[step] = append(hosts[step], consent.HostOf(&machines[i]))
	}

	if rejection := input.Rejection(); rejection.Blocks() {
		return "", rejectf("%s", rejection.Message)
	}

	lines := []string{"To shut Cluster " + c.Cluster.Name + " down, Ichor:"}

	for i, rules := range power.All {
		if rules.Step.Stops() {
			lines = append(lines, fmt.Sprintf("  %d. %s", i+1, prose.WithCause(rules.Purpose, prose.Names(hosts[rules.Step]))))
		}
	}

	lines = append(lines, "A deleted pod without a controller does not return. Ichor cannot switch a machine on.")

	return strings.Join(lines, "\n"), nil
}

// CancelShutdown removes the request, so that Ichor undoes what it has done so far.
func (c *Cluster) CancelShutdown(ctx context.Context, _ string) (string, error) {
	record := power.RecordOf(c.ControlPlane)

	switch {
	case record.Step == power.StepOff:
		return "", rejectf("Cluster %s is shut down: to start it, switch its machines on", c.Cluster.Name)
	case c.ControlPlane.Spec.Shutdown.Time.IsZero():
		return "No shutdown of Cluster " + c.Cluster.Name + " is requested", nil
	default:
		return "Canceled the shutdown of Cluster " + c.Cluster.Name + ". Switch on the machines that are off", c.setShutdown(ctx, controlplanev1.ShutdownSpec{})
	}
}

func (c *Cluster) setShutdown(ctx context.Context, spec controlplanev1.ShutdownSpec) error {
	changed := c.ControlPlane.DeepCopy()
	changed.Spec.Shutdown = spec

	if manager := records.ApplierOf(c.ControlPlane, "shutdown"); manager != "" {
		return rejectf("spec.shutdown of TalosControlPlane %s comes from a manifest that %s applies: change it there", changed.Name, manager)
	}

	// Without strict validation, the CRD of an earlier release would drop the field, and accept the rest.
	err := retry.OnError(WebhookRetry, apierrors.IsInternalError, func() error {
		return c.Client.Patch(ctx, changed, client.MergeFrom(c.ControlPlane), client.FieldValidation(metav1.FieldValidationStrict))
	})
	if err != nil {
		return fmt.Errorf("set spec.shutdown of TalosControlPlane %s: %w", changed.Name, err)
	}

	return nil
}
