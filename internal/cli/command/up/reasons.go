// SPDX-License-Identifier: Apache-2.0

package up

import (
	"strings"

	"github.com/siderolabs/gen/xslices"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/reasons"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// lineFor returns the line for a controller's reason and message. m is nil for a pool.
func lineFor(step, reason, message string, m *clusterv1.Machine) line {
	row := reasons.Of(reason)
	l := line{step: step, detail: message, manual: row.AdvisesEdit, activity: activityOf(reason)}

	if row.AdvisesDeletion && m != nil && replaceable(m) {
		l.detail += ". As a last resort, to delete and replace the Machine, run " + prose.Command("replace", m.Name)
	}

	return l
}

// replaceable reports whether to advise replacing a Machine: it needs an owner, and must not be an etcd member.
func replaceable(m *clusterv1.Machine) bool {
	hasEtcd := util.IsControlPlaneMachine(m) && m.Status.NodeRef.IsDefined()

	return metav1.GetControllerOf(m) != nil && !hasEtcd
}

// controlPlaneLine returns the line for status.plan. It advises replacing a Machine only before etcd is initialized.
func controlPlaneLine(tcp *controlplanev1.TalosControlPlane, machines []*clusterv1.Machine) line {
	plan := tcp.Status.Plan
	l := lineFor("", plan.Reason, plan.Message, nil)
	commands := xslices.Map(machines, func(m *clusterv1.Machine) string { return prose.Command("replace", m.Name) })

	if reasons.Of(plan.Reason).AdvisesDeletion && !ptr.Deref(tcp.Status.Initialization.ControlPlaneInitialized, false) && len(commands) > 0 {
		l.detail += ". As a last resort, to delete and replace a Machine, run " + strings.Join(commands, " or ")
	}

	return l
}

func activityOf(reason string) activity {
	switch row := reasons.Of(reason); {
	case row.Class == reasons.NeedsUser, row.Scheduled: // A run does not wait for a scheduled time.
		return blocked
	case row.Secondary:
		return waiting
	default:
		return working
	}
}
