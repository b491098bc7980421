// SPDX-License-Identifier: Apache-2.0

// Package remedy stores a user's requests to a Cluster's controllers, as the fields, annotations and deletions they act on.
//
// It is not pure, and only the CLI imports it.
package remedy

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/siderolabs/gen/xslices"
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
	"github.com/maesh-dev/ichor/internal/adapter/disruption"
	"github.com/maesh-dev/ichor/internal/adapter/nodelookup"
	"github.com/maesh-dev/ichor/internal/cli/inspect/analysis"
	"github.com/maesh-dev/ichor/internal/cli/upstate/consent"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/storage/volumes"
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
}

// RejectedError reports that a request does not fit the state of the Cluster.
type RejectedError struct{ error }

func rejectf(format string, args ...any) error { return &RejectedError{fmt.Errorf(format, args...)} }

// AcceptDisks lets a pending change erase the listed volume UUIDs. With none, it accepts the host's current volumes.
func (c *Cluster) AcceptDisks(ctx context.Context, host string, erase []string) (string, error) {
	m, err := c.machine(ctx, host)
	if err != nil {
		return "", err
	}

	if err := c.checkVolumes(ctx, m, erase); err != nil {
		return "", err
	}

	if len(erase) == 0 {
		return "Requested that " + host + " keeps the volumes that it has now", annotate(ctx, c.Client, m, controlplanev1.AcceptDisksAnnotation, new(""))
	}

	return "Allowed the pending config change to erase " + prose.Names(erase) + " on " + host,
		annotate(ctx, c.Client, m, controlplanev1.EraseVolumesAnnotation, new(strings.Join(erase, ",")))
}

// checkVolumes rejects a UUID that is neither a recorded volume of the Machine nor named in its plan, as a replacement
// volume may be. Without UUIDs, it requires a recorded volume.
func (c *Cluster) checkVolumes(ctx context.Context, m *clusterv1.Machine, uuids []string) error {
	state, _ := nodeops.StateOf(m) // The plan reports an unreadable state.
	if len(uuids) == 0 && len(state.Volumes) == 0 {
		return rejectf("no volume of Machine %s in Cluster %s is recorded, so none is lost", m.Name, c.Cluster.Name)
	}

	plan, err := disruption.ReadPlan(ctx, c.Client, c.Cluster)
	if err != nil {
		return err
	}

	known := xslices.Map(state.Volumes, func(volume volumes.Identity) string { return volume.UUID })

	for _, row := range plan.Nodes {
		// The plan's message suggests a command with --erase UUID,UUID, which ends at a space or a quote.
		if _, offered, found := strings.Cut(row.Message, "--erase "); found && row.Machine == m.Name {
			known = append(known, strings.Split(offered[:strings.IndexAny(offered+" ", " '")], ",")...)
		}
	}

	for _, uuid := range uuids {
		if !slices.Contains(known, uuid) {
			return rejectf("no volume of Machine %s in Cluster %s has the UUID %q: copy it from the plan", m.Name, c.Cluster.Name, uuid)
		}
	}

	return nil
}

// Insist keeps a config change that Ichor would take back. id must be the one that the plan currently shows.
func (c *Cluster) Insist(ctx context.Context, id string) (string, error) {
	plan, err := disruption.ReadSummary(ctx, c.Client, c.Cluster)
	if err != nil {
		return "", err
	}

	cluster := client.ObjectKeyFromObject(c.Cluster).String()
	if id == "" || id != plan.InsistID {
		return "", rejectf("no failed change of Cluster %s has the ID %q: check --namespace and --cluster, and copy the current ID from the plan", cluster, id)
	}

	return "Insisting on change " + id + " in Cluster " + cluster + " until the next edit", annotate(ctx, c.Client, c.ControlPlane, controlplanev1.InsistAnnotation, &id)
}

// Enable activates node operations.
func (c *Cluster) Enable(ctx context.Context, _ string) (string, error) {
	return "Enabled node operations for Cluster " + c.Cluster.Name, EnableOperations(ctx, c.Client, c.ControlPlane)
}

// EnableOperations activates the node operations of a control plane.
func EnableOperations(ctx context.Context, c client.Client, tcp *controlplanev1.TalosControlPlane) error {
	if tcp.NodeOperationsEnabled() {
		return nil
	}

	return annotate(ctx, c, tcp, controlplanev1.NodeOperationsAnnotation, new(controlplanev1.NodeOperationsEnabledValue))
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
