// SPDX-License-Identifier: Apache-2.0

package rolloutwatch_test

import (
	"testing"
	"time"

	. "github.com/onsi/gomega"

	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/rolloutwatch"
)

func TestOutageOfTheManagersNetworkTakesNoChangeBack(t *testing.T) {
	for silent, culprit := range map[bool]string{false: "cp", true: ""} {
		m := nodeops.Machine{Name: "cp", ControlPlane: true, Unhealthy: "unreachable"}
		m.State.History.Trial = nodeops.Trial{Rollout: "rollout", Goal: "goal", Time: now}

		c := nodeops.Cluster{Now: now, Timing: nodeops.DefaultTiming(), Machines: []nodeops.Machine{m}, Vitals: nodeops.Vitals{Endpoint: "timeout", NoResponse: silent}}
		before := rolloutwatch.Watch(c, nil)
		c.Now = now.Add(time.Minute)

		NewWithT(t).Expect(rolloutwatch.Watch(c, before.Symptoms).BlamedMachine).To(Equal(culprit))
	}
}

// Three workers have a change, and the first has been unreachable for a minute.
func TestWatchWeighsASymptomByTheChangeAndTheNode(t *testing.T) {
	type (
		edit   func(*nodeops.Cluster)
		result struct {
			blamed              string
			holds, doubts, back bool
		}
	)

	trials := func(change func(*nodeops.Trial)) edit {
		return func(c *nodeops.Cluster) {
			for i := range c.Machines {
				change(&c.Machines[i].State.History.Trial)
			}
		}
	}
	doubt := func(i int, phase nodeops.DoubtPhase, lost ...string) edit {
		return func(c *nodeops.Cluster) {
			c.Machines[i].State.History.Trial.Doubt = nodeops.Doubt{Phase: phase, Unexplained: lost}
		}
	}
	runs := func(step nodeops.Step, stuck bool) edit {
		return func(c *nodeops.Cluster) {
			c.Machines[0].State.Record = nodeops.Record{ID: "id", Step: step, Stuck: stuck, Work: nodeops.Work{Kind: nodeops.KindConfig, Goal: "goal"}}
		}
	}
	label, spot := trials(func(t *nodeops.Trial) { t.Contained = true }), trials(func(t *nodeops.Trial) { t.Interruptible = true })
	responds := func(c *nodeops.Cluster) { c.Machines[0].Assessment.Current.Version = "v1.14.1" }
	healthy := func(c *nodeops.Cluster) { responds(c); c.Machines[0].Unhealthy = "" }
	manifest := func(c *nodeops.Cluster) {
		c.Machines[0].Interruptible, c.Machines[0].State = true, nodeops.State{}
		c.Machines[1].State.History.Trial.Manifests.Since = now
	}
	insists := func(c *nodeops.Cluster) { c.Insist, c.Revision = "1", "1" }

	for name, test := range map[string]struct {
		edits []edit
		want  result
	}{
		"an ordinary node":                {nil, result{blamed: "w1"}},
		"a label":                         {[]edit{label}, result{}},
		"a label with an explicit period": {[]edit{label, func(c *nodeops.Cluster) { c.Timing.WatchAll = true }}, result{blamed: "w1"}},
		"a label on only that node":       {[]edit{func(c *nodeops.Cluster) { c.Machines[0].State.History.Trial.Contained = true }}, result{}},
		"a reclaimed node":                {[]edit{spot}, result{}},
		"the only changed node":           {[]edit{spot, func(c *nodeops.Cluster) { c.Machines = c.Machines[:1] }}, result{}},
		"reclaimed in its reboot":         {[]edit{spot, runs(nodeops.StepReboot, true)}, result{}},
		"most nodes are lost":             {[]edit{spot, func(c *nodeops.Cluster) { c.Machines[1].Unhealthy = "gone" }}, result{blamed: "w1"}},
		"the node still responds":         {[]edit{spot, responds}, result{holds: true, doubts: true}},
		"the node fails again":            {[]edit{spot, doubt(0, nodeops.DoubtRepeated)}, result{blamed: "w1"}},
		"reclaimed after a manifest":      {[]edit{manifest}, result{}},
		"not ready after a manifest":      {[]edit{manifest, responds}, result{blamed: "w2"}},
		"a test runs":                     {[]edit{healthy, doubt(0, nodeops.DoubtUndoing), runs(nodeops.StepCompare, false)}, result{holds: true}},
		"a test is stuck":                 {[]edit{healthy, doubt(0, nodeops.DoubtUndoing), runs(nodeops.StepUndo, true)}, result{}},
		"a test is due":                   {[]edit{healthy, doubt(0, nodeops.DoubtTakingBack)}, result{holds: true, back: true}},
		"its node is gone":                {[]edit{spot, doubt(0, nodeops.DoubtTakingBack)}, result{back: true}},
		"the user insists":                {[]edit{healthy, doubt(0, nodeops.DoubtTakingBack), insists}, result{}},
		"two workloads are lost":          {[]edit{healthy, doubt(0, nodeops.DoubtRepeated, "web"), doubt(1, nodeops.DoubtUndone, "db")}, result{}},
		"one is lost twice":               {[]edit{healthy, doubt(0, nodeops.DoubtRepeated, "web"), doubt(1, nodeops.DoubtUndone, "web")}, result{blamed: "w2"}},
	} {
		c := nodeops.Cluster{Now: now, Timing: nodeops.DefaultTiming(), Machines: []nodeops.Machine{{Name: "w1", Unhealthy: "gone"}, {Name: "w2"}, {Name: "w3"}}}
		trials(func(t *nodeops.Trial) { t.Rollout, t.Goal, t.Time = "rollout", "goal", now })(&c)

		for _, change := range test.edits {
			change(&c)
		}

		before := rolloutwatch.Watch(c, nil)
		c.Now = now.Add(time.Minute)
		v := rolloutwatch.Watch(c, before.Symptoms)

		NewWithT(t).Expect(result{v.BlamedMachine, v.Suspect != "", v.Orders["w1"].Doubt != "", v.Orders["w1"].TakeBack}).To(Equal(test.want), name)
	}
}
