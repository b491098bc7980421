// SPDX-License-Identifier: Apache-2.0

package nodeoperations

import (
	"context"
	"errors"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util/annotations"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/talos"
	"github.com/maesh-dev/ichor/internal/controller/inputs"
	"github.com/maesh-dev/ichor/internal/controller/watchfilter"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/upgradepath"
	"github.com/maesh-dev/ichor/internal/core/secrets"
)

// scope is one Cluster during one reconcile.
type scope struct {
	*Reconciler
	*connection

	key     client.ObjectKey
	cluster *clusterv1.Cluster
	tcp     *controlplanev1.TalosControlPlane
	shared  *clusterMemory
}

// connection is what the scheduler prepares once for the executors of all Machines of a Cluster. It is immutable.
type connection struct {
	nodes  *talos.Nodes
	bundle *secrets.Bundle

	// bundleSecret is what bundle and caRotation were read from.
	bundleSecret *corev1.Secret
	caRotation   secrets.CARotation

	// revision identifies the inputs that Machines share. referenced are the Secrets and ConfigMaps among them.
	revision   string
	referenced []machineconfig.ObjectKey

	// settingsRevision is the part of revision that all Clusters of the namespace share.
	settingsRevision string

	// path limits the versions that nodes may get now.
	path upgradepath.Path

	// verified holds the signatures of the changes that some node is healthy with.
	verified map[string]bool
	proofs   map[nodeops.Proof]bool

	// leaving names the Machines that are being deleted or remediated.
	leaving []string
}

// scopeOf returns nil if the Cluster does not exist or has no TalosControlPlane that this manager serves.
func (r *Reconciler) scopeOf(ctx context.Context, reader client.Reader, key client.ObjectKey) (*scope, error) {
	s := &scope{Reconciler: r, key: key, cluster: &clusterv1.Cluster{}, tcp: &controlplanev1.TalosControlPlane{}}

	if err := reader.Get(ctx, key, s.cluster); err != nil {
		return nil, client.IgnoreNotFound(err)
	}

	ref := s.cluster.Spec.ControlPlaneRef
	if ref.APIGroup != controlplanev1.GroupVersion.Group || ref.Kind != "TalosControlPlane" {
		return nil, nil
	}

	if err := reader.Get(ctx, client.ObjectKey{Namespace: key.Namespace, Name: ref.Name}, s.tcp); err != nil {
		return nil, client.IgnoreNotFound(err)
	}

	if !watchfilter.Selects(r.WatchFilter, s.tcp) {
		return nil, nil
	}

	s.shared = r.memory.of(key)
	s.connection = s.shared.connection.Load()

	return s, nil
}

func (s *scope) paused() bool { return annotations.IsPaused(s.cluster, s.tcp) }

// requireUnpaused reads the Cluster and its TalosControlPlane again.
func (s *scope) requireUnpaused(ctx context.Context, reader client.Reader) error {
	current, err := s.scopeOf(ctx, reader, s.key)
	if err == nil && (current == nil || current.paused()) {
		return errors.New("the Cluster is paused")
	}

	return err
}

func (s *scope) deleting() bool {
	return !s.cluster.DeletionTimestamp.IsZero() || !s.tcp.DeletionTimestamp.IsZero()
}

// machines returns the cache's own objects, which must not be modified.
func (s *scope) machines(ctx context.Context) ([]clusterv1.Machine, error) {
	list := &clusterv1.MachineList{}
	err := s.Client.List(ctx, list, client.InNamespace(s.key.Namespace),
		client.MatchingLabels{clusterv1.ClusterNameLabel: s.key.Name}, client.UnsafeDisableDeepCopy)

	return list.Items, err
}

// workloadNodes returns the cache's own objects, which must not be modified.
func (s *scope) workloadNodes(ctx context.Context, options ...client.ListOption) ([]corev1.Node, error) {
	reader, err := s.ClusterCache.GetReader(ctx, s.key)
	if err != nil {
		return nil, err
	}

	list := &corev1.NodeList{}
	err = reader.List(ctx, list, append(options, client.UnsafeDisableDeepCopy)...)

	return list.Items, err
}

// covered reports whether a Machine has a TalosConfig of its own. The Machines of a MachinePool do not.
func covered(machine *clusterv1.Machine) bool {
	ref := machine.Spec.Bootstrap.ConfigRef

	return ref.APIGroup == bootstrapv1.GroupVersion.Group && ref.Kind == machineconfig.KindTalosConfig
}

// connect builds the connection for the current Machines and inputs.
func (s *scope) connect(ctx context.Context, machines []clusterv1.Machine) (*connection, error) {
	state, err := s.Secrets.State(ctx, s.cluster)

	switch {
	case err != nil:
		return nil, err
	case state.Fault != nil:
		return nil, state.Fault
	case state.Bundle == nil:
		return nil, errors.New("the secrets bundle does not exist yet")
	}

	c := &connection{verified: map[string]bool{}, proofs: map[nodeops.Proof]bool{}, bundleSecret: state.Bundle}

	c.caRotation, err = secrets.CARotationOf(state.Bundle)
	if err != nil {
		return nil, err
	}

	c.settingsRevision, c.referenced, err = s.inputs.Revision(ctx, s.key.Namespace)
	if err != nil {
		return nil, err
	}

	c.revision = nodeops.Digest(c.settingsRevision, fmt.Sprint(s.cluster.Generation, s.cluster.Labels, s.tcp.Generation, inputs.ContentVersion(state.Bundle)))

	c.path, err = s.readPath(ctx, machines)
	if err != nil {
		return nil, err
	}

	c.revision = withValues(c.path.Revise(c.revision), machines)

	if s.connection != nil && s.revision == c.revision {
		c.bundle = s.bundle
	} else {
		c.bundle, err = s.Secrets.Read(state.Bundle)
		if err != nil {
			return nil, err
		}
	}

	known := make([]talos.Machine, len(machines))
	for i := range machines {
		known[i] = talos.MachineOf(&machines[i])
		if len(known[i].Addresses) == 0 {
			known[i].Addresses = s.shared.unjoinedNode(known[i].Name).addresses
		}

		if isLeaving(&machines[i]) {
			c.leaving = append(c.leaving, machines[i].Name)
		}
	}

	readers := talos.Readers{Objects: s.Client, Metadata: s.Metadata, Live: s.APIReader}

	c.nodes, err = s.Talos.Connect(ctx, readers, s.cluster, c.bundle, c.caRotation, known)
	if err != nil {
		return nil, err
	}

	return c, nil
}
