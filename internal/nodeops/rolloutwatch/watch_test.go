// SPDX-License-Identifier: Apache-2.0

package rolloutwatch_test

import (
	"testing"
	"time"

	. "github.com/onsi/gomega"

	"github.com/maesh-dev/ichor/internal/nodeops"
	"github.com/maesh-dev/ichor/internal/nodeops/rolloutwatch"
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
