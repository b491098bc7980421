// SPDX-License-Identifier: Apache-2.0

package remedy

import (
	"cmp"
	"context"
	"time"
	"unicode/utf8"

	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/power"
)

// The limits are those of the TalosNode's schema.
const (
	defaultMaintenance  = 2 * time.Hour
	shortestMaintenance = time.Minute
	longestMaintenance  = 30 * 24 * time.Hour
	longestReason       = 256
)

// Maintenance holds the flags of maintenance start. A zero value keeps that of a maintenance which is already requested.
type Maintenance struct {
	PowerOff bool
	For      time.Duration
	Reason   string
}

// Start requests a maintenance of a host, or changes the one that is requested.
func (o *Maintenance) Start(c *Cluster, ctx context.Context, host string) (string, error) { //nolint:revive // It is a Request.
	m, requested, err := c.maintenanceOf(ctx, host)
	if err != nil {
		return "", err
	}

	duration := cmp.Or(o.For, requested.Duration(), defaultMaintenance)
	spec := controlplanev1.NodeMaintenance{Mode: requested.Spec.Mode, Reason: cmp.Or(o.Reason, requested.Spec.Reason)}

	switch staysOn := power.StaysOn(m.Spec.InfrastructureRef.Kind, ""); {
	case duration < shortestMaintenance || duration > longestMaintenance:
		return "", rejectf("--for must be between 1m and 720h, and is %s", duration)
	case utf8.RuneCountInString(spec.Reason) > longestReason:
		return "", rejectf("--reason must have at most %d characters", longestReason)
	case o.PowerOff && staysOn.Blocks():
		return "", rejectf("cannot power %s off: %s. Omit --power-off", host, staysOn.Message)
	case o.PowerOff:
		spec.Mode = controlplanev1.PowerOffMaintenance
	}

	// The field counts from the end of the drain, and the flag from now.
	total := duration
	if state, _ := nodeops.StateOf(m); state.OutOfService() && o.For > 0 {
		total = min(total+time.Since(state.Record.Since), longestMaintenance)
	}

	spec.DurationSeconds = int32(total.Seconds())

	return "Requested a maintenance of " + host + " for " + duration.String(), c.request(ctx, m, "maintenance", spec)
}

// EndMaintenance returns a host to service, or cancels a maintenance that has not started.
func (c *Cluster) EndMaintenance(ctx context.Context, host string) (string, error) {
	m, requested, err := c.maintenanceOf(ctx, host)

	switch {
	case err != nil:
		return "", err
	case !requested.Wanted():
		return "No maintenance of " + host + " is requested", nil
	}

	// Only a removal ends it, and a new TalosNode may still lack the field.
	if err := c.request(ctx, m, "maintenance", requested.Spec); err != nil {
		return "", err
	}

	result := "Requested the end of the maintenance of " + host
	if requested.PowersOff() {
		result += ". Switch it on, if you have not yet"
	}

	return result, c.request(ctx, m, "maintenance", nil)
}

func (c *Cluster) maintenanceOf(ctx context.Context, host string) (*clusterv1.Machine, nodeops.Maintenance, error) {
	m, err := c.machine(ctx, host)
	if err != nil {
		return nil, nodeops.Maintenance{}, err
	}

	machines := []clusterv1.Machine{*m}
	err = c.preview(ctx, machines)
	state, _ := nodeops.StateOf(&machines[0]) // The plan reports an unreadable state.

	return m, state.Requests.Maintenance, err
}
