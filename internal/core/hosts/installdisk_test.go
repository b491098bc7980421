// SPDX-License-Identifier: Apache-2.0

package hosts_test

import (
	"testing"

	. "github.com/onsi/gomega"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/hosts"
)

// Talos stays on the disk that it is installed on. In each case, a claimed host has it on vda.
func TestHostGetsNoConfigThatAsksInVainForAnotherInstallDisk(t *testing.T) {
	for name, test := range map[string]struct {
		last   string // the selector of the host's last config
		target hosts.Target
		sent   bool
	}{
		"the same disk":                 {last: "/dev/vda", target: hosts.Target{Selector: "/dev/vda"}, sent: true},
		"a new selector for that disk":  {last: "/dev/vda", target: hosts.Target{Selector: "disk.size > 1u"}, sent: true},
		"another disk":                  {last: "/dev/vda", target: hosts.Target{Selector: "/dev/vdb", Ignored: "vdb"}},
		"Talos was installed elsewhere": {target: hosts.Target{Selector: "/dev/vdb", Ignored: "vdb"}},
		"the paths have swapped":        {last: "/dev/vdb", target: hosts.Target{Selector: "/dev/vdb", Ignored: "vdb"}, sent: true},
	} {
		t.Run(name, func(t *testing.T) {
			g := NewWithT(t)

			s := hostIn(infrastructurev1.HostClaimed)
			s.Node.Mode = hosts.Maintenance
			s.Record.InstallDisk = test.last
			s.Install.Cluster = &clusterv1.Cluster{}
			s.Install.Disks = hosts.Disks{System: "vda", Installed: true}
			s.Install.Target = test.target

			decision := hosts.Next(s)
			if !test.sent {
				g.Expect(decision.Call).To(BeEmpty())
				g.Expect(decision.Status.Reason).To(Equal(infrastructurev1.ConfigUnsuitableReason))
				g.Expect(decision.Status.Message).To(ContainSubstring("has Talos on vda, where it would stay, but its config selects vdb"))

				return
			}

			g.Expect(decision.Call).To(Equal(hosts.ApplyConfig))
			g.Expect(decision.Record.InstallDisk).To(Equal(test.target.Selector))
		})
	}
}

func TestFreedHostRemembersItsInstallDisk(t *testing.T) {
	s := hostIn(infrastructurev1.HostClaimed)
	s.Record.InstallDisk = "/dev/vda"
	s.Claimant.Machine = hosts.Missing

	NewWithT(t).Expect(hosts.Next(s).Record).To(And(HaveField("Phase", infrastructurev1.HostAvailable), HaveField("InstallDisk", "/dev/vda")))
}
