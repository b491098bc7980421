// SPDX-License-Identifier: Apache-2.0

package controlplane

import (
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/siderolabs/gen/xslices"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/etcd"
	"github.com/maesh-dev/ichor/internal/core/storage"
)

// MachineOf builds a Machine from stored objects. The observer fills in Operation, LeaveFailed, ForwardFailed,
// BootstrapCalled, ShutdownCalled, and what the node reports. controlPlane is the TalosControlPlane's UID.
//
// An invalid Ichor annotation is an error, because decisions depend on it.
func MachineOf(spec *controlplanev1.TalosControlPlaneSpec, controlPlane types.UID, stored Stored, now time.Time) (Machine, error) {
	machine := stored.Machine
	out := Machine{
		Name: machine.Name, Created: machine.CreationTimestamp.Time,
		FailureDomain: machine.Spec.FailureDomain, Version: machine.Spec.Version,
		NodeName: machine.Status.NodeRef.Name, Conditions: machine.Status.Conditions,
		Addresses:          CanonicalIPs(xslices.Map(machine.Status.Addresses, func(a clusterv1.MachineAddress) string { return a.Address })),
		Differences:        Differences(spec, stored, now),
		DeleteRequested:    hasAnnotation(machine, clusterv1.DeleteMachineAnnotation),
		RemediateRequested: hasAnnotation(machine, clusterv1.RemediateMachineAnnotation),
	}

	owner := metav1.GetControllerOf(machine)
	out.Ours = owner != nil && owner.UID == controlPlane
	out.Orphan = owner == nil

	for _, name := range slices.Sorted(maps.Keys(machine.Annotations)) {
		switch {
		case name == controlplanev1.PreTerminateHookAnnotation:
			out.Hook = true
		case strings.HasPrefix(name, clusterv1.PreTerminateDeleteHookAnnotationPrefix+"/"), name == clusterv1.PreTerminateDeleteHookAnnotationPrefix:
			out.OtherHooks = append(out.OtherHooks, name)
		}
	}

	if !machine.DeletionTimestamp.IsZero() {
		out.Deletion = deletionOf(machine)

		if c := storage.Hold(machine); c != nil {
			out.StorageBlocker = storage.BriefHold(machine, c.Message)
			out.NeedsStorageNode = c.Reason == controlplanev1.StorageWaitingForCapacityReason
		}
	}

	return out, out.readRecords(machine)
}

func (m *Machine) readRecords(machine *clusterv1.Machine) error {
	var err error

	if m.RecordedMembers, err = ParseMembers(machine.Annotations[controlplanev1.EtcdMembersAnnotation]); err != nil {
		return fmt.Errorf("annotation %s of Machine %s: %w", controlplanev1.EtcdMembersAnnotation, machine.Name, err)
	}

	// A recorded member implies an address, and a provider ID almost always does. Both survive a move.
	m.AddressRecorded = hasAnnotation(machine, controlplanev1.HadAddressAnnotation) || len(m.RecordedMembers) > 0
	m.HadAddress = m.AddressRecorded || len(m.Addresses) > 0 || m.NodeName != "" || machine.Spec.ProviderID != ""

	if value, ok := machine.Annotations[controlplanev1.RemediationForAnnotation]; ok {
		if m.RemediationFor, err = ParseRemediationRecord(value); err != nil {
			return fmt.Errorf("annotation %s of Machine %s: %w", controlplanev1.RemediationForAnnotation, machine.Name, err)
		}
	}

	return nil
}

// ParseMembers reads EtcdMembersAnnotation.
func ParseMembers(value string) ([]etcd.MemberID, error) {
	if value == "" {
		return nil, nil
	}

	var out []etcd.MemberID

	for text := range strings.SplitSeq(value, ",") {
		id, err := etcd.ParseMemberID(strings.TrimSpace(text))
		if err != nil {
			return nil, err
		}

		out = append(out, id)
	}

	return out, nil
}

// FormatMembers appends a member to the value of EtcdMembersAnnotation, keeping only the most recent ones.
func FormatMembers(recorded []etcd.MemberID, member etcd.MemberID) string {
	const most = 8

	all := append(slices.DeleteFunc(slices.Clone(recorded), func(id etcd.MemberID) bool { return id == member }), member)
	all = all[max(0, len(all)-most):]

	return strings.Join(xslices.Map(all, etcd.MemberID.String), ",")
}

func deletionOf(machine *clusterv1.Machine) *Deletion {
	d := &Deletion{Since: machine.DeletionTimestamp.Time}

	if c := meta.FindStatusCondition(machine.Status.Conditions, clusterv1.MachineDeletingCondition); c != nil && c.Status == metav1.ConditionTrue {
		d.Stage = c.Reason
		d.AtHook = c.Reason == clusterv1.MachineDeletingWaitingForPreTerminateHookReason
	}

	return d
}

// CanonicalIPs returns the IP addresses among some addresses, sorted and in one notation.
func CanonicalIPs(addresses []string) []string {
	var out []string

	for _, address := range addresses {
		if parsed, err := netip.ParseAddr(address); err == nil {
			out = append(out, parsed.Unmap().String())
		}
	}

	slices.Sort(out)

	return slices.Compact(out)
}

func hasAnnotation(machine *clusterv1.Machine, annotation string) bool {
	_, ok := machine.Annotations[annotation]

	return ok
}
