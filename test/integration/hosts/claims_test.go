// SPDX-License-Identifier: Apache-2.0

package hosts_test

import (
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"testing"

	. "github.com/onsi/gomega"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
	"github.com/maesh-dev/ichor/test/framework/builder"
	"github.com/maesh-dev/ichor/test/framework/invariants"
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

	machines, labeled := &clusterv1.MachineList{}, map[string]string{}
	l.Expect(l.Client.List(l.Ctx, machines, client.InNamespace(l.Namespace))).To(Succeed())

	for _, machine := range machines.Items {
		if host := machine.Labels[infrastructurev1.HostLabel]; host != "" {
			l.Expect(labeled).NotTo(HaveKey(host))
			l.Expect(string(l.nodes[host].Config())).To(ContainSubstring("hostname: " + machine.Name + "\n"))

			labeled[host] = machine.Name
		}
	}

	l.Expect(l.holders()).To(Equal(labeled))
}

func TestTwoManagersNeverClaimTheSameHost(t *testing.T) {
	const hosts = 8

	l := newLab(t, infrav1.FidelityLight)

	stop, err := suite.StartSecondHosts(l.Ctx, nil)
	l.Expect(err).NotTo(HaveOccurred())

	defer func() { l.Expect(stop()).To(Succeed()) }()

	l.compete(hosts, hosts+4)
	l.Eventually(l.holders).Should(HaveLen(hosts))
	l.Steady()
	l.expectExclusiveClaims()

	old := l.holders()
	for _, host := range []string{"h0", "h1", "h2"} {
		l.DeleteMachine(old[host])
	}

	for _, host := range []string{"h0", "h1", "h2"} {
		l.Eventually(l.holders).Should(HaveKeyWithValue(host, Not(Equal(old[host]))))
	}

	l.Steady()
	l.expectExclusiveClaims()
	l.Expect(l.nodes["h0"].CallCount("Reset")).To(Equal(1))
	l.Expect(l.nodes["h3"].CallCount("Reset")).To(BeZero())
}

// crash simulates killing a manager after a given number of writes, not counting status writes. The last write is stored, but its response
// is lost.
type crash struct {
	mu     sync.Mutex
	writes int
}

func (c *crash) send(next http.RoundTripper, request *http.Request) (*http.Response, error) {
	errCrashed := errors.New("the manager has crashed")

	if request.Method != http.MethodPatch || strings.HasSuffix(request.URL.Path, "/status") || strings.Contains(request.URL.Path, "/events") {
		return next.RoundTrip(request)
	}

	c.mu.Lock()
	defer c.mu.Unlock()

	if c.writes == 0 {
		return nil, errCrashed
	}

	response, err := next.RoundTrip(request)
	if err != nil || response.StatusCode != http.StatusOK {
		return response, err
	}

	if c.writes--; c.writes > 0 {
		return response, nil
	}

	return nil, errors.Join(errCrashed, response.Body.Close())
}

// crashUntil kills and restarts the manager after each write, until done returns true. Every third manager is killed only at its second
// write, so that it can make the Talos call that follows the first.
func (l *lab) crashUntil(done func() bool) (crashes int) {
	var current *crash

	l.Eventually(func() bool {
		if current == nil || current.happened() {
			next := &crash{writes: 1 + crashes%3/2}
			current, crashes = next, crashes+1

			l.Expect(suite.StopHosts()).To(Succeed())
			l.Expect(suite.StartHosts(l.Ctx, next.wrap)).To(Succeed())
		}

		return done()
	}).Should(BeTrue())

	return crashes
}

func (c *crash) happened() bool {
	c.mu.Lock()
	defer c.mu.Unlock()

	return c.writes == 0
}

func (c *crash) wrap(next http.RoundTripper) http.RoundTripper {
	return roundTripper(func(request *http.Request) (*http.Response, error) { return c.send(next, request) })
}

type roundTripper func(*http.Request) (*http.Response, error)

func (f roundTripper) RoundTrip(request *http.Request) (*http.Response, error) { return f(request) }

func TestManagerKilledAtEachStepStillProvisionsAndReleasesHosts(t *testing.T) {
	const hosts = 2

	l := newLab(t, infrav1.FidelityLight)
	l.Expect(suite.StopHosts()).To(Succeed())

	restart := func() {
		l.Expect(suite.StopHosts()).To(Succeed())
		l.Expect(suite.StartHosts(l.Ctx, nil)).To(Succeed())
	}
	defer restart()

	l.compete(hosts, hosts+1)
	l.Expect(l.crashUntil(func() bool { return len(l.holders()) == hosts })).To(BeNumerically(">=", 8))
	l.expectExclusiveClaims()

	old := l.holders()["h0"]
	l.DeleteMachine(old)
	l.Expect(l.crashUntil(func() bool { return l.holders()["h0"] != "" && l.holders()["h0"] != old })).To(BeNumerically(">=", 4))

	restart()
	l.Steady()
	l.expectExclusiveClaims()
	l.Expect(l.nodes["h0"].CallCount("Reset")).To(Equal(1))
	l.Expect(l.nodes["h1"].CallCount("ApplyConfiguration")).To(Equal(1))
}
