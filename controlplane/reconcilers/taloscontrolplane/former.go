// SPDX-License-Identifier: Apache-2.0

package taloscontrolplane

import (
	"context"
	"slices"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/talos"
	"github.com/maesh-dev/ichor/internal/core/controlplane"
	"github.com/maesh-dev/ichor/internal/core/former"
)

// recordFormerMembers adds the selected Machines to the control plane's list of former etcd members, which package
// formermembers watches. It is called before a node that keeps its etcd data stops being a member.
func (r actor) recordFormerMembers(ctx context.Context, seen *observation, selects func(*controlplane.Machine) bool) error {
	listed, _ := former.Read(seen.controlPlane.Annotations) // an invalid list is replaced
	members := listed

	for i, m := range seen.machines {
		if known := &seen.snapshot.Machines[i]; len(known.RecordedMembers) > 0 && selects(known) {
			member := former.Of(m.object, new(talos.MachineOf(m.object)).KnownAddresses(), known.RecordedMembers, seen.snapshot.Now)
			member.Restore = seen.snapshot.ControlPlane.HeldForRestore
			member.Container = seen.controlPlane.Spec.TalosConfigSpec.Platform == bootstrapv1.PlatformContainer
			members = members.With(member)
		}
	}

	if slices.EqualFunc(listed, members, func(a, b former.Member) bool { return a.Machine == b.Machine }) {
		return nil
	}

	return r.changeControlPlane(ctx, seen, func(tcp *controlplanev1.TalosControlPlane) { members.Store(&tcp.ObjectMeta) })
}

func (r actor) removeEtcdMember(ctx context.Context, seen *observation, action controlplane.RemoveEtcdMember) error {
	if err := r.recordFormerMembers(ctx, seen, func(m *controlplane.Machine) bool { return m.Name == action.Machine }); err != nil {
		return err
	}

	return seen.nodes.RemoveEtcdMember(ctx, action.Through, action.Member, seen.checked)
}
