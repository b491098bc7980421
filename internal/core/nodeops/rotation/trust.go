// SPDX-License-Identifier: Apache-2.0

package rotation

import (
	"cmp"
	"slices"

	"github.com/maesh-dev/ichor/internal/core/nodeops/schedule"
	"github.com/maesh-dev/ichor/internal/core/phases"
	"github.com/maesh-dev/ichor/internal/core/secrets"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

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

// laggingNodes describes the nodes whose certificates do not match the current phase yet, or returns "".
func laggingNodes(c *schedule.Input, state secrets.Rotation, all map[string]Trust) string {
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
func (t Trust) lag(state secrets.Rotation) string {
	const remedy = "; if that lasts, check that the node reaches trustd on the control-plane nodes, or reboot the node"

	switch {
	case state.Rotates(secrets.KubernetesCA):
		return t.kubernetesLag(state)
	case len(t.Accepted) == 0:
		return "its Talos API reports no certificates"
	case state.Phase == phases.Accept && !slices.Contains(t.Accepted, state.New):
		return "its Talos API does not accept the new CA yet" + remedy
	case state.Phase == phases.Issue && t.Issuer != state.New:
		return "its Talos API has no certificate from the new CA yet" + remedy
	case state.Phase == phases.Drop && state.HasReplaced(t.Accepted):
		return "its Talos API still accepts the old CA. If the Secret in spec.acceptedCAsSecretRef of the TalosClusterConfig has that CA, remove it there" + remedy
	default:
		return ""
	}
}
