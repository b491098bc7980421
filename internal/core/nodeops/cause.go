// SPDX-License-Identifier: Apache-2.0

package nodeops

import (
	"encoding/json"

	"k8s.io/utils/ptr"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
	"github.com/maesh-dev/ichor/internal/core/reasons"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// causeOf names the input whose change has led to the work. It is empty for a requested reboot, and if that input is unknown.
func causeOf(work *Work, state *State, c *Circumstances) string {
	switch {
	case work.Kind == KindReboot:
		return ""
	case work.Kind == KindMaintenance:
		return state.Requests.Maintenance.Spec.Reason
	case work.Kind == KindUpgrade:
		return prose.JoinNonEmpty(": ", clusterConfigIn(c.DesiredInputs()), "Talos "+work.Target.String())
	case work.TakesBack() && state.History.Trial.Investigation.AwaitsComparison():
		return "a test of whether the change is the cause: " + state.History.Trial.Investigation.Problem
	case work.TakesBack():
		return prose.WithCause("the take-back of a failed change", state.Failure.Message)
	case work.Purpose == PurposeRotateCA:
		return "a CA rotation"
	case work.Purpose == PurposeRotate:
		return "a rotation of secrets, or a move of the endpoint"
	case c.Assessment.Drifted:
		return "drift: the node ran a config that Ichor had not applied"
	default:
		return changedInputs(c)
	}
}

func clusterConfigIn(inputs []bootstrapv1.RenderedInput) string {
	for _, input := range inputs {
		if input.Kind == machineconfig.KindTalosClusterConfig {
			return input.Kind + " " + input.Name
		}
	}

	return ""
}

// changedInputs names the objects that were added, edited or removed since the node's config was rendered.
func changedInputs(c *Circumstances) string {
	var running []bootstrapv1.RenderedInput

	_ = json.Unmarshal([]byte(c.RunningInputs), &running) // An error leaves the inputs unknown.

	before := generationsOf(running)
	after := generationsOf(c.DesiredInputs())

	if len(before) == 0 || len(after) == 0 {
		return ""
	}

	var changed []string

	if c.ControlPlane != "" {
		changed = append(changed, "TalosControlPlane "+c.ControlPlane)
	}

	for object, generation := range after {
		if earlier, known := before[object]; !known || earlier != generation {
			changed = append(changed, object)
		}
	}

	for object := range before {
		if _, remains := after[object]; !remains {
			changed = append(changed, object+" (removed)")
		}
	}

	if len(changed) == 0 {
		return "the Cluster, a label, a value, a Secret or a ConfigMap" // none of these has a recorded generation
	}

	return prose.Names(changed)
}

func generationsOf(inputs []bootstrapv1.RenderedInput) map[string]int64 {
	generations := make(map[string]int64, len(inputs))
	for _, input := range inputs {
		generations[input.Kind+" "+input.Name] = ptr.Deref(input.Generation, 0)
	}

	return generations
}

// Delay is the last blocker of a Machine's next operation, apart from the waits of any rollout.
type Delay struct {
	Blocker

	// Key is that of the blocked work. It is empty if a problem kept any work from being planned.
	Key WorkKey
}

// After returns the Delay of a Machine whose pending work has just been checked against the preconditions.
func (d Delay) After(m *Machine, blocker Blocker) Delay {
	notable := func(b Blocker) bool { return b.Blocks() && !reasons.Of(b.Reason).Routine() }
	work := m.Work()
	problem := m.Assessment.Problem

	switch {
	case m.Leased:
		return d
	case work.Pending() && notable(blocker):
		return Delay{blocker, work.Key}
	case !work.Pending() && notable(problem):
		return Delay{Blocker: problem}
	case !work.Pending() && !problem.Blocks(): // nothing waits any more
		return Delay{}
	case d.Key == "" && d.Reason == problem.Reason: // the problem remains, so it does not concern this work
		return Delay{}
	default:
		return d
	}
}

// Of describes the Delay if it concerns the work, and otherwise returns "".
func (d Delay) Of(work *Work) string {
	if !d.Blocks() || (d.Key != "" && d.Key != work.Key) {
		return ""
	}

	return prose.Shorten(prose.WithCause(d.Reason, d.Message))
}
