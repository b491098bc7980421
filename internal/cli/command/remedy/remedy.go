// SPDX-License-Identifier: Apache-2.0

// Package remedy stores a user's requests to a Cluster's controllers, as the fields, annotations and deletions they act on.
//
// It is not pure, and only the CLI imports it.
package remedy

import (
	"context"
	"fmt"
	"slices"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/util/retry"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/nodelookup"
	"github.com/maesh-dev/ichor/internal/cli/inspect/analysis"
	"github.com/maesh-dev/ichor/internal/cli/upstate/consent"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// WebhookRetry covers the time until the API server has the new ports of local webhooks, and their caches are filled.
var WebhookRetry = wait.Backoff{Duration: 250 * time.Millisecond, Steps: 80}

// Cluster is the target of requests. Each method takes the command's argument, and returns what it has done.
type Cluster struct {
	Client       client.Client
	Cluster      *clusterv1.Cluster
	ControlPlane *controlplanev1.TalosControlPlane

	// Confirm returns an error unless the user accepts the disruptions.
	Confirm func(context.Context, consent.Set) error

	// Ask returns an error unless the user accepts what a text says.
	Ask func(ctx context.Context, stake string) error

	// NoManagers is true if the API server runs without the controllers.
	NoManagers bool
}

// RejectedError reports that a request does not fit the state of the Cluster.
type RejectedError struct{ error }

func rejectf(format string, args ...any) error { return &RejectedError{fmt.Errorf(format, args...)} }

// Enable activates node operations.
func (c *Cluster) Enable(ctx context.Context, _ string) (string, error) {
	return "Enabled node operations for Cluster " + c.Cluster.Name, EnableOperations(ctx, c.Client, c.ControlPlane)
}

// EnableOperations activates the node operations of a control plane.
func EnableOperations(ctx context.Context, c client.Client, tcp *controlplanev1.TalosControlPlane) error {
	if tcp.NodeOperationsEnabled() {
		return nil
	}

	return annotate(ctx, c, tcp, controlplanev1.NodeOperationsAnnotation, controlplanev1.NodeOperationsEnabledValue)
}

// Replace deletes the Machine of a host.
func (c *Cluster) Replace(ctx context.Context, host string) (string, error) {
	m, err := c.machine(ctx, host)
	if err != nil {
		return "", err
	}

	if err := c.checkReplaceable(ctx, m); err != nil {
		return "", err
	}

	all, err := c.hosts(ctx)
	if err != nil {
		return "", err
	}

	disruptions := consent.Set{}
	disruptions.AddDeletion(m, consent.FindHost(all, consent.HostOf(m)), false)

	return "Requested the replacement of Machine " + m.Name, c.delete(ctx, m, disruptions)
}

func (c *Cluster) checkReplaceable(ctx context.Context, m *clusterv1.Machine) error {
	if metav1.GetControllerOf(m) == nil {
		return rejectf("no MachineDeployment or control plane would replace Machine %s: remove it from your manifests, and add its host to a MachineDeployment", m.Name)
	}

	machines, err := c.machines(ctx, "")
	hasPeer := slices.ContainsFunc(machines, func(other clusterv1.Machine) bool {
		return other.Name != m.Name && util.IsControlPlaneMachine(&other) && other.DeletionTimestamp.IsZero() && other.Status.NodeRef.IsDefined()
	})

	if err == nil && util.IsControlPlaneMachine(m) && !hasPeer && c.hasNode(ctx, m) {
		return rejectf("%s is the only control-plane node, and has the only copy of etcd: add a spare host first, or restore an etcd snapshot", consent.HostOf(m))
	}

	return err
}

// hasNode reports whether a Machine has a Node. Without a nodeRef, it searches the cluster, and errors count as no.
func (c *Cluster) hasNode(ctx context.Context, m *clusterv1.Machine) bool {
	if m.Status.NodeRef.IsDefined() {
		return true
	}

	identity, err := nodelookup.Read(ctx, c.Client, c.Client, m)
	if err != nil {
		return false
	}

	nodes, err := nodelookup.Connect(ctx, c.Client, m)
	if err != nil {
		return false
	}

	node, _ := identity.FindIn(ctx, nodes)

	return node != nil
}

// Delete deletes the Cluster.
func (c *Cluster) Delete(ctx context.Context, _ string) (string, error) {
	machines, err := c.machines(ctx, "")
	if err != nil {
		return "", err
	}

	all, err := c.hosts(ctx)
	if err != nil {
		return "", err
	}

	return "Requested the deletion of Cluster " + c.Cluster.Name, c.delete(ctx, c.Cluster, consent.Teardown(machines, all))
}

func (c *Cluster) delete(ctx context.Context, object client.Object, disruptions consent.Set) error {
	if err := c.Confirm(ctx, disruptions); err != nil {
		return err
	}

	return retry.OnError(WebhookRetry, apierrors.IsInternalError, func() error {
		return c.Client.Delete(ctx, object, client.Preconditions{UID: new(object.GetUID())})
	})
}

// machines returns the Cluster's Machines whose own name or host's name is name, or all if name is empty.
func (c *Cluster) machines(ctx context.Context, name string) ([]clusterv1.Machine, error) {
	all, err := analysis.ListMachines(ctx, c.Client, c.Cluster)
	if err != nil {
		return nil, err
	}

	var known []string

	found := slices.DeleteFunc(all, func(m clusterv1.Machine) bool {
		known = append(known, consent.HostOf(&m))

		return name != "" && m.Name != name && consent.HostOf(&m) != name
	})
	if name != "" && len(found) == 0 {
		return nil, rejectf("no Machine of Cluster %s runs on a host %s or has that name: choose one of %s", c.Cluster.Name, name, prose.Names(known))
	}

	return found, nil
}

func (c *Cluster) machine(ctx context.Context, name string) (*clusterv1.Machine, error) {
	found, err := c.machines(ctx, name)
	if err != nil {
		return nil, err
	}

	if name == "" || len(found) != 1 {
		return nil, rejectf("%q matches %d Machines: specify the name of one", name, len(found))
	}

	return &found[0], nil
}

// hosts lists the TalosHosts in the Cluster's namespace. It returns none if their CRD is not installed.
func (c *Cluster) hosts(ctx context.Context) ([]infrastructurev1.TalosHost, error) {
	list := &infrastructurev1.TalosHostList{}
	if err := c.Client.List(ctx, list, client.InNamespace(c.Cluster.Namespace)); err != nil && !meta.IsNoMatchError(err) {
		return nil, fmt.Errorf("list TalosHosts: %w", err)
	}

	return list.Items, nil
}
