// SPDX-License-Identifier: Apache-2.0

package hosts_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	. "github.com/onsi/gomega"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
	"github.com/maesh-dev/ichor/test/framework/builder"
	"github.com/maesh-dev/ichor/test/framework/installation"
	"github.com/maesh-dev/ichor/test/framework/invariants"
	"github.com/maesh-dev/ichor/test/framework/scenario"
	"github.com/maesh-dev/ichor/test/framework/tier"
	infrav1 "github.com/maesh-dev/ichor/test/sim/infrastructure/api/v1alpha1"
)

// compete creates more Machines than there are TalosHosts, so that they compete for them.
func (l *lab) compete(hosts, machines int) {
	l.Watch.Pause(invariants.Disturbances)
	l.Create(bareCluster())

	for i := range machines {
		l.Create(machineOn(builder.AnyHost(), fmt.Sprint("m", i)))
	}

	for i := range hosts {
		l.addHost(fmt.Sprint("h", i))
	}
}

// holders returns the Machine of each provisioned host.
func (l *lab) holders() map[string]string {
	holders := map[string]string{}

	for _, host := range l.Hosts() {
		if host.Status.Phase == provisioned {
			holders[host.Name] = host.Status.Claim.MachineName
		}
	}

	return holders
}

// expectExclusiveClaims checks that each host runs the config of the only Machine that names it.
func (l *lab) expectExclusiveClaims() {
	l.T.Helper()

	labeled := map[string]string{}

	for _, machine := range scenario.List(l, &clusterv1.MachineList{}).Items {
		if host := machine.Labels[infrastructurev1.HostLabel]; host != "" {
			l.Expect(labeled).NotTo(HaveKey(host))
			l.Expect(string(l.nodes[host].Config())).To(ContainSubstring("hostname: " + machine.Name + "\n"))

			labeled[host] = machine.Name
		}
	}

	l.Expect(l.holders()).To(Equal(labeled))
}

// Two managers serve more Machines than there are hosts. Each host must have exactly one Machine, also after some hosts
// are released and claimed again. Only released hosts are reset, and only once.
func TestTwoManagersNeverClaimTheSameHost(t *testing.T) {
	hosts, released := tier.Pick(4, 8), tier.Pick([]string{"h0"}, []string{"h0", "h1", "h2"})

	l := newLab(t, infrav1.FidelityLight)

	stop, err := l.StartSecondManager(l.Ctx, installation.Infrastructure)
	l.Expect(err).NotTo(HaveOccurred())

	defer func() { l.Expect(stop()).To(Succeed()) }()

	l.compete(hosts, hosts+len(released)+1)
	l.Eventually(l.holders).Should(HaveLen(hosts))
	l.Steady()
	l.expectExclusiveClaims()

	old := l.holders()
	for _, host := range released {
		l.StartDeletion(&clusterv1.Machine{}, old[host])
	}

	for _, host := range released {
		l.Eventually(l.holders).Should(HaveKeyWithValue(host, Not(Equal(old[host]))))
	}

	l.Steady()
	l.expectExclusiveClaims()
	l.Expect(l.nodes["h0"].CallCount("Reset")).To(Equal(1))
	l.Expect(l.nodes["h3"].CallCount("Reset")).To(BeZero())
}

// The manager is killed after each write other than to a status, before it sees the reply. Every third manager is
// killed only at its second write, so that it can make the Talos call that follows the first.
func TestManagerKilledAtEachStepStillProvisionsAndReleasesHosts(t *testing.T) {
	const (
		hosts = 2

		// writesOfThreeManagers is 1 + 1 + 2.
		writesOfThreeManagers = 4
	)

	l := newLab(t, infrav1.FidelityLight)
	writes := 0

	manager := l.Intercept(installation.Infrastructure, func(request scenario.Request) scenario.Fate {
		if !request.Stored() || request.Method != http.MethodPatch || strings.HasSuffix(request.Resource, "/status") {
			return scenario.Pass
		}

		if writes++; writes%writesOfThreeManagers == writesOfThreeManagers-1 {
			return scenario.Pass
		}

		return scenario.Kill
	})

	crashUntil := func(done func() bool) (crashes int) {
		l.Eventually(func() bool {
			if manager.Dead() {
				crashes++

				manager.Restart()
			}

			return done()
		}).Should(BeTrue())

		return crashes
	}

	l.compete(hosts, hosts+1)
	l.Expect(crashUntil(func() bool { return len(l.holders()) == hosts })).To(BeNumerically(">=", 8))
	l.expectExclusiveClaims()

	old := l.holders()["h0"]
	l.StartDeletion(&clusterv1.Machine{}, old)
	l.Expect(crashUntil(func() bool { return l.holders()["h0"] != "" && l.holders()["h0"] != old })).To(BeNumerically(">=", 4))

	manager.Release()
	l.Steady()
	l.expectExclusiveClaims()
	l.Expect(l.nodes["h0"].CallCount("Reset")).To(Equal(1))
	l.Expect(l.nodes["h1"].CallCount("ApplyConfiguration")).To(Equal(1))
}
