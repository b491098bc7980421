// SPDX-License-Identifier: Apache-2.0

package carotation

import (
	"cmp"
	"fmt"
	"slices"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/schedule"
	"github.com/maesh-dev/ichor/internal/core/secrets"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// Rotation is what Decide needs besides the Cluster.
type Rotation struct {
	State secrets.CARotation

	// CA is the one that is being rotated, or is next. Request is the value in spec.rotate that requests that.
	CA      secrets.CA
	Request string

	// BundleObstacle is why one of the cluster's Secrets must not get a new CA, with the remedy.
	BundleObstacle string

	// OnDelete is true if the control plane has that rollout strategy.
	OnDelete bool

	// Uncovered names the Machines and MachinePools that node operations do not cover.
	Uncovered []string

	// Unmanaged names the Talos Nodes that have no Machine.
	Unmanaged []string

	// TalosconfigDue is true until the talosconfig Secret has the credentials of the current phase.
	TalosconfigDue bool

	// KubeconfigDue is the same for the kubeconfig Secret. SelfHosted is true if the manager runs in the cluster.
	KubeconfigDue, SelfHosted bool

	// Pods reads what the cluster's pods trust. Only a Kubernetes CA rotation calls it, from CAIssue on.
	Pods func() Pods

	// Trust queries all nodes, by Machine. It is called only if nothing else holds the phase.
	Trust func() map[string]Trust
}

// Trust is what the Talos API or the Kubernetes components of a node work with. CAs are identified by their fingerprints.
type Trust struct {
	// Unreachable is why the node could not be queried.
	Unreachable string

	// Issuer has signed the node's certificate. Accepted are the CAs whose client certificates it accepts.
	Issuer   string
	Accepted []string

	// SignedKubelet is true if the kubelet has its serving certificate signed by the Kubernetes CA.
	SignedKubelet bool
}

// Next returns the rotation that is running, or else the first one that a TalosControlPlane requests, or nil.
func Next(state secrets.CARotation, tcp *controlplanev1.TalosControlPlane) *Rotation {
	for _, ca := range secrets.RotatableCAs() {
		rotation := &Rotation{State: state, CA: ca, Request: ca.RequestedBy(tcp)}
		if state.Rotates(ca) || (!state.Running() && rotation.Pending()) {
			return rotation
		}
	}

	return nil
}

// Pending reports whether a rotation is running or requested.
func (r *Rotation) Pending() bool {
	return r.State.Rotates(r.CA) || (r.Request != "" && r.Request != r.State.RequestFor(r.CA))
}

// Decision is the next step of a rotation. The zero value means that none is pending.
type Decision struct {
	// Advance is true if the rotation starts, enters its next phase or finishes now.
	Advance bool

	// Restart lists the workloads whose pods are to be replaced now.
	Restart []nodeops.Workload

	// Phase and Warning are for the plan. They are empty until the rotation runs.
	Phase, Warning string

	// Blocker reports the phase, and what it waits for.
	nodeops.Blocker
}

var phaseDescriptions = map[secrets.CAPhase]string{
	"":               "has not started",
	secrets.CAAccept: "is in phase 1 of 3 (accept the new CA)",
	secrets.CAIssue:  "is in phase 2 of 3 (issue from the new CA)",
	secrets.CADrop:   "is in phase 3 of 3 (drop the old CA)",
}

func describePhase(ca secrets.CA, phase secrets.CAPhase) string {
	return "The rotation of the " + ca.String() + " " + phaseDescriptions[phase]
}

// Describe reports the phase of a stored rotation.
func Describe(state secrets.CARotation) string {
	const finished = "The rotation of the %s has finished. Download the %s, and back up the secrets bundle again"

	switch {
	case state.Rotates(secrets.KubernetesCA) && state.Phase == secrets.CAIssue && !state.AwaitsSwitch(): // all API servers use the new CA
		return describePhase(state.CA, state.Phase) + ", and restarts the pods in kube-system"
	case state.Running():
		return describePhase(state.CA, state.Phase)
	case state.CA == secrets.KubernetesCA:
		return prose.JoinNonEmpty(". ", fmt.Sprintf(finished, state.CA, "kubeconfig"), stalePodsWarning(state))
	default:
		return fmt.Sprintf(finished, state.CA, "talosconfig")
	}
}

// awaited returns what must happen before a rotation starts or ends a phase, worded to follow "waiting for", or "".
func awaited(c *schedule.Input, r *Rotation) string {
	// Every Machine must have the current phase's config, including those that have yet to boot.
	if unsettled := pendingMachines(c); unsettled != "" {
		return unsettled
	}

	// Unmanaged Nodes block only the start, because a rotation cannot be canceled.
	starting := !r.State.Running()

	switch {
	case c.Disconnected && (starting || r.CA == secrets.KubernetesCA):
		return "the workload cluster's API server"
	case starting && len(r.Unmanaged) > 0:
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

// Decide decides whether a CA rotation starts or enters its next phase, and otherwise what it waits for. Ordinary
// config changes bring each phase to the nodes. The input must have its Verdict, and assessments for the stored phase.
func Decide(c *schedule.Input, r *Rotation) Decision {
	if !r.Pending() {
		return Decision{}
	}

	decision := decide(c, r)
	decision.Message = describePhase(r.CA, r.State.Phase) + ": " + decision.Message

	if r.State.Running() {
		decision.Phase = Describe(r.State)
		decision.Warning = stalePodsWarning(r.State)
	}

	return decision
}

// decide returns the first obstacle or wait of a pending rotation, or else the decision to advance it.
func decide(c *schedule.Input, r *Rotation) Decision {
	if obstacle := rotationObstacle(c, r); obstacle != "" {
		return blocked(obstacle)
	}

	// Once the API servers use the new CA, running pods cannot reach them. Their restart therefore comes before any other wait.
	switched := !r.State.AwaitsSwitch() || controlPlaneUpdated(c)
	if r.CA == secrets.KubernetesCA && r.State.Phase == secrets.CAIssue && switched {
		if decision := r.Pods().decide(r.State, c.Now); decision.Blocks() {
			return decision
		}
	}

	if what := awaited(c, r); what != "" {
		return waitingFor(what)
	}

	trust := r.Trust()

	if obstacle := signedKubeletObstacle(c, r, trust); obstacle != "" {
		return blocked(obstacle)
	}

	// A node that has the config may not have the certificates yet.
	if what := laggingNodes(c, r.State, trust); what != "" {
		return waitingFor(what)
	}

	return advancing("all nodes are ready")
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

// rotationObstacle returns why the rotation could never finish, with the remedy.
func rotationObstacle(c *schedule.Input, r *Rotation) string {
	if len(r.Uncovered) > 0 {
		return "it cannot reach the nodes of " + prose.Names(r.Uncovered) + ", which node operations do not cover; delete them, or replace them with MachineDeployments"
	}

	if r.SelfHosted {
		return "Ichor runs in this cluster, and would lose the Kubernetes API like every other pod; move the Cluster to another management cluster first"
	}

	if r.OnDelete {
		return "spec.rollout.strategy.type is OnDelete, so no control-plane node is changed in place; choose another type until it has finished"
	}

	var obstacles []string

	for i := range c.Machines {
		if obstacle := inPlaceObstacle(&c.Machines[i].Settings); obstacle != "" {
			obstacles = append(obstacles, "it must change the config of Machine "+c.Machines[i].Name+", but "+obstacle)
		}
	}

	if len(obstacles) > 0 {
		return slices.Min(obstacles)
	}

	return r.BundleObstacle
}

// inPlaceObstacle returns why the settings keep Ichor from changing a node's config, or "". Locks and pauses do not
// count, because they only delay that.
func inPlaceObstacle(settings *nodeops.Settings) string {
	switch hold := settings.Prohibition; {
	case settings.Replace:
		return "pool " + settings.Pool + " has strategy Replace; remove that setting until the rotation has finished"
	case hold.Reason == controlplanev1.PlanOnlyReason, hold.Reason == controlplanev1.NodeOperationsDisabledReason:
		return hold.Message
	case settings.ReportConfig:
		return "configChanges is Report in spec.nodeOperations of the TalosControlPlane; set it to Apply"
	default:
		return ""
	}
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
	case len(c.Machines) == 0:
		return "the Cluster to have Machines"
	case len(problems) > 0:
		return prose.Named(problems)
	case len(working) > 0:
		return "operations on " + prose.Names(working)
	default:
		return ""
	}
}

// laggingNodes describes the nodes whose certificates do not match the current phase yet, or returns "".
func laggingNodes(c *schedule.Input, state secrets.CARotation, all map[string]Trust) string {
	var problems []string

	for i := range c.Machines {
		trust := all[c.Machines[i].Name]

		if problem := cmp.Or(trust.Unreachable, trust.lag(state)); problem != "" {
			problems = append(problems, "Machine "+c.Machines[i].Name+": "+problem)
		}
	}

	return prose.Named(problems)
}

// lag returns what the node lacks for the current phase, or "".
func (t Trust) lag(state secrets.CARotation) string {
	const remedy = "; if that lasts, check that the node reaches trustd on the control-plane nodes, or reboot the node"

	switch {
	case state.Rotates(secrets.KubernetesCA):
		return t.kubernetesLag(state)
	case len(t.Accepted) == 0:
		return "its Talos API reports no certificates"
	case state.Phase == secrets.CAAccept && !slices.Contains(t.Accepted, state.New):
		return "its Talos API does not accept the new CA yet" + remedy
	case state.Phase == secrets.CAIssue && t.Issuer != state.New:
		return "its Talos API has no certificate from the new CA yet" + remedy
	case state.Phase == secrets.CADrop && state.HasReplaced(t.Accepted):
		return "its Talos API still accepts the old CA. If the Secret in spec.acceptedCAsSecretRef of the TalosClusterConfig has that CA, remove it there" + remedy
	default:
		return ""
	}
}

// AddToPlan adds a CA rotation, or a mismatch of CAs, to the plan. The rotation sets the reason only if the nodes are
// all up to date.
func AddToPlan(p schedule.Plan, c *schedule.Input, decision Decision) schedule.Plan {
	p.CARotation = decision.Phase

	if decision.Warning != "" {
		p.Warnings = append(p.Warnings, decision.Warning)
	}

	switch {
	case hasOtherCA(c):
		p.Reason = controlplanev1.TalosCAMismatchReason
		p.Message = "All control-plane nodes have certificates from a different Talos CA than the one in the cluster's secrets bundle, as after " +
			"talosctl rotate-ca. Do not delete any Machine: put the CA of the nodes into the bundle, as docs/secrets.md describes"
	case !decision.Blocks(): // no rotation is pending
	case p.Reason == controlplanev1.PlanUpToDateReason:
		p.Reason = decision.Reason
		p.Message = decision.Message
	default:
		p.Message += ". " + decision.Message
	}

	return p
}

// hasOtherCA reports whether all joined control-plane nodes have a certificate from another CA than the cluster's.
func hasOtherCA(c *schedule.Input) bool {
	joined := func(m nodeops.Machine) bool { return m.ControlPlane && !m.Unjoined && !m.Deleting }
	hasClusterCA := func(m nodeops.Machine) bool { return joined(m) && !m.OtherCA }

	return slices.ContainsFunc(c.Machines, joined) && !slices.ContainsFunc(c.Machines, hasClusterCA)
}
