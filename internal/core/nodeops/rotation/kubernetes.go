// SPDX-License-Identifier: Apache-2.0

package rotation

import (
	"cmp"
	"slices"
	"time"

	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/schedule"
	"github.com/maesh-dev/ichor/internal/core/phases"
	"github.com/maesh-dev/ichor/internal/core/secrets"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// A pod reads the Kubernetes CA from the ConfigMap kube-root-ca.crt when it starts. Talos gives the controller manager
// only the issuing CA to publish there, so no pod ever trusts both. Source: Talos,
// controllers/k8s/render_secrets_static_pod.go.

// restartTimeout is how long a workload that restarts, or rejects that, holds the rotation. One that is broken for its
// own reasons must not keep a leaked kubeconfig valid, and dropping the old CA takes nothing more from a pod.
const restartTimeout = 5 * time.Minute

// Pods is what the pods of a workload cluster trust.
type Pods struct {
	// Unreadable is why the Kubernetes API could not be read.
	Unreadable string

	// Published are the fingerprints of the CAs that new pods get.
	Published []string

	System []SystemWorkload

	// FailingSince is when the first request to restart a workload failed.
	FailingSince map[nodeops.Workload]time.Time
}

// SystemWorkload is a DaemonSet or a Deployment in kube-system that replaces its pods when its template changes.
type SystemWorkload struct {
	nodeops.Workload

	HostNetwork bool

	// Restarted is when its last restart was requested. Complete is true if all its pods are available with the current template.
	Restarted time.Time
	Complete  bool
}

// decide returns the next step for the pods once the control plane has the new Kubernetes CA: wait until new pods get
// that CA, record the time of the switch, and restart the workloads in kube-system. Then it returns the zero value.
func (p Pods) decide(state secrets.Rotation, now time.Time) Decision {
	switch {
	case p.Unreadable != "":
		return waitingFor("the workload cluster's API server: " + p.Unreadable)
	case state.HasReplaced(p.Published): // new pods still get the old CA
		return waitingFor("the controller manager to publish the new CA in ConfigMap kube-system/kube-root-ca.crt")
	case state.AwaitsSwitch(): // advancing records the time of the switch
		return advancing("all API servers have the new CA")
	}

	return p.restart(state.Switched, now)
}

// restart returns the workloads in kube-system to restart or to wait for, now that the API servers have switched to the
// new CA. Each delays the rotation for at most restartTimeout. It returns the zero value once none is left.
func (p Pods) restart(switched, now time.Time) Decision {
	var (
		due   []nodeops.Workload
		names []string
	)

	delaysNextRound := false

	// There are two rounds. Workloads on the host network, such as kube-proxy and the CNI, go first, because other pods
	// need them to start and to be reached.
	for _, hostNetwork := range []bool{true, false} {
		for _, w := range p.System {
			givenUp := now.Sub(cmp.Or(p.FailingSince[w.Workload], now)) >= restartTimeout

			switch {
			case w.HostNetwork != hostNetwork, givenUp: // it belongs to the other round, or its restart keeps failing
			case w.Restarted.Before(switched): // it has yet to be restarted
				due = append(due, w.Workload)
				names = append(names, w.String())
				delaysNextRound = delaysNextRound || now.Sub(switched) < restartTimeout
			case !w.Complete && now.Sub(w.Restarted) < restartTimeout: // it is restarting
				names = append(names, w.String())
				delaysNextRound = true
			}
		}

		if delaysNextRound {
			break
		}
	}

	if len(names) == 0 {
		return Decision{}
	}

	decision := waitingFor("the restart of " + prose.Names(names))
	decision.Restart = due

	return decision
}

func stalePodsWarning(state secrets.Rotation) string {
	if state.StalePods == "" {
		return ""
	}

	return "Restart the pods that started with the old Kubernetes CA, if they use the Kubernetes API: " + state.StalePods +
		". To list those that remain, run " + prose.Command("rotate-ca", "--list-pods")
}

// controlPlaneUpdated reports whether there are control-plane Machines, and all are idle with their desired config.
func controlPlaneUpdated(c *schedule.Input) bool {
	isControlPlane := func(m nodeops.Machine) bool { return m.ControlPlane }
	lags := func(m nodeops.Machine) bool { return m.ControlPlane && (!m.Assessment.InSync || m.Leased) }

	return slices.ContainsFunc(c.Machines, isControlPlane) && !slices.ContainsFunc(c.Machines, lags)
}

// unavailableNodes describes the unavailable nodes, or returns "". Such a node's kubelet has not shown that it works with
// the current phase. The Talos CA does not concern it.
func unavailableNodes(c *schedule.Input, r *Rotation) string {
	var problems []string

	for i := range c.Machines {
		if m := &c.Machines[i]; m.Unavailable && !r.Has(secrets.TalosCA) {
			problems = append(problems, "Machine "+m.Name+": its node is unavailable")
		}
	}

	return prose.Named(problems)
}

// BeforeSwitch reports whether the Kubernetes CA is to be rotated, and no API server uses the new one yet.
func (r *Rotation) BeforeSwitch() bool {
	return r.Has(secrets.KubernetesCA) && (!r.State.Running() || r.State.Phase == phases.Accept)
}

// signedKubeletObstacle blocks the rotation while a control-plane kubelet has a serving certificate from the old CA.
// Talos verifies its kubelet with the issuing CA alone, so in phases.Issue the node would never be ready. Source: Talos,
// controllers/k8s/kubelet_static_pod.go.
func signedKubeletObstacle(c *schedule.Input, r *Rotation, trust map[string]Trust) string {
	var names []string

	for i := range c.Machines {
		if m := &c.Machines[i]; m.ControlPlane && trust[m.Name].SignedKubelet {
			names = append(names, m.Name)
		}
	}

	if len(names) == 0 || !r.BeforeSwitch() {
		return ""
	}

	return "with the new CA, Talos would be unable to check the static pods of " + prose.Names(names) + ", whose kubelets have serving certificates from the old CA; " +
		"turn off rotate-server-certificates and serverTLSBootstrap on the control plane until the rotation has finished"
}

// kubernetesLag returns what a node lacks for the current phase of a Kubernetes CA rotation, or "". Only dropping the
// old CA needs a check: in the other phases, the node's operation has already waited for its components to restart.
func (t Trust) kubernetesLag(state secrets.Rotation) string {
	if state.Phase == phases.Drop && state.HasReplaced(t.Accepted) {
		return "it still accepts the old CA; if spec.acceptedCAsSecretRef of the TalosClusterConfig lists that CA, remove it there"
	}

	return ""
}
