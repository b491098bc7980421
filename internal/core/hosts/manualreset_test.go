// SPDX-License-Identifier: Apache-2.0

package hosts_test

import (
	"testing"
	"time"

	. "github.com/onsi/gomega"

	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/hosts"
	"github.com/maesh-dev/ichor/internal/core/storage/volumes"
)

// A retained host that the user resets by hand becomes available only once its ETCD partition and all disks in
// wipeDisks are blank too. Until then, Ichor wipes nothing itself, and its message names what remains.
func TestRetainedHostIsAvailableOnlyOnceAllThatAResetErasesIsBlank(t *testing.T) {
	g := NewWithT(t)
	s := hostIn(infrastructurev1.HostReleasing)
	s.Spec.Release = infrastructurev1.ReleaseSpec{Policy: infrastructurev1.ReleaseRetain, WipeDisks: []string{"/dev/sdb", "/dev/sdc"}}
	etcd := hosts.DiskDetails{Table: []volumes.Partition{{Device: "sda5", Label: "ETCD", Format: "xfs"}}}

	// At the release, the host has an ETCD partition and data on /dev/sdb. showDisks attaches the drives as /dev/sdb and
	// /dev/sdc, and false omits the EPHEMERAL partition. The message explains how to reset both by hand.
	showDisks(&s, false, drive{serial: "data", hasData: true})
	s.Node.DiskDetails["/dev/sda"] = etcd

	retained := hosts.Next(s)
	g.Expect(retained.Message).To(And(HaveSuffix("STATE,EPHEMERAL,ETCD"), ContainSubstring("gives the second, for /dev/sdb")))

	// The user resets only STATE and EPHEMERAL, and /dev/sdc, which was absent at the release, is back.
	s.Record = retained.Record
	s.Claimant = hosts.Claimant{}
	s.Now = s.Now.Add(time.Hour)
	s.Node.Mode = hosts.Maintenance
	showDisks(&s, false, drive{serial: "data", hasData: true}, drive{serial: "late", hasData: true})
	s.Node.DiskDetails["/dev/sda"] = etcd

	incomplete := hosts.Next(s)
	g.Expect(incomplete.Call).To(BeEmpty())
	g.Expect(incomplete.Record.Phase).To(Equal(infrastructurev1.HostRetained))
	g.Expect(incomplete.Message).To(And(ContainSubstring("serial late"), ContainSubstring("--drop-partition sda5 sdb sdc.")))

	// Once the ETCD partition is gone and both drives are blank, the host is available.
	showDisks(&s, false, drive{serial: "data"}, drive{serial: "late"})
	g.Expect(hosts.Next(s).Record.Phase).To(Equal(infrastructurev1.HostAvailable))
}
