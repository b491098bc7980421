// SPDX-License-Identifier: Apache-2.0

package hosts

import (
	"fmt"

	"github.com/siderolabs/gen/xslices"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/lists"
	"github.com/maesh-dev/ichor/internal/core/machineconfig/values"
)

// Binding is everything that the next steps of a TalosHostMachine depend on. Bind modifies none of the objects.
type Binding struct {
	HostMachine *infrastructurev1.TalosHostMachine

	// Machine is nil while no Machine owns the TalosHostMachine.
	Machine *clusterv1.Machine

	// Host is nil unless the TalosHostMachine holds one. Phase is that of its record.
	Host  *infrastructurev1.TalosHost
	Phase infrastructurev1.HostPhase

	// Free are the hosts that no TalosHostMachine holds. They are read only if NeedsHost is true.
	Free []*infrastructurev1.TalosHost
}

// BindingDecision lists the writes for a TalosHostMachine in the order in which they are made. Each is made only if
// those before it succeed. The zero value does nothing.
type BindingDecision struct {
	// DeleteNode is true if the released host may have registered a Node that Cluster API has not found, and so would never delete.
	DeleteNode bool

	AddFinalizer, RemoveFinalizer bool

	// Claim is the host to claim, or nil. Its record starts in ClaimPhase. Adopt is true if the host already runs as a node.
	Claim      *infrastructurev1.TalosHost
	ClaimPhase infrastructurev1.HostPhase
	Adopt      bool

	// HostLabel is the host label to add to the Machine, or empty. It never changes, as the config is rendered for it.
	HostLabel string

	// HostValues is the annotation with the host's values to set on the Machine, or empty. It is written together with the label.
	HostValues string

	// LinkNode is true if the host's Node and the TalosHostMachine must have a provider ID.
	LinkNode bool

	// Problem is why there is no host.
	Problem Status
}

// NeedsHost reports whether Bind looks for a host to claim.
func (b Binding) NeedsHost() bool {
	return b.Host == nil && b.Machine != nil && b.HostMachine.DeletionTimestamp.IsZero() && b.Machine.DeletionTimestamp.IsZero()
}

// Bind returns the next steps of a TalosHostMachine that is not paused.
func Bind(b Binding) BindingDecision {
	switch {
	case !b.HostMachine.DeletionTimestamp.IsZero():
		return b.release()
	case b.Machine == nil:
		return BindingDecision{Problem: Status{infrastructurev1.WaitingForOwnerReason, "Waiting for a Machine to own the TalosHostMachine"}}
	case !b.Machine.DeletionTimestamp.IsZero():
		return BindingDecision{}
	}

	var d BindingDecision

	if b.Host == nil {
		d = b.claim()
		b.Host = d.Claim
		b.Phase = d.ClaimPhase
	}

	d.AddFinalizer = true

	if b.Host == nil {
		return d
	}

	if b.labeledHost() == "" {
		d.HostLabel = b.Host.Name
	}

	if !hasValuesOf(b.Machine, b.Host) {
		d.HostValues = values.OfHost(b.Host).Encode()
	}

	d.LinkNode = b.Phase == infrastructurev1.HostProvisioned

	return d
}

// hasValuesOf reports whether the Machine's copy of the host's values is current.
func hasValuesOf(machine *clusterv1.Machine, host *infrastructurev1.TalosHost) bool {
	return machine.Annotations[infrastructurev1.HostValuesAnnotation] == values.OfHost(host).Encode()
}

// HasOldValuesOf reports whether an edit of the host has yet to reach the Machine's copy of its values.
func HasOldValuesOf(machine *clusterv1.Machine, host *infrastructurev1.TalosHost) bool {
	return machine.Annotations[infrastructurev1.HostValuesAnnotation] != "" && !hasValuesOf(machine, host)
}

// release decides for a deleted TalosHostMachine. Its finalizer stays until the host has been reset or retained.
func (b Binding) release() BindingDecision {
	released := b.Host == nil
	unlinked := b.Machine != nil && b.labeledHost() != "" && !b.Machine.Status.NodeRef.IsDefined()

	return BindingDecision{DeleteNode: released && unlinked, RemoveFinalizer: released}
}

func (b Binding) claim() BindingDecision {
	switch spec := &b.HostMachine.Spec; {
	case spec.Mode == infrastructurev1.HostModeAdopt:
		return b.adopt()
	case spec.ProviderID != "":
		return b.reclaim()
	default:
		return b.choose()
	}
}

func (b Binding) choose() BindingDecision {
	request := Request{HostSelection: b.HostMachine.Spec.HostSelection, FailureDomain: b.Machine.Spec.FailureDomain}

	if host := b.survivor(request); host != nil {
		return BindingDecision{Claim: host, ClaimPhase: infrastructurev1.HostClaimed, Adopt: true}
	}

	chosen, problem := request.Choose(b.Machine.Name, b.candidates())
	if chosen == nil {
		return BindingDecision{Problem: problem}
	}

	return BindingDecision{Claim: chosen, ClaimPhase: infrastructurev1.HostClaimed}
}

// survivor returns a host that still runs as a worker of the Machine's cluster after its own Machine is gone, or nil.
func (b Binding) survivor(request Request) (first *infrastructurev1.TalosHost) {
	if _, controlPlane := b.Machine.Labels[clusterv1.MachineControlPlaneLabel]; controlPlane {
		return nil
	}

	matching, _ := request.Matching(b.candidates()) // Choose reports an invalid selector.

	for _, host := range matching {
		cluster, marked := host.Annotations[infrastructurev1.SurvivorAnnotation]
		if marked && cluster == b.Machine.Spec.ClusterName && MayHaveSurvived(host) && (first == nil || host.Name < first.Name) {
			first = host
		}
	}

	return first
}

func (b Binding) adopt() BindingDecision {
	name := b.HostMachine.Spec.HostName

	if host := b.candidate(name); host != nil && Adoptable(host) {
		return BindingDecision{Claim: host, ClaimPhase: infrastructurev1.HostClaimed, Adopt: true}
	}

	return BindingDecision{Problem: Status{infrastructurev1.NoHostAvailableReason, fmt.Sprintf(
		"TalosHost %s does not exist, is paused, or is held by another Machine; create it with the address of the node", name)}}
}

// reclaim restores the claim of a provisioned Machine whose host has lost its record, for example to kubectl replace.
func (b Binding) reclaim() BindingDecision {
	name := b.labeledHost()

	if host := b.candidate(name); host != nil && reclaimable(host) {
		return BindingDecision{Claim: host, ClaimPhase: infrastructurev1.HostProvisioned}
	}

	return BindingDecision{Problem: Status{infrastructurev1.HostLostReason, fmt.Sprintf(
		"TalosHost %s does not exist, or is not held by this Machine; restore it, or delete the Machine", name)}}
}

func reclaimable(host *infrastructurev1.TalosHost) bool {
	record, err := RecordOf(host)

	return err == nil && record.Phase == infrastructurev1.HostAvailable && host.DeletionTimestamp.IsZero() && !Paused(host)
}

// candidates returns the free hosts that the Machine may claim. A Machine that already has a host label accepts only that host.
func (b Binding) candidates() []*infrastructurev1.TalosHost {
	name := b.labeledHost()
	if name == "" {
		return b.Free
	}

	return xslices.Filter(b.Free, func(host *infrastructurev1.TalosHost) bool { return host.Name == name })
}

func (b Binding) candidate(name string) *infrastructurev1.TalosHost {
	return lists.First(b.candidates(), func(host *infrastructurev1.TalosHost) bool { return host.Name == name })
}

func (b Binding) labeledHost() string { return b.Machine.Labels[infrastructurev1.HostLabel] }
