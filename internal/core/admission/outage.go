// SPDX-License-Identifier: Apache-2.0

package admission

import (
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
)

const (
	// OutageGrace is how long the last nodes have to return, once so many are back that a health check remediates again.
	OutageGrace = 10 * time.Minute

	// firstEvaluation is the age by which a new or moved health check has its conditions. They then show no outage.
	firstEvaluation = 30 * time.Second

	// reevaluation is how long a health check may take to notice that a Node is ready again.
	reevaluation = time.Minute
)

// AfterOutage blocks the remediation of a Machine that went down in an outage which exceeded the limit of its health
// check. The check's own timeout has run out during that outage, and so leaves the node no time to boot.
func AfterOutage(checks []clusterv1.MachineHealthCheck, machine *clusterv1.Machine, now time.Time) Blocker {
	ready := meta.FindStatusCondition(machine.Status.Conditions, clusterv1.MachineNodeReadyCondition)
	if ready == nil || !machine.Status.NodeRef.IsDefined() {
		return Blocker{}
	}

	if ready.Status == metav1.ConditionTrue {
		return afterReturn(machine, ready.LastTransitionTime.Time, now)
	}

	for i := range checks {
		check := &checks[i]

		allowed := meta.FindStatusCondition(check.Status.Conditions, clusterv1.MachineHealthCheckRemediationAllowedCondition)
		if allowed == nil || !slices.Contains(check.Status.Targets, machine.Name) {
			continue
		}

		// A check marks its Machines before it writes its own status.
		if allowed.Status != metav1.ConditionTrue {
			return Blocked(controlplanev1.MachineRemediationDeferredReason, "more Machines are unhealthy than MachineHealthCheck %s allows", check.Name)
		}

		ended := allowed.LastTransitionTime.Time
		downInOutage := ready.LastTransitionTime.Time.Before(ended) && ended.Sub(check.CreationTimestamp.Time) > firstEvaluation

		if until := ended.Add(OutageGrace); downInOutage && now.Before(until) {
			return Blocked(controlplanev1.MachineRemediationDeferredReason,
				"nodes are returning from an outage, and this one has until %s to do so", until.UTC().Format(time.RFC3339))
		}
	}

	return Blocker{}
}

// afterReturn blocks the remediation of a Machine whose health check has failed only before its Node became ready.
func afterReturn(machine *clusterv1.Machine, returned, now time.Time) Blocker {
	check := meta.FindStatusCondition(machine.Status.Conditions, clusterv1.MachineHealthCheckSucceededCondition)
	failedBefore := check != nil && check.Status == metav1.ConditionFalse && check.LastTransitionTime.Time.Before(returned)

	if failedBefore && now.Sub(returned) < reevaluation {
		return Blocked(controlplanev1.MachineRemediationDeferredReason, "its Node is ready again, and its health check has yet to see that")
	}

	return Blocker{}
}
