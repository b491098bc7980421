// SPDX-License-Identifier: Apache-2.0

package assess_test

import (
	"testing"

	. "github.com/onsi/gomega"
	blockapi "github.com/siderolabs/talos/pkg/machinery/api/resource/definitions/block"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
	"github.com/maesh-dev/ichor/internal/core/nodeops/assess"
	"github.com/maesh-dev/ichor/internal/core/storage/volumes"
	"github.com/maesh-dev/ichor/internal/core/version"
	"github.com/maesh-dev/ichor/test/framework/nodeopstest"
)

// upgrading returns a worker that runs one release with an extension, and is to run another.
func upgrading(from, to, extension string) *assess.Subject {
	s := upToDate(bundle)
	s.Node.Version = from
	s.Node.Schematic = machineconfig.VanillaSchematic
	s.Node.Extensions = []string{extension}
	s.Input.ClusterConfig.Spec.Talos.Version = to

	return s
}

// An upgrade to a release with a known defect that affects the node is blocked until the user accepts the defect, and
// then proceeds with a warning. Each key is the ID of a defect. upgrading takes the running version, the target version
// and the node's extension.
func TestUpgradeWaitsForAKnownDefectThatAffectsTheNodeUntilItIsAccepted(t *testing.T) {
	onUSB := upgrading("v1.13.9", "v1.14.0", "other")
	onUSB.Disks = func() []volumes.Disk {
		return []volumes.Disk{{Spec: &blockapi.DiskSpec{Transport: "nvme"}}, {System: true, Spec: &blockapi.DiskSpec{Transport: "usb"}}}
	}

	for id, s := range map[string]*assess.Subject{
		"iscsi": upgrading("v1.13.7", "v1.13.8", "iscsi-tools"), "drbd": upgrading("v1.13.9", "v1.14.3", "drbd"), "usb-disk": onUSB,
	} {
		t.Run(id, func(t *testing.T) {
			g := NewWithT(t)

			blocked := assess.Assess(*s)
			g.Expect(blocked.Problem.Reason).To(Equal(controlplanev1.KnownDefectReason), id)
			g.Expect(blocked.Problem.Message).To(ContainSubstring("add %s to spec.talos.acceptedDefects", id))
			g.Expect(blocked.Work.Target).To(BeZero(), id)

			s.Input.ClusterConfig.Spec.Talos.AcceptedDefects = []string{id}
			accepted := assess.Assess(*s)
			g.Expect(accepted.Problem).To(BeZero(), id)
			g.Expect(accepted.Work.Target.Version).To(Equal(s.Input.ClusterConfig.Spec.Talos.Version))
			g.Expect(accepted.Warnings).To(HaveLen(1), id)
		})
	}
}

// A known defect of the target release does not block an upgrade if the node lacks the affected extension, or if its
// current release has the defect too. upgrading takes the running version, the target version and the node's extension.
func TestDefectDoesNotHoldANodeThatItSparesOrThatAlreadyHasIt(t *testing.T) {
	newSchematic := upgrading("v1.13.8", "v1.13.8", "iscsi-tools")
	newSchematic.Input.ClusterConfig.Spec.Talos.Schematic.Extensions = []string{"siderolabs/iscsi-tools"}

	for name, s := range map[string]*assess.Subject{
		"another extension":  upgrading("v1.13.7", "v1.13.8", "zfs"),
		"both have the flaw": upgrading("v1.14.2", "v1.14.3", "drbd"),
		"only the schematic": newSchematic,
	} {
		t.Run(name, func(t *testing.T) {
			g := NewWithT(t)
			got := assess.Assess(*s)
			g.Expect(got.Problem).To(BeZero(), name)
			g.Expect(got.Warnings).To(BeEmpty(), name)
			g.Expect(got.Work.Target).NotTo(BeZero(), name)
		})
	}
}

// An upgrade from Talos 1.13 to 1.15 passes through a 1.14 release, which is a hop. If the user chooses one with a DRBD
// defect, a node with DRBD gets a warning before the hop starts, and the forecast lists it as a problem.
func TestDefectOfALaterHopIsReportedInAdvance(t *testing.T) {
	g := NewWithT(t)
	j := nodeopstest.NewJourney(nodeopstest.Versions("v1.13.9", "v1.35.4"), nodeopstest.Versions("v1.15.0", "v1.35.4"))
	s := upgrading("v1.13.9", "v1.15.0", "drbd")

	s.Path = *j.Path()
	g.Expect(assess.Assess(*s).Warnings).NotTo(ContainElement(ContainSubstring("DRBD")), "the built-in hop is good")

	j.Spec.NodeOperations.UpgradePath.TalosVersions = []string{"v1.14.3"}
	j.ControlPlane.Unreported = true // No hop may start yet.
	s.Path = *j.Path()
	g.Expect(assess.Assess(*s).Warnings).To(ContainElement(MatchRegexp("^Talos v1.14.3 .*DRBD")))

	s.Path, s.Stops = assess.Subject{}.Path, j.Path().Stops("w")
	g.Expect(assess.ForecastOf(*s).Problems).To(ConsistOf(HaveField("Reason", controlplanev1.KnownDefectReason)))
}

// A node runs the first Talos minor that Ichor does not know. Its patch upgrade is blocked until allowUnknownMinor
// names that minor, and then proceeds with warnings. upgrading takes the running version, the target version and the
// node's extension.
func TestNodeOnTheNextMinorIsManagedOnlyWhileThatIsAllowed(t *testing.T) {
	g := NewWithT(t)
	next := version.NextMinor()
	s := upgrading(next+".0", next+".1", "other")

	g.Expect(assess.Assess(*s).Problem.Message).To(ContainSubstring("set spec.talos.allowUnknownMinor of the TalosClusterConfig to " + next))

	s.Input.ClusterConfig.Spec.Talos.AllowUnknownMinor = next
	got := assess.Assess(*s)
	g.Expect(got.Work.Installer).To(HaveSuffix(next + ".1"))
	g.Expect(got.Warnings).To(ConsistOf(ContainSubstring("has not checked which settings"), ContainSubstring("which etcd and pause images")))
}

// The schematic gains a kernel argument for a GRUB node whose config has no install section. Talos v1.14.0-rc.1 would
// ignore the argument (true), so the work is blocked. A final 1.14 release applies it.
func TestGRUBTakesTheImagesArgumentsWithoutAnInstallSectionFromTalos114On(t *testing.T) {
	for release, ignored := range map[string]bool{"v1.14.0-rc.1": true, "v1.14.7": false} {
		t.Run(release, func(t *testing.T) {
			s := upToDate(bundle)
			s.Input.Contract = version.Newest()
			s.Input.TalosConfig.Spec = bootstrapv1.TalosConfigSpec{Platform: bootstrapv1.PlatformCloud}
			s.Input.ClusterConfig.Spec.Talos.Version = release
			s.Node.Version = release
			s.Node.Active = must(machineconfig.Render(s.Input)).Bytes
			s.Node.Persistent = nil
			s.Input.ClusterConfig.Spec.Talos.Schematic.ExtraKernelArgs = []string{"quiet"}

			NewWithT(t).Expect(assess.Assess(*s).Problem.Blocks()).To(Equal(ignored), release)
		})
	}
}
