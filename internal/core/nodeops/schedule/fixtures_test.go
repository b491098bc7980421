// SPDX-License-Identifier: Apache-2.0

package schedule_test

import (
	"testing"

	. "github.com/onsi/gomega"
	"k8s.io/apimachinery/pkg/util/intstr"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/rolloutwatch"
	"github.com/maesh-dev/ichor/internal/core/nodeops/schedule"
	"github.com/maesh-dev/ichor/test/framework/check"
	"github.com/maesh-dev/ichor/test/framework/nodeopstest"
)

var (
	now            = nodeopstest.Now
	before, target = nodeopstest.Before, nodeopstest.Target
	upgrade        = nodeopstest.Upgrade

	lightChange    = nodeops.Work{Kind: nodeops.KindConfig, Signature: "sysctl", Impact: nodeops.ImpactLight}
	serviceRestart = nodeops.Work{Kind: nodeops.KindConfig, Signature: "restart"}
	reboot         = nodeops.Work{Kind: nodeops.KindReboot, Signature: "reboot", Impact: nodeops.ImpactReboot}

	blocked = nodeops.Blocked("Reason", blockerMessage)

	apiServerUpgrade = nodeops.Work{Kind: nodeops.KindConfig, Signature: "kubernetes", Component: "kube-apiserver"}
)

const (
	everyMachine   = "" // the prefix of all names
	blockerMessage = "the blocker"
)

type fleet struct{ *nodeopstest.Fleet }

// newFleet returns cp1, cp2 and the workers a1, a2, b1 and b2 of pools a and b, all up to date, after some changes.
func newFleet(changes ...func(*fleet)) *fleet {
	f := &fleet{nodeopstest.NewFleet()}
	f.needs(everyMachine, nodeops.Work{})

	for _, change := range changes {
		change(f)
	}

	return f
}

func unchanged(*fleet) {}

func workersNeed(work nodeops.Work) func(*fleet) {
	return func(f *fleet) { f.needs("a", work); f.needs("b", work) }
}

// granted returns the names of the Machines whose operation may start.
func (f *fleet) granted() []string { return grantedIn(schedule.Admit(f.Input)) }

// grants are named cases of one pass of the scheduler. message is a part of the plan's.
type grants map[string]struct {
	given   func(*fleet)
	granted []string
	message string
}

func (tests grants) check(t *testing.T, base func(*fleet)) {
	t.Helper()

	for name, test := range tests {
		admissions := schedule.Admit(newFleet(base, test.given).Input)
		check.EqualIn(t, name, test.granted, grantedIn(admissions))
		NewWithT(t).Expect(schedule.NewPlan(admissions).Message).To(ContainSubstring(test.message), name)
	}
}

func (f *fleet) needs(prefix string, work nodeops.Work) {
	f.Each(prefix, func(m *nodeops.Machine) {
		if m.Assessment = (nodeops.Assessment{Current: target, Target: target, Work: work}); work.Kind == nodeops.KindUpgrade {
			m.Assessment.Current = before
		}
	})
}

// onlyNeeds gives a pending operation to the Machines whose names have a prefix, and none to the others.
func (f *fleet) onlyNeeds(prefix string, work nodeops.Work) {
	f.needs(everyMachine, nodeops.Work{})
	f.needs(prefix, work)
}

func (f *fleet) loseAPIAndNode(unavailable string) {
	f.Disconnected = true
	f.Get(unavailable).Unavailable = true
}

func (f *fleet) finished(name string, work nodeops.Work) {
	f.needs(name, nodeops.Work{})
	f.Get(name).State.History.Verified = map[nodeops.Kind]nodeops.Signature{work.Kind: work.Signature}
}

func (f *fleet) maxUnavailable(workers string) {
	f.Spec.MaxUnavailableWorkers = new(intstr.Parse(workers))
}

func (f *fleet) useCanaryPerPool() {
	f.maxUnavailable("100%")
	f.Spec.Order.Canary = controlplanev1.CanaryPerPool
}

// grantedIn returns the names of the Machines whose operation may start.
func grantedIn(admissions []schedule.Admission) (names []string) {
	for _, admission := range admissions {
		if admission.Granted {
			names = append(names, admission.Machine.Name)
		}
	}

	return names
}

// runs gives a Machine a lease entry and a running operation, and returns its record.
func (f *fleet) runs(name string, work nodeops.Work) *nodeops.Record {
	m := f.Get(name)
	m.Leased = true
	m.State.Record = nodeops.Record{ID: "id", Work: work}

	return &m.State.Record
}

// onlyConfig gives one Machine a config change, and the others no work. An urgent purpose comes with its orders.
func (f *fleet) onlyConfig(name string, purpose nodeops.Purpose, impact nodeops.Impact) {
	work := nodeops.Work{Kind: nodeops.KindConfig, Purpose: purpose, Impact: impact}

	f.onlyNeeds(name, work)
	f.Verdict.Orders = map[string]rolloutwatch.Orders{name: {Urgent: work.Urgent()}}
}
