// SPDX-License-Identifier: Apache-2.0

package taloshost

import (
	"cmp"
	"context"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/clock"
	"k8s.io/utils/ptr"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util"
	"sigs.k8s.io/cluster-api/util/conditions"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
	"github.com/maesh-dev/ichor/infrastructure/internal/index"
	"github.com/maesh-dev/ichor/internal/adapter/talos"
	"github.com/maesh-dev/ichor/internal/controller/lru"
	"github.com/maesh-dev/ichor/internal/core/former"
	"github.com/maesh-dev/ichor/internal/core/hosts"
	"github.com/maesh-dev/ichor/internal/core/secrets"
)

// scope holds the facts about one host during one reconcile.
type scope struct {
	hosts.Snapshot
	claimObjects

	host *infrastructurev1.TalosHost

	// data is the Machine's bootstrap data Secret, if that has been read.
	data *corev1.Secret

	// nodes is set if the host was queried with its cluster's credentials.
	nodes *talos.Nodes

	// checked is the time of the oldest fact that permits a reset.
	checked time.Time
}

// claimObjects are those that a host's claim names. They are empty if they do not exist.
type claimObjects struct {
	cluster *clusterv1.Cluster
	machine *clusterv1.Machine

	// paused is true if the host or one of them is paused.
	paused bool
}

// readClaim reads the TalosHostMachine, Machine and Cluster that the host's claim names, and summarizes their state.
func readClaim(ctx context.Context, reader, live client.Reader, s *scope) (claimObjects, hosts.Claimant, error) {
	found := claimObjects{paused: hosts.Paused(s.host)}

	claim := s.Record.Claim
	if claim == (infrastructurev1.HostClaim{}) {
		return found, hosts.Claimant{}, nil
	}

	hostMachine := &infrastructurev1.TalosHostMachine{}
	found.cluster = &clusterv1.Cluster{}
	found.machine = &clusterv1.Machine{}

	// The Cluster is read last: a deletion or a pause that explains the state of the others is then visible.
	for _, each := range []struct {
		name   string
		object client.Object
	}{{claim.HostMachineName, hostMachine}, {claim.MachineName, found.machine}, {claim.ClusterName, found.cluster}} {
		if err := reader.Get(ctx, s.key(each.name), each.object); client.IgnoreNotFound(err) != nil {
			return found, hosts.Claimant{}, err
		}
	}

	found.paused = found.paused || ptr.Deref(found.cluster.Spec.Paused, false) || hosts.Paused(hostMachine)
	machine := found.machine
	claimant := hosts.Claimant{
		HostMachine: presenceOf(hostMachine), Machine: presenceOf(machine), Host: machine.Labels[infrastructurev1.HostLabel],
		HasBootstrapData: machine.Spec.Bootstrap.DataSecretName != nil, Drained: drained(machine),
		DrainSkipped: drainSkipped(machine, hostMachine), Teardown: presenceOf(found.cluster) != hosts.Present,
	}

	// Read the control plane: its own deletion removes no etcd member, and it may list this host as a former member.
	ref := found.cluster.Spec.ControlPlaneRef
	controlPlaneMachineDeleting := claimant.Machine == hosts.Deleting && util.IsControlPlaneMachine(machine)
	needsControlPlane := controlPlaneMachineDeleting || s.Record.Phase == infrastructurev1.HostRetained

	if !needsControlPlane || ref.APIGroup != controlplanev1.GroupVersion.Group {
		return found, claimant, nil
	}

	controlPlane := &metav1.PartialObjectMetadata{}
	controlPlane.SetGroupVersionKind(controlplanev1.GroupVersion.WithKind(ref.Kind))

	err := live.Get(ctx, s.key(ref.Name), controlPlane)
	members, _ := former.Read(controlPlane.Annotations) // its reconciler reports an invalid list
	_, claimant.FormerMember = members.Named(claim.MachineName)
	claimant.Teardown = claimant.Teardown || (controlPlaneMachineDeleting && presenceOf(controlPlane) != hosts.Present)

	return found, claimant, client.IgnoreNotFound(err)
}

func (s *scope) key(name string) client.ObjectKey {
	return client.ObjectKey{Namespace: s.host.Namespace, Name: name}
}

func presenceOf(object client.Object) hosts.Presence {
	switch {
	case object.GetUID() == "":
		return hosts.Missing
	case object.GetDeletionTimestamp().IsZero():
		return hosts.Present
	default:
		return hosts.Deleting
	}
}

// drained reports whether the Machine's deletion is past the drain and all hooks, and waits for the infrastructure. A
// deleted TalosHostMachine does not prove that, because a user or the garbage collector may delete it earlier.
func drained(machine *clusterv1.Machine) bool {
	return conditions.GetReason(machine, clusterv1.MachineDeletingCondition) == clusterv1.MachineDeletingWaitingForInfrastructureDeletionReason
}

// drainSkipped reports whether the Node of a deleted Machine may not have been drained: the deletion is in the
// foreground, or no drain is recorded although the user did not exclude it. From 1.14 on, Cluster API also skips the
// drain if the TalosHostMachine was deleted first.
func drainSkipped(machine *clusterv1.Machine, hostMachine *infrastructurev1.TalosHostMachine) bool {
	_, excluded := machine.Annotations[clusterv1.ExcludeNodeDrainingAnnotation]
	started := machine.Status.Deletion != nil && !machine.Status.Deletion.NodeDrainStartTime.IsZero()
	foreground := slices.Contains(machine.Finalizers, metav1.FinalizerDeleteDependents)
	deletedFirst := hostMachine.DeletionTimestamp.Before(machine.DeletionTimestamp)
	drainedNormally := started && !deletedFirst

	return machine.Status.NodeRef.IsDefined() && (foreground || (!excluded && !drainedNormally))
}

// hasSpare reports whether another free host matches the host selection of the TalosHostMachine that claimed this one.
func hasSpare(ctx context.Context, cache client.Reader, s *scope) (bool, error) {
	hostMachine := &infrastructurev1.TalosHostMachine{}
	all := &infrastructurev1.TalosHostList{}
	if err := cmp.Or(cache.Get(ctx, s.key(s.Record.Claim.HostMachineName), hostMachine), cache.List(ctx, all, client.InNamespace(s.host.Namespace))); err != nil {
		return false, client.IgnoreNotFound(err)
	}

	candidates := make([]*infrastructurev1.TalosHost, len(all.Items))
	for i := range all.Items {
		candidates[i] = &all.Items[i]
	}

	spare, _ := hosts.Request{HostSelection: hostMachine.Spec.HostSelection}.Choose(s.machine.Name, candidates)

	return spare != nil, nil
}

// duplicate describes the first other host that has one of this host's addresses, and keeps it from being used.
func duplicate(ctx context.Context, cache client.Reader, host *infrastructurev1.TalosHost) (first string, _ error) {
	for _, address := range index.Addresses(host) {
		sharing, err := index.Hosts(ctx, cache, metav1.NamespaceAll, index.Address, address)
		if err != nil {
			return "", err
		}

		for _, other := range sharing {
			if name := hosts.Rival(host, other); name != "" {
				first = min(cmp.Or(first, name), name)
			}
		}
	}

	return first, nil
}

// prober queries a host, with its cluster's credentials if it may have them.
type prober struct {
	client, live client.Reader
	talos        *talos.Pool
	clock        clock.PassiveClock
	bundles      *lru.Cache[string, *secrets.Bundle]
}

// probe queries the host as a node of its cluster if it may be one, and otherwise in maintenance mode.
func (p prober) probe(ctx context.Context, s *scope) (hosts.Node, *talos.Nodes) {
	if !s.Record.MayBeNode() {
		return talos.InspectMaintenance(ctx, s.Spec.AddressInMaintenance()), nil
	}

	member, nodes := p.probeMember(ctx, s)
	if member.Mode == hosts.Member {
		return member, nodes
	}

	if unconfigured := talos.InspectMaintenance(ctx, s.Spec.AddressInMaintenance()); unconfigured.Mode == hosts.Maintenance {
		return unconfigured, nodes
	}

	return member, nodes
}

// probeMember queries the host with its cluster's credentials. It also returns the client, if one was created.
func (p prober) probeMember(ctx context.Context, s *scope) (hosts.Node, *talos.Nodes) {
	if presenceOf(s.cluster) == hosts.Missing || s.Claimant.Machine == hosts.Missing {
		return hosts.Node{Problem: "its Cluster or Machine does not exist"}, nil
	}

	machine := talos.MachineOf(s.machine)
	machine.Addresses = []clusterv1.MachineAddress{{Type: clusterv1.MachineInternalIP, Address: s.Spec.Address}}

	nodes, err := p.connect(ctx, s, machine)
	if err != nil {
		return hosts.Node{Problem: "failed to read its cluster's credentials: " + err.Error()}, nil
	}

	node := nodes.InspectHost(ctx, machine.Name)

	// The host is about to be released, so read its disks: the release records which of them the reset must wipe.
	if node.Mode == hosts.Member && s.Claimant.HostMachine != hosts.Present && !node.InContainer() {
		if err := nodes.ReadDisks(ctx, machine.Name, &node); err != nil {
			return hosts.Node{Problem: talos.Message(err)}, nodes
		}
	}

	return node, nodes
}

func (p prober) connect(ctx context.Context, s *scope, machine talos.Machine) (*talos.Nodes, error) {
	others, err := p.otherControlPlanes(ctx, s)
	if err != nil {
		return nil, err
	}

	return p.connectTo(ctx, s, append(others, machine))
}

func (p prober) connectTo(ctx context.Context, s *scope, machines []talos.Machine) (*talos.Nodes, error) {
	secret := &corev1.Secret{}
	if err := p.client.Get(ctx, s.key(secrets.BundleName(s.cluster.Name)), secret); err != nil {
		return nil, err
	}

	bundle, bundleErr := p.bundle(secret)
	rotation, err := secrets.RotationOf(secret)

	if err := cmp.Or(bundleErr, err); err != nil {
		return nil, err
	}

	readers := talos.Readers{Objects: p.client, Metadata: p.live, Live: p.live}

	return p.talos.Connect(ctx, readers, s.cluster, bundle, rotation, machines)
}

// otherControlPlanes returns the other control-plane Machines, whose certificates a Talos endpoint may present.
func (p prober) otherControlPlanes(ctx context.Context, s *scope) ([]talos.Machine, error) {
	list := &clusterv1.MachineList{}
	inCluster := client.MatchingLabels{clusterv1.ClusterNameLabel: s.cluster.Name}

	if err := p.client.List(ctx, list, client.InNamespace(s.cluster.Namespace), inCluster, client.HasLabels{clusterv1.MachineControlPlaneLabel}); err != nil {
		return nil, err
	}

	var others []talos.Machine

	for _, m := range list.Items {
		sameAddress := slices.ContainsFunc(m.Status.Addresses, func(a clusterv1.MachineAddress) bool { return a.Address == s.Spec.Address })
		if m.Name != s.machine.Name && !sameAddress {
			others = append(others, talos.Machine{Name: m.Name, ControlPlane: true, Addresses: m.Status.Addresses})
		}
	}

	return others, nil
}

func (p prober) bundle(secret *corev1.Secret) (*secrets.Bundle, error) {
	return p.bundles.GetOrCompute(string(secret.UID)+"/"+secret.ResourceVersion, func() (*secrets.Bundle, error) {
		bundle, _, err := secrets.FromSecret(secret, p.clock)

		return bundle, err
	})
}
