// SPDX-License-Identifier: Apache-2.0

package up

import (
	"context"
	"slices"
	"strings"
	"time"

	eventsv1 "k8s.io/api/events/v1"
	"k8s.io/utils/ptr"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util/conditions"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
	"github.com/maesh-dev/ichor/internal/cli/load/manifest"
)

// unaskedReasons are those of the events about what Ichor does to etcd by itself. No line shows that: it is too brief.
var unaskedReasons = []string{"FormerMemberStopped", "FormerMemberErased", controlplanev1.PlanDefragmentingReason}

// newsAge is how long an event is news. A recorder stores the repeats of an event minutes after the last one.
const newsAge = 2 * time.Minute

// printUnasked prints what happens to etcd without an edit of the folder: an alarm, the events, and why a member waits.
func (f *follower) printUnasked(ctx context.Context, s snapshot) {
	f.printChange("Alarm", s.etcdAlarm())

	events := &eventsv1.EventList{}
	_ = f.run.client.List(ctx, events, client.InNamespace(s.cluster.Namespace)) // The next poll lists them again.

	for _, note := range f.newNotes(events.Items) {
		delete(f.printed, "etcd") // The same can happen twice.
		f.printChange("etcd", note)
	}

	f.printChange("New member", s.memberWait())
}

// printChange prints a controller's message, unless it is the last one under that name. "" ends the last one.
func (f *follower) printChange(name, message string) {
	if message == "" {
		delete(f.printed, name)

		return
	}

	f.print(name, f.run.forFolder(f.run.latest.hostNamer()(message)))
}

// newNotes returns the texts of the unasked events that have happened in this run since the last call, oldest first.
func (f *follower) newNotes(events []eventsv1.Event) (notes []string) {
	slices.SortStableFunc(events, func(a, b eventsv1.Event) int { return lastSeen(&a).Compare(lastSeen(&b)) })

	for i := range events {
		event := &events[i]
		seen := lastSeen(event)
		isNew := seen.After(f.started) && seen.After(f.noted[event.Name]) && time.Since(seen) < newsAge

		if isNew && slices.Contains(unaskedReasons, event.Reason) {
			f.noted[event.Name] = seen
			notes = append(notes, event.Note)
		}
	}

	return notes
}

func lastSeen(event *eventsv1.Event) time.Time {
	if event.Series != nil {
		return event.Series.LastObservedTime.Time
	}

	return event.EventTime.Time
}

// etcdAlarm returns the message about etcd's health if it names an alarm, or "".
func (s snapshot) etcdAlarm() string {
	message := conditions.GetMessage(&s.controlPlane, controlplanev1.EtcdClusterHealthyCondition)
	if !strings.Contains(message, "the alarm ") {
		return ""
	}

	return message
}

// memberWait returns why the control plane lacks a member, or "". The hosts' lines cover a cluster's first member.
func (s snapshot) memberWait() string {
	if !ptr.Deref(s.controlPlane.Status.Initialization.ControlPlaneInitialized, false) {
		return ""
	}

	members := s.machinesOf(manifest.Ref{Kind: kindControlPlane})

	for _, m := range members {
		if m.Labels[infrastructurev1.HostLabel] == "" {
			return conditions.GetMessage(m, clusterv1.MachineInfrastructureReadyCondition)
		}
	}

	plan := s.controlPlane.Status.Plan
	missing := len(members) < int(ptr.Deref(s.controlPlane.Spec.Replicas, 1))

	if !missing || plan.Reason == controlplanev1.PlanUpToDateReason || s.lostQuorum() != "" {
		return ""
	}

	return plan.Message
}
