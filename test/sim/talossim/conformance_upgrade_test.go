// SPDX-License-Identifier: Apache-2.0

package talossim_test

import (
	"errors"
	"io"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	"github.com/siderolabs/talos/pkg/machinery/api/machine"
	"github.com/siderolabs/talos/pkg/machinery/client"
	"github.com/siderolabs/talos/pkg/machinery/role"
	"google.golang.org/grpc/codes"

	"github.com/maesh-dev/ichor/test/sim/talossim"
)

func pull(s *subject, c *client.Client, image string) error {
	stream, err := c.ImageClient.Pull(s.ctx, &machine.ImageServicePullRequest{Containerd: system(), ImageRef: image})
	if err != nil {
		return err
	}
	for {
		if _, err := stream.Recv(); err != nil {
			if errors.Is(err, io.EOF) {
				return nil
			}
			return err
		}
	}
}

// upgrade installs a Talos image on the node and returns the installer's exit code.
func upgrade(s *subject, c *client.Client, image string) (int32, error) {
	stream, err := c.LifecycleClient.Upgrade(s.ctx, &machine.LifecycleServiceUpgradeRequest{
		Containerd: system(), Source: &machine.InstallArtifactsSource{ImageName: image},
	})
	if err != nil {
		return 0, err
	}
	exit := int32(-1)
	for {
		response, err := stream.Recv()
		if errors.Is(err, io.EOF) {
			return exit, nil
		}
		if err != nil {
			return exit, err
		}
		if code, ok := response.GetProgress().GetResponse().(*machine.LifecycleServiceInstallProgress_ExitCode); ok {
			exit = code.ExitCode
		}
	}
}

func pullAndUpgrade(s *subject, image string) {
	c := s.as(role.Admin)
	s.Expect(pull(s, c, image)).To(Succeed())
	exit, err := upgrade(s, c, image)
	s.Expect(err).NotTo(HaveOccurred())
	s.Expect(exit).To(BeZero())
}

// startInstaller returns once the node has begun to install newer114.
func startInstaller(s *subject, c *client.Client) {
	s.Expect(pull(s, c, newer114)).To(Succeed())

	stream, err := c.LifecycleClient.Upgrade(s.ctx, &machine.LifecycleServiceUpgradeRequest{
		Containerd: system(), Source: &machine.InstallArtifactsSource{ImageName: newer114},
	})
	s.Expect(err).NotTo(HaveOccurred())
	s.Expect(stream.Recv()).NotTo(BeNil())
}

// legacyUpgrade upgrades the node to image113 with the legacy call, and waits for its reboot.
func legacyUpgrade(s *subject, options ...client.UpgradeOption) {
	before := s.node.BootID()
	s.Expect(s.as(role.Admin).UpgradeWithOptions(s.ctx, append(options, client.WithUpgradeImage(image113))...)).NotTo(BeNil())
	rebooted(s, before)
	s.Expect(s.node.Version()).To(Equal("v1.13.0"))
}

func rollBack(s *subject) {
	before := s.node.BootID()
	s.Expect(s.as(role.Admin).Rollback(s.ctx)).To(Succeed())
	rebooted(s, before)
}

func reboot(s *subject) {
	before := s.node.BootID()
	s.Expect(s.as(role.Admin).Reboot(s.ctx)).To(Succeed())
	rebooted(s, before)
}

func read(s *subject, c *client.Client, path string) (string, error) {
	reader, err := c.Read(s.ctx, path)
	if err != nil {
		return "", err
	}
	content, err := io.ReadAll(reader)
	return string(content), err
}

var upgradeClaims = []claim{
	{
		behavior: "installs beside the running system, and a reboot activates it", source: sourceUpgrade,
		check: func(_ *testing.T, s *subject) {
			before := s.node.BootID()
			pullAndUpgrade(s, newer114)
			s.Expect(s.node.BootID()).To(Equal(before))
			s.Expect(s.node.Version()).To(Equal("v1.14.1"))
			reboot(s)
			s.Expect(s.node.Version()).To(Equal("v1.14.2"))
		},
	},
	{
		behavior: "requires a pulled image", source: sourceUpgrade,
		check: func(_ *testing.T, s *subject) {
			_, err := upgrade(s, s.as(role.Admin), newer114)
			s.Expect(err).To(code(codes.Internal))
			s.Expect(pull(s, s.as(role.Admin), "ghcr.io/siderolabs/installer:v1.14.9")).To(code(codes.NotFound))
		},
	},
	{
		behavior: "a failed installer yields an exit code, not an error, and changes nothing", source: sourceUpgrade,
		options: subjectOptions{faults: talossim.Faults{InstallExitCode: 7}},
		check: func(_ *testing.T, s *subject) {
			s.Expect(pull(s, s.as(role.Admin), newer114)).To(Succeed())
			exit, err := upgrade(s, s.as(role.Admin), newer114)
			s.Expect(err).NotTo(HaveOccurred())
			s.Expect(exit).To(Equal(int32(7)))
			reboot(s)
			s.Expect(s.node.Version()).To(Equal("v1.14.1"))
		},
	},
	{
		behavior: "a system that fails to boot is reverted automatically", source: sourceUpgrade,
		options: subjectOptions{faults: talossim.Faults{BootFails: ":v1.14.2"}},
		check: func(_ *testing.T, s *subject) {
			pullAndUpgrade(s, newer114)
			reboot(s)
			s.Expect(s.node.Version()).To(Equal("v1.14.1"))
		},
	},
	{
		behavior: "a system that boots and is never ready stays until Rollback", source: sourceUpgrade,
		options: subjectOptions{faults: talossim.Faults{NeverReady: ":v1.14.2"}},
		check: func(_ *testing.T, s *subject) {
			pullAndUpgrade(s, newer114)
			reboot(s)
			s.Expect(s.node.Version()).To(Equal("v1.14.2"))
			s.Eventually(func() bool { return s.voter(s.node) }, wait, "5ms").Should(BeTrue())
			s.Consistently(func() string { return statusOf(s) }, "100ms", "10ms").Should(
				MatchRegexp(`^booting false \[services: .*kubelet not healthy.* nodeReady: .*\]$`), "a service that is not healthy is not up")
			rollBack(s)
			s.Expect(s.node.Version()).To(Equal("v1.14.1"))
		},
	},
	{
		behavior: "there is nothing to roll back to on a fresh disk", source: "Talos source: Rollback",
		check: func(_ *testing.T, s *subject) {
			s.Expect(s.as(role.Admin).Rollback(s.ctx)).NotTo(Succeed())
		},
	},
	{
		behavior: "a second upgrade before the reboot destroys the running system", source: sourceUpgrade,
		check: func(_ *testing.T, s *subject) {
			pullAndUpgrade(s, newer114)
			pullAndUpgrade(s, newest)
			reboot(s)
			s.Expect(s.node.Version()).To(Equal("v1.14.3"))
			rollBack(s)
			s.Expect(s.node.Version()).To(Equal("v1.14.2"))
		},
	},
	{
		behavior: "does not exist in 1.12, nor does the pull", source: "Talos 1.13 release notes", options: subjectOptions{image: image112},
		check: func(_ *testing.T, s *subject) {
			s.Expect(pull(s, s.as(role.Admin), image113)).To(code(codes.Unimplemented))
			_, err := upgrade(s, s.as(role.Admin), image113)
			s.Expect(err).To(code(codes.Unimplemented))
		},
	},
	{
		behavior: "the legacy call installs and reboots by itself", source: sourceUpgrade, options: subjectOptions{image: image112},
		check: func(_ *testing.T, s *subject) {
			legacyUpgrade(s)
		},
	},
	{
		behavior: "the legacy call rejects a cluster of two members", source: sourceUpgrade,
		options: subjectOptions{image: image112, controlPlanes: 2},
		check: func(_ *testing.T, s *subject) {
			_, err := s.as(role.Admin).UpgradeWithOptions(s.ctx, client.WithUpgradeImage(image113))
			s.Expect(err).To(HaveOccurred())
			s.Expect(s.node.Version()).To(Equal("v1.12.0"))
		},
	},
	{
		behavior: "the installer finishes although the caller disconnects", source: sourceUpgrade,
		check: func(_ *testing.T, s *subject) {
			s.Expect(pull(s, s.as(role.Admin), newer114)).To(Succeed())
			before := s.node.BootID()
			s.node.CrashAfter("LifecycleService/Upgrade")
			_, _ = upgrade(s, s.as(role.Admin), newer114) // the result depends on when the power is cut
			rebooted(s, before)
			s.Expect(s.node.Version()).To(Equal("v1.14.2"))
		},
	},
	{
		behavior: "only one at a time", source: "Talos source: internal/app/lifecycle, Service", options: subjectOptions{faults: talossim.Faults{InstallTakes: time.Hour}},
		check: func(_ *testing.T, s *subject) {
			c := s.as(role.Admin)
			startInstaller(s, c)
			_, err := upgrade(s, c, newer114)
			s.Expect(err).To(code(codes.FailedPrecondition))
		},
	},
	{
		behavior: "a power cut while the installer works leaves the system that runs", source: sourceUpgrade,
		options: subjectOptions{faults: talossim.Faults{InstallTakes: time.Hour}},
		check: func(_ *testing.T, s *subject) {
			c := s.as(role.Admin)
			startInstaller(s, c)
			s.Expect(s.node.Crash(s.ctx)).To(Succeed())
			s.Expect(s.node.Version()).To(Equal("v1.14.1"))
		},
	},
	{
		behavior: "the forced legacy call skips the etcd check", source: sourceUpgrade,
		options: subjectOptions{image: image112, controlPlanes: 2},
		check: func(_ *testing.T, s *subject) {
			legacyUpgrade(s, client.WithUpgradeForce(true))
		},
	},
	{
		behavior: "the legacy call is rejected while a member is unhealthy", source: sourceUpgrade,
		options: subjectOptions{image: image112, controlPlanes: 3},
		check: func(_ *testing.T, s *subject) {
			s.nodes[2].PowerOff()
			_, err := s.as(role.Admin).UpgradeWithOptions(s.ctx, client.WithUpgradeImage(image113))
			s.Expect(err).To(HaveOccurred())
			s.Expect(s.nodes[2].PowerOn(s.ctx)).To(Succeed())
			s.Eventually(func() bool { return s.voter(s.nodes[2]) }, wait, "5ms").Should(BeTrue())
			legacyUpgrade(s)
		},
	},
}
