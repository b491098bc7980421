// SPDX-License-Identifier: Apache-2.0

package taloshost

import (
	"cmp"
	"context"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util"
	"sigs.k8s.io/cluster-api/util/conditions"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
	"github.com/maesh-dev/ichor/infrastructure/internal/index"
	"github.com/maesh-dev/ichor/internal/adapter/talos"
	"github.com/maesh-dev/ichor/internal/core/former"
	"github.com/maesh-dev/ichor/internal/core/hosts"
	"github.com/maesh-dev/ichor/internal/core/secrets"
)

// scope is one host during one reconcile.
type scope struct {
	*Reconciler
	hosts.Snapshot

	host   *infrastructurev1.TalosHost
	paused bool

	// cluster and machine are those of the claim. They are empty if they do not exist.
	cluster *clusterv1.Cluster
	machine *clusterv1.Machine

	// data is the Machine's bootstrap data Secret, if that has been read.
	data *corev1.Secret

	// nodes is set if the host was queried with its cluster's credentials.
	nodes *talos.Nodes

	// checked is the time of the oldest fact that permits a reset.
	checked time.Time
}

// observeClaimant reads the objects that the claim names.
func (s *scope) observeClaimant(ctx context.Context, reader client.Reader) error {
	s.paused = hosts.Paused(s.host)

	claim := s.Record.Claim
	if claim == (infrastructurev1.HostClaim{}) {
		return nil
	}

	hostMachine := &infrastructurev1.TalosHostMachine{}
	s.cluster, s.machine = &clusterv1.Cluster{}, &clusterv1.Machine{}

	// The Cluster is read last: a deletion or a pause that explains the state of the others is then visible.
	for _, each := range []struct {
		name   string
		object client.Object
	}{{claim.HostMachineName, hostMachine}, {claim.MachineName, s.machine}, {claim.ClusterName, s.cluster}} {
		if err := reader.Get(ctx, s.key(each.name), each.object); client.IgnoreNotFound(err) != nil {
			return err
		}
	}

	s.paused = s.paused || ptr.Deref(s.cluster.Spec.Paused, false) || hosts.Paused(hostMachine)
	s.Claimant = hosts.Claimant{
		HostMachine: presenceOf(hostMachine), Machine: presenceOf(s.machine), Host: s.machine.Labels[infrastructurev1.HostLabel],
		HasBootstrapData: s.machine.Spec.Bootstrap.DataSecretName != nil, Drained: drained(s.machine),
		DrainSkipped: drainSkipped(s.machine, hostMachine), Teardown: presenceOf(s.cluster) != hosts.Present,
	}

	return s.observeControlPlane(ctx)
}

// observeControlPlane notices the deletion of a whole control plane, which removes no etcd member, and whether it watches a retained host.
func (s *scope) observeControlPlane(ctx context.Context) error {
	ref := s.cluster.Spec.ControlPlaneRef
	leaves := s.Claimant.Machine == hosts.Deleting && util.IsControlPlaneMachine(s.machine)
	retained := s.Record.Phase == infrastructurev1.HostRetained

	if !leaves && !retained || ref.APIGroup != controlplanev1.GroupVersion.Group {
		return nil
	}

	controlPlane := &metav1.PartialObjectMetadata{}
	controlPlane.SetGroupVersionKind(controlplanev1.GroupVersion.WithKind(ref.Kind))

	if err := s.APIReader.Get(ctx, s.key(ref.Name), controlPlane); client.IgnoreNotFound(err) != nil {
		return err
	}

	members, _ := former.Read(controlPlane.Annotations) // its reconciler reports an invalid list
	_, s.Claimant.FormerMember = members.Named(s.Record.Claim.MachineName)
	s.Claimant.Teardown = s.Claimant.Teardown || leaves && presenceOf(controlPlane) != hosts.Present

	return nil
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

// drained relies on Cluster API, which deletes the infrastructure only after the drain and all hooks. The deletion of a TalosHostMachine
// alone proves nothing, because a user or the garbage collector may delete it earlier.
func drained(machine *clusterv1.Machine) bool {
	return conditions.GetReason(machine, clusterv1.MachineDeletingCondition) == clusterv1.MachineDeletingWaitingForInfrastructureDeletionReason
}

// drainSkipped also holds if the TalosHostMachine was deleted before the drain. Cluster API 1.14 then skips the drain, but 1.13 does not.
func drainSkipped(machine *clusterv1.Machine, hostMachine *infrastructurev1.TalosHostMachine) bool {
	_, excluded := machine.Annotations[clusterv1.ExcludeNodeDrainingAnnotation]
	started := machine.Status.Deletion != nil && !machine.Status.Deletion.NodeDrainStartTime.IsZero()
	foreground := slices.Contains(machine.Finalizers, metav1.FinalizerDeleteDependents)
	deletedFirst := hostMachine.DeletionTimestamp.Before(machine.DeletionTimestamp)
	inOrder := started && !deletedFirst

	return machine.Status.NodeRef.IsDefined() && (foreground || !excluded && !inOrder)
}

// observeHost probes the host. An unreachable host is data, not an error.
func (s *scope) observeHost(ctx context.Context) (err error) {
	if s.Duplicate, err = s.duplicate(ctx); err != nil {
		return err
	}

	s.Now = s.Clock.Now().UTC().Round(0)
	s.Name, s.Spec, s.Snapshot.Timing = s.host.Name, s.host.Spec, s.Reconciler.Timing
	s.Node = s.probe(ctx)

	if s.UnreachableSinceRelease() {
		if s.HasSpare, err = s.hasSpare(ctx); err != nil {
			return err
		}
	}

	return s.observeInstall(ctx)
}

// hasSpare reports whether a Machine like the claim's could claim another host now.
func (s *scope) hasSpare(ctx context.Context) (bool, error) {
	hostMachine, all := &infrastructurev1.TalosHostMachine{}, &infrastructurev1.TalosHostList{}
	if err := cmp.Or(s.Client.Get(ctx, s.key(s.Record.Claim.HostMachineName), hostMachine), s.Client.List(ctx, all, client.InNamespace(s.host.Namespace))); err != nil {
		return false, client.IgnoreNotFound(err)
	}

	candidates := make([]*infrastructurev1.TalosHost, len(all.Items))
	for i := range all.Items {
		candidates[i] = &all.Items[i]
	}

	spare, _ := hosts.Request{HostSelection: hostMachine.Spec.HostSelection}.Choose(s.machine.Name, candidates)

	return spare != nil, nil
}

// duplicate returns the first other host, in any namespace, that has one of this host's addresses.
func (s *scope) duplicate(ctx context.Context) (first string, _ error) {
	for _, address := range index.Addresses(s.host) {
		sharing, err := index.Hosts(ctx, s.Client, metav1.NamespaceAll, index.Address, address)
		if err != nil {
			return "", err
		}

		for _, other := range sharing {
			name := client.ObjectKeyFromObject(other).String()
			if other.Namespace != s.host.Namespace {
				name = "in another namespace"
			}

			if other.UID != s.host.UID {
				first = min(cmp.Or(first, name), name)
			}
		}
	}

	return first, nil
}

func (s *scope) probe(ctx context.Context) hosts.Node {
	if !s.Record.MayBeNode() {
		return talos.InspectMaintenance(ctx, s.Spec.AddressInMaintenance())
	}

	member := s.probeMember(ctx)
	if member.Mode == hosts.Member {
		return member
	}

	if unconfigured := talos.InspectMaintenance(ctx, s.Spec.AddressInMaintenance()); unconfigured.Mode == hosts.Maintenance {
		return unconfigured
	}

	return member
}

func (s *scope) probeMember(ctx context.Context) hosts.Node {
	if presenceOf(s.cluster) == hosts.Missing || s.Claimant.Machine == hosts.Missing {
		return hosts.Node{Problem: "its Cluster or Machine does not exist"}
	}

	machine := talos.MachineOf(s.machine)
	machine.Addresses = []clusterv1.MachineAddress{{Type: clusterv1.MachineInternalIP, Address: s.Spec.Address}}

	if err := s.connect(ctx, machine); err != nil {
		return hosts.Node{Problem: "failed to read its cluster's credentials: " + err.Error()}
	}

	node := s.nodes.InspectHost(ctx, machine.Name)

	// A release records what its reset is to wipe.
	if node.Mode == hosts.Member && s.Claimant.HostMachine != hosts.Present && !node.InContainer() {
		if err := s.nodes.ReadDisks(ctx, machine.Name, &node); err != nil {
			return hosts.Node{Problem: talos.Message(err)}
		}
	}

	return node
}

func (s *scope) connect(ctx context.Context, machine talos.Machine) error {
	secret := &corev1.Secret{}
	if err := s.Client.Get(ctx, s.key(secrets.BundleName(s.cluster.Name)), secret); err != nil {
		return err
	}

	bundle, bundleErr := s.bundle(secret)
	rotation, err := secrets.CARotationOf(secret)
	others, listErr := s.otherControlPlanes(ctx)

	if err := cmp.Or(bundleErr, err, listErr); err != nil {
		return err
	}

	readers := talos.Readers{Objects: s.Client, Metadata: s.APIReader, Live: s.APIReader}
	s.nodes, err = s.Talos.Connect(ctx, readers, s.cluster, bundle, rotation, append(others, machine))

	return err
}

// otherControlPlanes returns the Machines on other hosts whose certificate an endpoint of the Talos API may present.
func (s *scope) otherControlPlanes(ctx context.Context) ([]talos.Machine, error) {
	list := &clusterv1.MachineList{}
	inCluster := client.MatchingLabels{clusterv1.ClusterNameLabel: s.cluster.Name}

	if err := s.Client.List(ctx, list, client.InNamespace(s.cluster.Namespace), inCluster, client.HasLabels{clusterv1.MachineControlPlaneLabel}); err != nil {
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

func (s *scope) bundle(secret *corev1.Secret) (*secrets.Bundle, error) {
	return s.bundles.GetOrCompute(string(secret.UID)+"/"+secret.ResourceVersion, func() (*secrets.Bundle, error) {
		bundle, _, err := secrets.FromSecret(secret, s.Clock)

		return bundle, err
	})
}
