// SPDX-License-Identifier: Apache-2.0

package schedule_test

import (
	"testing"

	"github.com/maesh-dev/ichor/internal/core/configchange"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/schedule"
	"github.com/maesh-dev/ichor/test/framework/check"
)

// cp2 is in the second pass of a Kubernetes upgrade, and the workers need their kubelets.
func TestKubeletsOverlapASecondPassThatANodeHasPassed(t *testing.T) {
	secondPass := nodeops.Work{Kind: nodeops.KindConfig, Signature: "second", Component: "kube-controller-manager"}
	needs := func(f *fleet, prefix string, work nodeops.Work, component configchange.Component) {
		f.needs(prefix, work)
		f.Each(prefix, func(m *nodeops.Machine) { m.Assessment.Component = component })
	}
	passed := func(f *fleet) { f.finished("cp1", secondPass) }
	restarts := func(f *fleet) {
		f.runs("cp2", secondPass).Step = nodeops.StepTry
		f.Get("cp2").Unavailable = true
	}

	grants{
		"no node has passed it":        {given: unchanged, granted: []string{"cp2"}},
		"the first node tries it":      {given: restarts},
		"a node has passed it":         {given: passed, granted: []string{"cp2", "a1"}},
		"the next node restarts":       {given: func(f *fleet) { passed(f); restarts(f) }, granted: []string{"a1"}},
		"the next node is stuck":       {given: func(f *fleet) { passed(f); restarts(f); f.Get("cp2").State.Record.Stuck = true }},
		"the finished node has fallen": {given: func(f *fleet) { passed(f); restarts(f); f.Get("cp1").Unavailable = true }},
		"an API server is left": {given: func(f *fleet) {
			f.finished("cp1", apiServerUpgrade)
			needs(f, "cp2", apiServerUpgrade, configchange.APIServer)
		}, granted: []string{"cp2"}},
	}.check(t, func(f *fleet) {
		needs(f, everyMachine, nodeops.Work{Kind: nodeops.KindConfig, Signature: "kubelet", Component: "kubelet"}, configchange.Kubelet)
		needs(f, "cp2", secondPass, configchange.ControllerManager)
		f.needs("cp1", nodeops.Work{})
	})
}

func TestOnlyTheNextNodesPullAheadOfATalosUpgrade(t *testing.T) {
	at := func(f *fleet, name string, step nodeops.Step) { f.runs(name, upgrade).Step = step }

	for name, test := range map[string]struct {
		given func(*fleet)
		next  []string
	}{
		"no node has begun":    {unchanged, nil},
		"the first node pulls": {func(f *fleet) { at(f, "a1", nodeops.StepPull) }, nil},
		"one node reboots":     {func(f *fleet) { at(f, "a1", nodeops.StepReboot) }, []string{"a2"}},
		"two nodes reboot":     {func(f *fleet) { at(f, "a1", nodeops.StepReboot); at(f, "a2", nodeops.StepDrain) }, []string{"b1", "b2"}},
		"the next is locked":   {func(f *fleet) { at(f, "a1", nodeops.StepReboot); f.Get("a2").Settings.Prohibition = blocked }, []string{"b1"}},
		"the rollout is stuck": {func(f *fleet) { at(f, "a1", nodeops.StepReboot); f.Get("a1").State.Record.Stuck = true }, nil},
	} {
		check.EqualIn(t, name, test.next, schedule.PullAhead(schedule.Admit(newFleet(workersNeed(upgrade), test.given).Input)))
	}
}
