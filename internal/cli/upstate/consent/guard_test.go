// SPDX-License-Identifier: Apache-2.0

package consent_test

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
	"github.com/maesh-dev/ichor/internal/cli/upstate/consent"
	"github.com/maesh-dev/ichor/internal/core/hosts"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/phases"
	"github.com/maesh-dev/ichor/internal/core/secrets"
)

// During up, the guard sees each write as an old and a new object, where nil is a deletion. It rejects a write that
// would start a deletion, reboot, formatting or CA rotation until the user has accepted it for that host or cluster.
// Wanted lists the rejected ones for the prompt.
func TestMachinesAndTheCAChangeOnlyWithConsent(t *testing.T) {
	g := NewWithT(t)
	idle := &clusterv1.Machine{ObjectMeta: metav1.ObjectMeta{Name: "m", Labels: map[string]string{infrastructurev1.HostLabel: "h"}}}
	running := func(step nodeops.Step, work nodeops.Work) *clusterv1.Machine {
		m := idle.DeepCopy()
		m.Annotations = map[string]string{}
		g.Expect(nodeops.State{Record: nodeops.Record{ID: "id", Step: step, Work: work}}.Store(m.Annotations)).To(Succeed())

		return m
	}
	rotating := &corev1.Secret{Data: map[string][]byte{secrets.RotationKey: fmt.Appendf(nil, `{"phase":%q}`, phases.Drop)}}

	guard := consent.NewGuard("lab")
	admitted := func() map[string]bool {
		return map[string]bool{
			"deletion":    guard.Admits(idle, nil),
			"reboot":      guard.Admits(idle, running(nodeops.StepPull, nodeops.Work{Impact: nodeops.ImpactReboot})),
			"formatting":  guard.Admits(idle, running(nodeops.StepTry, nodeops.Work{Formats: true})),
			"CA rotation": guard.Admits(&corev1.Secret{}, rotating),
		}
	}

	g.Expect(guard.Admits(idle, running(nodeops.StepTry, nodeops.Work{}))).To(BeTrue(), "a live change")
	g.Expect(guard.Admits(idle, running(nodeops.StepRestore, nodeops.Work{Impact: nodeops.ImpactReboot}))).To(BeTrue(), "the end of a reboot")
	g.Expect(guard.Admits(rotating, rotating)).To(BeTrue(), "a rotation that has started")

	// Consent for other subjects does not count.
	guard.Accept(consent.Set{{Kind: consent.Reboots, Subject: "other"}: true, {Kind: consent.Shrinks, Subject: "workers"}: true})
	g.Expect(admitted()).To(HaveEach(false))
	g.Expect(guard.Wanted().String()).To(And(ContainSubstring("Deletes the Machine of h (m)"), ContainSubstring("Reboots h\n")))

	guard.Accept(guard.Wanted())
	g.Expect(admitted()).To(HaveEach(true))
	g.Expect(guard.Wanted()).To(BeEmpty())
}

// A host's real state machine (hosts.Next) runs behind the consent guard, while random events edit its disks and
// address, delete its Machine, restart the run or accept the prompt. Every install and reset must affect only disks
// that the current run has accepted, by name and at the host's current address.
func TestNoDiskIsErasedThatTheUserDidNotAcceptByName(t *testing.T) {
	g := NewWithT(t)
	calls := map[hosts.Call]int{}

	for seed := range uint64(200) {
		random := rand.New(rand.NewPCG(seed, 0))
		host := &infrastructurev1.TalosHost{ObjectMeta: metav1.ObjectMeta{Name: "h"}}
		guard := consent.NewGuard("lab")
		accepted := ""
		s := hosts.Snapshot{Timing: hosts.DefaultTiming(), Record: hosts.Record{Phase: infrastructurev1.HostAvailable}, Node: hosts.Node{Mode: hosts.Maintenance}}
		s.Install.Disks.System = "/dev/sda"
		s.Spec.Address = "192.0.2.1"

		for range 100 {
			s.Now = s.Now.Add(20 * time.Second)

			switch disk := fmt.Sprint("/dev/vd", random.IntN(3)); random.IntN(14) {
			case 0:
				s.Install.Disks = hosts.Disks{System: disk, Volumes: disk + "-data"}
			case 1:
				s.Spec.Release.WipeDisks = []string{disk + "-wiped"}
			case 2:
				s.Spec.Address = fmt.Sprint("192.0.2.", random.IntN(3))
			case 3:
				s.Claimant = hosts.Claimant{HostMachine: hosts.Deleting, Machine: hosts.Deleting, Drained: true}
			case 4:
				// The Machine no longer exists.
				s.Claimant = hosts.Claimant{}
			case 5:
				// A new run has no consent yet.
				guard = consent.NewGuard("lab")
				accepted = ""
			case 6, 7, 8:
				accepted += guard.Wanted().String()
				guard.Accept(guard.Wanted())
			}

			if s.Record.Phase == infrastructurev1.HostAvailable {
				s.Record.Phase = infrastructurev1.HostClaimed
				s.Record.Claim.HostMachineName = "m"
				s.Claimant = hosts.Claimant{HostMachine: hosts.Present, Machine: hosts.Present, Host: "h", HasBootstrapData: true}
			}

			s.Name = host.Name
			host.Spec = s.Spec
			decision := hosts.Next(s)
			changed := host.DeepCopy()
			g.Expect(decision.Record.Store(changed)).To(Succeed())

			if !guard.Admits(host, changed) {
				continue
			}

			name := "h (" + s.Spec.Address + "): "

			if decision.Call == hosts.ApplyConfig {
				g.Expect(accepted).To(ContainSubstring("install Talos on "+name+s.Install.Disks.System+"\n"), "seed %d", seed)
				g.Expect(accepted).To(ContainSubstring(name+s.Install.Disks.Volumes), "seed %d", seed)
				s.Node = hosts.Node{Mode: []hosts.Mode{hosts.Maintenance, hosts.Member}[random.IntN(2)], Installed: true}
			}

			if decision.Call == hosts.Reset {
				for _, disk := range append([]string{"Talos' state and data on " + s.Record.Disks.System}, s.Spec.Release.WipeDisks...) {
					g.Expect(accepted).To(ContainSubstring("to reset "+name+disk), "seed %d", seed)
				}

				s.Node = hosts.Node{Mode: hosts.Maintenance}
			}

			host = changed
			s.Record = decision.Record
			calls[decision.Call]++
		}
	}

	g.Expect(calls).To(And(HaveKey(hosts.ApplyConfig), HaveKey(hosts.Reset)))
}

const isContainer, clusterIsDeleted, clusterStays = true, true, false

// The prompt lists only disks that are really erased. An install in a container erases none. A host is retained without
// a reset when its whole cluster is deleted, but reset when only its Machine is.
func TestContainersAndRetainedHostsAreNotListedAsErased(t *testing.T) {
	g := NewWithT(t)
	host := &infrastructurev1.TalosHost{}
	disruptions := consent.Set{}
	disruptions.AddInstall(host, hosts.Disks{}, isContainer)
	g.Expect(disruptions).To(BeEmpty())

	record := hosts.Record{Phase: infrastructurev1.HostProvisioned, Claim: infrastructurev1.HostClaim{HostMachineName: "m"}}
	g.Expect(record.Store(host)).To(Succeed())

	disruptions.AddDeletion(&clusterv1.Machine{}, host, clusterIsDeleted)
	g.Expect(disruptions.Subjects(consent.Resets)).To(BeEmpty())

	disruptions.AddDeletion(&clusterv1.Machine{}, host, clusterStays)
	g.Expect(disruptions.Subjects(consent.Resets)).To(HaveLen(1))
}

func TestResetPromptWarnsThatADevicePathMayNameAnotherDisk(t *testing.T) {
	g := NewWithT(t)
	host := &infrastructurev1.TalosHost{}
	disruptions := consent.Set{}
	host.Spec.Release.WipeDisks = []string{"/dev/sdb"}
	host.Status.Disks = []infrastructurev1.HostDisk{{Path: "/dev/sdb", Serial: "S1"}}
	g.Expect(hosts.Record{Phase: infrastructurev1.HostProvisioned, Claim: infrastructurev1.HostClaim{HostMachineName: "m"}}.Store(host)).To(Succeed())

	disruptions.AddDeletion(&clusterv1.Machine{}, host, clusterStays)
	g.Expect(disruptions.String()).To(MatchRegexp("whichever disk is now /dev/sdb; before the install, that was .*serial S1"))
}
