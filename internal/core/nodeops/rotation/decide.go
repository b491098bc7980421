// SPDX-License-Identifier: Apache-2.0

package rotation

import (
	"slices"

	"github.com/siderolabs/gen/xslices"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/apiendpoint"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/schedule"
	"github.com/maesh-dev/ichor/internal/core/phases"
	"github.com/maesh-dev/ichor/internal/core/secrets"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// Rotation is what Decide needs besides the Cluster.
type Rotation struct {
	// Subjects are those that are being replaced, or are next.
	Subjects []secrets.Subject

	// State is that of the secrets, and Move that of the endpoint. Wanted is the endpoint in the Cluster's spec.
	State  secrets.Rotation
	Move   apiendpoint.Record
	Wanted clusterv1.APIEndpoint

	// BundleObstacle is why one of the cluster's Secrets must not be changed, with the remedy.
	BundleObstacle string

	// OnDelete is true if the control plane has that rollout strategy, and KeyDocuments if the user supplies those.
	OnDelete, KeyDocuments bool

	// Infrastructure is the kind of the infrastructure cluster.
	Infrastructure string

	// Uncovered names the Machines and MachinePools that node operations do not cover.
	Uncovered []string

	// Unmanaged names the Talos Nodes that have no Machine, and Retained the TalosHosts that keep the cluster's secrets.
	Unmanaged, Retained []string

	// TalosconfigDue is true until the talosconfig Secret has the credentials of the current phase.
	TalosconfigDue bool

	// KubeconfigDue is the same for the kubeconfig Secret. SelfHosted is true if the manager runs in the cluster.
	KubeconfigDue, SelfHosted bool

	// Pods reads what the cluster's pods trust. Only a Kubernetes CA rotation calls it, from Issue on.
	Pods func() Pods

	// Trust queries all nodes, by Machine. It is called only if nothing else holds the phase of a CA.
	Trust func() map[string]Trust

	// Unserved returns why the wanted endpoint does not lead to this cluster, or "".
	Unserved func() string
}

// Has reports whether the rotation replaces a subject.
func (r *Rotation) Has(subject secrets.Subject) bool { return slices.Contains(r.Subjects, subject) }

func (r *Rotation) progress() phases.Progress {
	if r.Has(secrets.Endpoint) {
		return r.Move.Progress
	}

	return r.State.Progress
}

// Candidates returns the subjects of the running rotation of secrets. If there is none, it returns those of each that
// is due, in order, and then the endpoint if that has to move. The first that is not blocked is next.
func Candidates(c *schedule.Input, r *Rotation, tcp *controlplanev1.TalosControlPlane) (candidates [][]secrets.Subject) {
	if r.State.Running() {
		return [][]secrets.Subject{r.State.Subjects()}
	}

	var together []secrets.Subject

	if r.State.Restored {
		candidates = append(candidates, []secrets.Subject{secrets.RestoredData})
	}

	for _, subject := range xslices.Filter(secrets.All(), func(s secrets.Subject) bool { return r.State.Awaits(s, tcp) }) {
		if slices.Contains(secrets.Keys(), subject) && r.subjectObstacle(c, subject) == "" {
			together = append(together, subject)
		} else {
			candidates = append(candidates, []secrets.Subject{subject})
		}
	}

	if len(together) > 0 {
		candidates = append(candidates, together)
	}

	if r.Move.Running() || (r.Wanted.IsValid() && r.Move.Differs(r.Wanted)) {
		candidates = append(candidates, []secrets.Subject{secrets.Endpoint})
	}

	return candidates
}

// EndpointToRecord returns the URL to record as in use. That is the wanted one once all control-plane nodes have it, and
// it works. So a mistake in a new cluster, or an edit from before the first record, starts no move. Without a control
// plane there is nothing to move, and the wanted one applies at once.
func EndpointToRecord(c *schedule.Input, move apiendpoint.Record, wanted clusterv1.APIEndpoint) string {
	var found []string

	for i := range c.Machines {
		if m := &c.Machines[i]; m.ControlPlane {
			found = append(found, m.Assessment.Endpoint)
		}
	}

	switch found = slices.Compact(found); {
	case move.Running():
		return move.InUse
	case len(found) == 0 && move.Differs(wanted):
		return ""
	case len(found) == 1 && found[0] != "" && apiendpoint.Spells(found[0], wanted) && !c.Disconnected:
		return found[0]
	default:
		return move.InUse
	}
}

// Decision is the next step of a rotation. The zero value means that none is pending.
type Decision struct {
	// Advance is true if the rotation starts, enters its next phase or finishes now. With TurnBack, a move turns back instead.
	Advance, TurnBack bool

	// Task is to be performed now.
	Task phases.Task

	// Restart lists the workloads whose pods are to be replaced now.
	Restart []nodeops.Workload

	// Phase and Warning are for the plan. They are empty until the rotation runs.
	Phase, Warning string

	// Blocker reports the phase, and what it waits for.
	nodeops.Blocker
}

// NeedsUser reports whether the rotation is blocked.
func (d Decision) NeedsUser() bool {
	return d.Reason == controlplanev1.CARotationBlockedReason || d.Reason == controlplanev1.EndpointMoveBlockedReason
}

// Decide decides whether a rotation starts or enters its next phase, and otherwise what it waits for. Ordinary config
// changes bring each phase to the nodes. The input must have its Verdict, and assessments for the stored phase.
func Decide(c *schedule.Input, r *Rotation) Decision { return r.report(decide(c, r)) }

// Waits returns the Decision of a task that has not finished.
func (r *Rotation) Waits(what string, needsUser bool) Decision {
	if needsUser {
		return r.report(blocked(what))
	}

	return r.report(waitingFor(what))
}

// report adds the rotation's name and phase to a decision.
func (r *Rotation) report(decision Decision) Decision {
	decision.Message = r.describe() + ": " + decision.Message

	switch {
	case r.Has(secrets.Endpoint) && decision.NeedsUser():
		decision.Reason = controlplanev1.EndpointMoveBlockedReason
	case r.Has(secrets.Endpoint):
		decision.Reason = controlplanev1.MovingEndpointReason
	}

	switch {
	case !r.progress().Running():
	case r.Has(secrets.Endpoint):
		decision.Phase = r.describe()
	default:
		decision.Phase = Describe(r.State)
		decision.Warning = stalePodsWarning(r.State)
	}

	return decision
}

// decide returns the first obstacle or wait of a pending rotation, or else its next task, or the decision to advance it.
func decide(c *schedule.Input, r *Rotation) Decision {
	// The way back waits for nothing else, because the new endpoint may be what has failed.
	if r.Has(secrets.Endpoint) && r.Move.Abandons(r.Wanted) {
		return r.turnBack()
	}

	if obstacle := rotationObstacle(c, r); obstacle != "" {
		return blocked(obstacle)
	}

	// Once the API servers use the new CA, running pods cannot reach them. Their restart therefore comes before any other wait.
	switched := !r.State.AwaitsSwitch() || controlPlaneUpdated(c)
	if r.Has(secrets.KubernetesCA) && r.State.Phase == phases.Issue && switched {
		if decision := r.Pods().decide(r.State, c.Now); decision.Blocks() {
			return decision
		}
	}

	if what := awaited(c, r); what != "" {
		return waitingFor(what)
	}

	if decision := r.checkNodes(c); decision.Blocks() {
		return decision
	}

	if task := r.nextTask(); task != "" {
		decision := waitingFor(taskWords[task])
		decision.Task = task

		return decision
	}

	return advancing("all nodes are ready")
}

func (r *Rotation) turnBack() Decision {
	if r.Move.Phase == phases.Issue {
		if why := r.Unserved(); why != "" {
			return blocked("it cannot go back, because " + why)
		}
	}

	decision := advancing("the edit has been reverted")
	decision.TurnBack = true

	return decision
}

// checkNodes reads what the configs do not show.
func (r *Rotation) checkNodes(c *schedule.Input) Decision {
	if r.Has(secrets.Endpoint) && !r.Move.Running() {
		if why := r.Unserved(); why != "" {
			return blocked(why + "; make it lead to the API servers, or revert the edit")
		}
	}

	if !slices.ContainsFunc(secrets.CAs(), r.Has) {
		return Decision{}
	}

	trust := r.Trust()
	if obstacle := signedKubeletObstacle(c, r, trust); obstacle != "" {
		return blocked(obstacle)
	}

	// A node that has the config may not have the certificates yet.
	if what := laggingNodes(c, r.State, trust); what != "" {
		return waitingFor(what)
	}

	return Decision{}
}

// awaited returns what must happen before a rotation starts or ends a phase, worded to follow "waiting for", or "".
func awaited(c *schedule.Input, r *Rotation) string {
	// Every Machine must have the current phase's config, including those that have yet to boot.
	if unsettled := pendingMachines(c); unsettled != "" {
		return unsettled
	}

	// Unmanaged Nodes block only the start, because a rotation cannot be canceled.
	starting := !r.progress().Running()

	switch {
	case c.Disconnected && (starting || !r.Has(secrets.TalosCA)):
		return "the workload cluster's API server"
	case starting && len(r.Unmanaged) > 0 && !r.Has(secrets.RestoredData):
		return "you to adopt or delete the Nodes that have no Machine, which the rotation would make unreachable: " + prose.Names(r.Unmanaged)
	case c.Verdict.Watching: // the next phase changes all configs, after which that change could not be taken back
		return "the watch period of the last config change to end"
	case r.TalosconfigDue: // otherwise, the next phase could lock its users out
		return "the bootstrap provider to renew the talosconfig Secret"
	case r.KubeconfigDue: // likewise
		return "the CA Secret and the kubeconfig Secret to be renewed"
	default:
		return unavailableNodes(c, r)
	}
}

func blocked(obstacle string) Decision {
	return Decision{Blocker: nodeops.Blocked(controlplanev1.CARotationBlockedReason, "%s", obstacle)}
}

func waitingFor(what string) Decision {
	return Decision{Blocker: nodeops.Blocked(controlplanev1.CARotationInProgressReason, "waiting for %s", what)}
}

func advancing(why string) Decision {
	return Decision{Advance: true, Blocker: nodeops.Blocked(controlplanev1.CARotationInProgressReason, "%s", why)}
}

// pendingMachines describes the Machines that do not have the current phase's config yet, or returns "". It prefers
// those with a problem to those that are only waiting or working.
func pendingMachines(c *schedule.Input) string {
	var problems, working []string

	for i := range c.Machines {
		switch m := &c.Machines[i]; {
		case m.Deleting:
			problems = append(problems, "Machine "+m.Name+": it is being deleted")
		case m.State.Failure.Kind == nodeops.KindConfig:
			problems = append(problems, "Machine "+m.Name+": its config change has failed, and its row in the plan has the cause and the remedy")
		case !m.Assessment.InSync && m.Assessment.Problem.Blocks():
			problems = append(problems, "Machine "+m.Name+": "+m.Assessment.Problem.Message)
		case !m.Assessment.InSync, m.Leased, m.Work().Pending():
			working = append(working, m.Name)
		}
	}

	switch {
	case !slices.ContainsFunc(c.Machines, func(m nodeops.Machine) bool { return m.ControlPlane }): // a former member may still respond
		return "the Cluster to have control-plane Machines"
	case len(problems) > 0:
		return prose.Named(problems)
	case len(working) > 0:
		return "operations on " + prose.Names(working)
	default:
		return ""
	}
}
