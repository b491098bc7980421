// SPDX-License-Identifier: Apache-2.0

package scheduler

import (
	"context"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util"
	"sigs.k8s.io/cluster-api/util/conditions"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/disruption"
	"github.com/maesh-dev/ichor/internal/adapter/workload"
	"github.com/maesh-dev/ichor/internal/controller/nodeoperations/scope"
	"github.com/maesh-dev/ichor/internal/controller/objects"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/schedule"
	"github.com/maesh-dev/ichor/internal/core/storage"
)

func checkGates(ctx context.Context, s *scope.Scope, gates []controlplanev1.Gate) nodeops.Blocker {
	if len(gates) == 0 {
		return nodeops.Blocker{}
	}

	live, err := s.WorkloadClient(ctx)
	if err != nil {
		return nodeops.Blocked(controlplanev1.GateClosedReason, "gate %s is closed because the workload cluster is unreachable", gates[0].Name)
	}

	return workload.CheckGates(ctx, live, gates)
}

// gatesOpenAt returns when the gates were last seen open. It returns the zero time if the annotation is missing or invalid.
func gatesOpenAt(tcp *controlplanev1.TalosControlPlane) time.Time {
	recorded, _ := time.Parse(time.RFC3339Nano, tcp.Annotations[controlplanev1.GatesOpenAnnotation])

	return recorded
}

// readGates evaluates the gates. When it first finds them open, ever or since a config change, it stores the time on
// the TalosControlPlane. If they close later, the changes after that time are the possible causes.
func (s *pass) readGates(ctx context.Context, v *clusterView) error {
	v.Checks.Gates = checkGates(ctx, s.Scope, v.Spec.Gates)

	firstUse := len(v.Spec.Gates) > 0 && v.GatesOpenAt.IsZero()
	if worthRecording := firstUse || v.AwaitsOpenGates(); v.Checks.Gates.Blocks() || !worthRecording {
		return nil
	}

	return s.AnnotateTCP(ctx, controlplanev1.GatesOpenAnnotation, v.Now.UTC().Format(time.RFC3339Nano))
}

// holdDeletions keeps a pre-drain deletion hook on all Machines while any gate has deletions: Hold. It removes the hook
// from deleted Machines one at a time, so that the gates reflect one removal before the next.
func holdDeletions(ctx context.Context, s *scope.Scope, v *clusterView) error {
	gates := slices.DeleteFunc(slices.Clone(v.Spec.Gates), func(g controlplanev1.Gate) bool { return g.Deletions != controlplanev1.HoldDeletions })
	wanted := len(gates) > 0 && !s.Deleting()

	var waiting []schedule.Deletion

	for i := range v.allMachines {
		m := &v.allMachines[i]
		deleted := !m.DeletionTimestamp.IsZero()
		provisioned := m.Spec.ProviderID != "" // a Machine that never had a node need not wait

		if wanted && deleted && provisioned {
			waiting = append(waiting, deletionOf(m, v.lease))
		} else if err := setDeletionHook(ctx, s.Client, m, controlplanev1.GatesHookAnnotation, wanted && !deleted); err != nil {
			return err
		}
	}

	return releaseDeletion(ctx, s, v, gates, waiting)
}

// DeletionBlocker returns what the deletion of a Machine waits for, before or after it has begun. It prefers the storage
// condition, which explains the wait, to Cluster API's Deleting condition, which only names the deletion hook.
func DeletionBlocker(m *clusterv1.Machine) nodeops.Blocker {
	if m.DeletionTimestamp.IsZero() {
		held := controlplanev1.MachineDeletionAllowedCondition

		return nodeops.Blocker{Reason: conditions.GetReason(m, held), Message: storage.BriefHold(m, conditions.GetMessage(m, held))}
	}

	if hold := storage.Hold(m); hold != nil {
		return nodeops.Blocker{Reason: hold.Reason, Message: storage.BriefHold(m, hold.Message)}
	}

	return nodeops.Blocker{Reason: controlplanev1.PlanMachineDeletingReason, Message: conditions.GetMessage(m, clusterv1.MachineDeletingCondition)}
}

// deletionOf describes a Machine that is being deleted, for schedule.FirstDeletion.
func deletionOf(m *clusterv1.Machine, lease *disruption.Lease) schedule.Deletion {
	notReady := !conditions.IsTrue(m, clusterv1.MachineNodeReadyCondition)

	return schedule.Deletion{
		Machine: m.Name, HasGatesHook: metav1.HasAnnotation(m.ObjectMeta, controlplanev1.GatesHookAnnotation),
		Leased:       lease.Entries[m.Name].Operation == disruption.Deletion,
		NeedsLease:   util.IsControlPlaneMachine(m) || metav1.HasAnnotation(m.ObjectMeta, controlplanev1.StoragePreDrainHookAnnotation),
		NodeNotReady: notReady,
		Unhealthy:    notReady && conditions.IsFalse(m, clusterv1.MachineHealthCheckSucceededCondition),
	}
}

// releaseDeletion removes the gates' deletion hook from the next of the waiting Machines, once the gates are open and
// no other deletion or reboot is running. Until then, it records the blocker in v, so that the plan shows it.
func releaseDeletion(ctx context.Context, s *scope.Scope, v *clusterView, gates []controlplanev1.Gate, waiting []schedule.Deletion) error {
	var rebooting string

	for i := range v.Machines {
		if m := &v.Machines[i]; m.Leased && !m.Deleting && m.Work().Reboots() {
			rebooting = max(rebooting, m.Name) // any one will do, as long as the message is stable
		}
	}

	next, decision := schedule.FirstDeletion(waiting, rebooting, nodeops.Blocker{})
	if next == "" {
		return nil
	}

	checked := s.Clock.Now()

	if !decision.Blocks() { // only now are the gates worth reading
		_, decision = schedule.FirstDeletion(waiting, rebooting, checkGates(ctx, s, gates))
	}

	blocker := decision.Blocker
	if !blocker.Blocks() {
		return objects.UnlessExpired(ctx, s.Clock, checked, func(ctx context.Context) error {
			return setDeletionHook(ctx, s.Client, v.machineByName[next], controlplanev1.GatesHookAnnotation, false)
		})
	}

	for i := range v.Machines {
		if m := &v.Machines[i]; m.Name == next && m.Deletion.Reason == controlplanev1.PlanMachineDeletingReason {
			m.Deletion = blocker // this replaces only the generic reason
		}
	}

	v.heldDeletion = nodeops.Blocked(blocker.Reason, "Waiting to delete Machine %s: %s. To delete it anyway, remove its annotation %s",
		next, blocker.Message, controlplanev1.GatesHookAnnotation)

	return nil
}

func setDeletionHook(ctx context.Context, c client.Client, machine *clusterv1.Machine, hook string, wanted bool) error {
	if metav1.HasAnnotation(machine.ObjectMeta, hook) == wanted {
		return nil
	}

	changed := machine.DeepCopy()
	delete(changed.Annotations, hook)

	if wanted {
		metav1.SetMetaDataAnnotation(&changed.ObjectMeta, hook, "")
	}

	return client.IgnoreNotFound(c.Patch(ctx, changed, objects.IfUnchanged(machine)))
}

// dropAfterRebootHooks removes the deletion hooks that wait for after-reboot Jobs. A deleted Cluster runs no such Job.
func dropAfterRebootHooks(ctx context.Context, c client.Client, machines []clusterv1.Machine) error {
	for i := range machines {
		if err := setDeletionHook(ctx, c, &machines[i], controlplanev1.AfterRebootHookAnnotation, false); err != nil {
			return err
		}
	}

	return nil
}
