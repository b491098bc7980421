// SPDX-License-Identifier: Apache-2.0

package remedy

import (
	"context"
	"fmt"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/delivery"
	"github.com/maesh-dev/ichor/internal/core/records"
)

// Abort ends the running operation of a host.
func (c *Cluster) Abort(ctx context.Context, host string) (string, error) {
	m, err := c.machine(ctx, host)
	if err != nil {
		return "", err
	}

	if !metav1.HasAnnotation(m.ObjectMeta, controlplanev1.OperationAnnotation) {
		return "", rejectf("no operation is running on %s", host)
	}

	return "Requested an abort of the operation on " + host, c.request(ctx, m, "abort", newRequestID())
}

// Reboot requests one reboot of a host.
func (c *Cluster) Reboot(ctx context.Context, host string) (string, error) {
	m, err := c.machine(ctx, host)
	if err != nil {
		return "", err
	}

	return "Requested a reboot of " + host, c.request(ctx, m, "reboot", newRequestID())
}

// CancelReboot cancels the request to reboot a host.
func (c *Cluster) CancelReboot(ctx context.Context, host string) (string, error) {
	m, err := c.machine(ctx, host)
	if err != nil {
		return "", err
	}

	machines := []clusterv1.Machine{*m}
	if err := c.preview(ctx, machines); err != nil {
		return "", err
	}

	state, _ := nodeops.StateOf(&machines[0]) // The plan reports an unreadable state.
	if state.Record.Work.Kind == nodeops.KindReboot {
		return "", rejectf("the reboot of %s has started: to end it, use the abort command", host)
	}

	if !state.RebootRequested() {
		return "No reboot of " + host + " is requested", nil
	}

	// Only a removal cancels, and no manager may have run to put a converted request into the field.
	if err := c.request(ctx, m, "reboot", new(string(state.Requests.RebootGoal))); err != nil {
		return "", err
	}

	return "Canceled the request to reboot " + host, c.request(ctx, m, "reboot", nil)
}

// RebootRequested reports whether a Machine has received a request to reboot that has not been served.
func RebootRequested(m *clusterv1.Machine) bool {
	state, _ := nodeops.StateOf(m) // The plan reports an unreadable state.

	return state.RebootRequested()
}

// preview gives Machines the requests that no manager has delivered yet.
func (c *Cluster) preview(ctx context.Context, machines []clusterv1.Machine) error {
	nodes := &controlplanev1.TalosNodeList{}
	if err := c.Client.List(ctx, nodes, client.InNamespace(c.Cluster.Namespace), client.MatchingLabels{clusterv1.ClusterNameLabel: c.Cluster.Name}); err != nil {
		return fmt.Errorf("list the TalosNodes of Cluster %s: %w", c.Cluster.Name, err)
	}

	return delivery.Preview(machines, nodes.Items)
}

// request sets a field in the spec of a Machine's TalosNode, or removes it if value is nil.
func (c *Cluster) request(ctx context.Context, m *clusterv1.Machine, field string, value any) error {
	node, err := c.nodeOf(ctx, m)
	if err != nil {
		return err
	}

	if manager := records.ApplierOf(node, field); manager != "" {
		return rejectf("spec.%s of TalosNode %s comes from a manifest that %s applies: change it there", field, node.Name, manager)
	}

	patch := map[string]any{"metadata": map[string]any{"uid": node.UID}, "spec": map[string]any{field: value}}

	if err := mergePatch(ctx, c.Client, node, patch); err != nil {
		return fmt.Errorf("set spec.%s of TalosNode %s: %w", field, node.Name, err)
	}

	return nil
}

// nodeOf returns a Machine's TalosNode. It creates a missing one, because no manager runs between two runs of up.
func (c *Cluster) nodeOf(ctx context.Context, m *clusterv1.Machine) (*controlplanev1.TalosNode, error) {
	const notYet = "Machine %s has no TalosNode yet: try again once the control-plane manager has created it"

	node := &controlplanev1.TalosNode{}

	switch err := c.Client.Get(ctx, client.ObjectKeyFromObject(m), node); {
	case client.IgnoreNotFound(err) != nil:
		return nil, fmt.Errorf("read TalosNode %s: %w", m.Name, err)
	case err == nil && delivery.BelongsTo(node, m):
		return node, nil
	case err == nil:
		return nil, rejectf(notYet, m.Name)
	case !nodeops.Covers(m):
		return nil, rejectf("node operations do not cover Machine %s, because it has no TalosConfig of its own", m.Name)
	}

	node = delivery.NewNode(c.Cluster, m)

	switch err := c.Client.Create(ctx, node); {
	case apierrors.IsForbidden(err), apierrors.IsAlreadyExists(err):
		return nil, rejectf(notYet, m.Name)
	case err != nil:
		return nil, fmt.Errorf("create TalosNode %s: %w", m.Name, err)
	}

	return node, nil
}
