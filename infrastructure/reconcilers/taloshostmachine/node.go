// SPDX-License-Identifier: Apache-2.0

package taloshostmachine

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	corev1client "k8s.io/client-go/kubernetes/typed/core/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util/conditions"
	ctrl "sigs.k8s.io/controller-runtime"

	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/nodelookup"
	"github.com/maesh-dev/ichor/internal/adapter/workload/restconfig"
	"github.com/maesh-dev/ichor/internal/core/hosts"
)

const workloadTimeout = 5 * time.Second

// linked reports whether Cluster API found the Node. A re-registered Node lacks its provider ID and shows as deleted.
func linked(machine *clusterv1.Machine) bool {
	return machine.Status.NodeRef.IsDefined() && conditions.GetReason(machine, clusterv1.MachineNodeReadyCondition) != clusterv1.MachineNodeDeletedReason
}

// linkNode gives the host's Node a provider ID if it has none, and returns the ID to report. It connects to the
// workload cluster only while Cluster API cannot find the Node.
func (s *scope) linkNode(ctx context.Context) string {
	providerID := cmp.Or(s.object.Spec.ProviderID, hosts.ProviderID(s.host))

	s.link = hosts.Status{Reason: infrastructurev1.NodeLinkedReason}
	if linked(s.machine) {
		return providerID
	}

	ctx, cancel := context.WithTimeout(ctx, workloadTimeout)
	defer cancel()

	nodes, node, err := s.readNode(ctx)

	switch {
	case err != nil:
	case s.belongsToAnother(node):
		s.link = hosts.Status{Reason: infrastructurev1.NodeConflictReason, Message: fmt.Sprintf(
			"Node %s belongs to another machine than TalosHost %s; give each host its own hostname, or delete the stale Node", node.Name, s.host.Name)}
	case node.Spec.ProviderID != "":
		return node.Spec.ProviderID
	default:
		patch := fmt.Appendf(nil, `{"spec":{"providerID":%q}}`, providerID)
		_, err = nodes.Patch(ctx, node.Name, types.MergePatchType, patch, metav1.PatchOptions{})
	}

	if err != nil {
		ctrl.LoggerFrom(ctx).V(4).Info("Failed to link the Node; retrying", "err", err)

		s.link = hosts.Status{Reason: infrastructurev1.WaitingForNodeReason, Message: s.waitingForNode(err)}
	}

	return providerID
}

// deleteNode deletes the Node of the Machine's former host, if that has been wiped. A retained host may still run.
func (s *scope) deleteNode(ctx context.Context) error {
	host := &infrastructurev1.TalosHost{}
	if err := s.client.Get(ctx, s.key(s.labeledHost()), host); err != nil {
		return err
	}

	former := *s
	former.setHost(host)

	if !former.record.Wiped || former.record.NodeName == "" {
		return nil
	}

	ctx, cancel := context.WithTimeout(ctx, workloadTimeout)
	defer cancel()

	identity, err := nodelookup.Read(ctx, s.client, s.live, s.machine)
	if err != nil {
		return err
	}

	nodes, err := nodelookup.Connect(ctx, s.live, s.machine)
	if err != nil {
		return err
	}

	node, err := identity.FindIn(ctx, nodes)
	if node == nil {
		return err
	}

	otherProviderID := node.Spec.ProviderID != "" && node.Spec.ProviderID != hosts.ProviderID(host)
	if otherProviderID || former.belongsToAnother(node) {
		return nil
	}

	ctrl.LoggerFrom(ctx).Info("Deleting the Node that was never linked", "Node", node.Name)

	return nodes.Delete(ctx, node.Name, *metav1.NewPreconditionDeleteOptions(string(node.UID)))
}

// waitingForNode returns the condition message for err. It quotes no network error, which changes with every attempt.
func (s *scope) waitingForNode(err error) string {
	if errors.Is(err, restconfig.ErrInvalid) {
		return fmt.Sprintf("Cannot connect to Cluster %s: %v", s.machine.Spec.ClusterName, err)
	}

	if s.record.NodeName == "" || apierrors.IsNotFound(err) {
		return fmt.Sprintf("Waiting for the kubelet of TalosHost %s to register its Node", s.host.Name)
	}

	return fmt.Sprintf("Waiting for the Kubernetes API of Cluster %s to respond", s.machine.Spec.ClusterName)
}

func (s *scope) readNode(ctx context.Context) (corev1client.NodeInterface, *corev1.Node, error) {
	if s.record.NodeName == "" {
		return nil, nil, errors.New("the host has not reported its Node name")
	}

	nodes, err := nodelookup.Connect(ctx, s.live, s.machine)
	if err != nil {
		return nil, nil, err
	}

	node, err := nodes.Get(ctx, s.record.NodeName, metav1.GetOptions{})

	return nodes, node, err
}

// belongsToAnother reports whether a Node is that of another host, by Ichor's provider ID or else the system UUID. An
// adopted Node's provider ID is ignored: it may name an earlier TalosHost, and cannot be changed.
func (s *scope) belongsToAnother(node *corev1.Node) bool {
	if id := node.Spec.ProviderID; strings.HasPrefix(id, hosts.ProviderIDPrefix) && s.object.Spec.Mode != infrastructurev1.HostModeAdopt {
		return id != hosts.ProviderID(s.host)
	}

	return nodelookup.OtherSystem(node, cmp.Or(s.host.Spec.SystemUUID, s.record.SystemUUID))
}
