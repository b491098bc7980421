// SPDX-License-Identifier: Apache-2.0

package nodeops_test

import (
	"testing"
	"time"

	. "github.com/onsi/gomega"

	"github.com/maesh-dev/ichor/internal/nodeops"
)

func TestOutageOfTheManagersNetworkConvictsNoChange(t *testing.T) {
	for silent, culprit := range map[bool]string{false: "cp", true: ""} {
		m := nodeops.Machine{Name: "cp", ControlPlane: true, Unhealthy: "unreachable"}
		m.State.History.Trial = nodeops.Trial{Rollout: "rollout", Goal: "goal", Time: now}

		c := nodeops.Cluster{Now: now, Timing: nodeops.DefaultTiming(), Machines: []nodeops.Machine{m}, Vitals: nodeops.Vitals{Endpoint: "timeout", Silent: silent}}
		before := nodeops.Watch(c, nil)
		c.Now = now.Add(time.Minute)

		NewWithT(t).Expect(nodeops.Watch(c, before.Symptoms).Culprit).To(Equal(culprit))
	}
}

func TestNoDeadlineRunsWhileTheManagerIsOffline(t *testing.T) {
	for _, step := range []nodeops.Step{nodeops.StepReboot, nodeops.StepVerify, nodeops.StepTry} {
		for _, offline := range []event{func(o *nodeops.Operation) { o.NoRoute = true }, func(o *nodeops.Operation) { o.Verdict.Offline = true }} {
			o := upgradeAt(step)
			o.State.Record.Harm.Problem = "unreachable"

			for _, each := range []event{unreachable, late, offline} {
				each(o)
			}

			g, decision := NewWithT(t), nodeops.Next(*o)
			outcome, _ := describe(decision)
			g.Expect(outcome).To(Equal(string(step)))
			g.Expect(decision.State.Record.Harm).To(BeZero())
		}
	}
}
