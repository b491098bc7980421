// SPDX-License-Identifier: Apache-2.0

package talossim_test

import (
	"testing"

	"github.com/cosi-project/runtime/pkg/safe"
	"github.com/cosi-project/runtime/pkg/state"
	. "github.com/onsi/gomega"
	"github.com/siderolabs/talos/pkg/machinery/api/machine"
	machinetype "github.com/siderolabs/talos/pkg/machinery/config/machine"
	"github.com/siderolabs/talos/pkg/machinery/resources/block"
	configres "github.com/siderolabs/talos/pkg/machinery/resources/config"
	"github.com/siderolabs/talos/pkg/machinery/resources/k8s"
	"github.com/siderolabs/talos/pkg/machinery/resources/network"
	runtimeres "github.com/siderolabs/talos/pkg/machinery/resources/runtime"
	"github.com/siderolabs/talos/pkg/machinery/resources/secrets"
	"github.com/siderolabs/talos/pkg/machinery/role"
	"google.golang.org/grpc/codes"

	"github.com/maesh-dev/ichor/test/sim/talossim"
)

const (
	sourceStaticPods = "Talos source: internal/app/machined/pkg/controllers/k8s, ControlPlaneStaticPodController"
	sourceVolumes    = "Talos source: internal/app/machined/pkg/controllers/block, VolumeManagerController; documentation: user volumes"
)

const (
	volumePatch = "apiVersion: v1alpha1\nkind: UserVolumeConfig\nname: longhorn\n" +
		"provisioning: {diskSelector: {match: \"!system_disk && disk.transport == 'nvme'\"}, minSize: 10GiB}\n"
	hugePatch      = "apiVersion: v1alpha1\nkind: UserVolumeConfig\nname: huge\nprovisioning: {diskSelector: {match: \"!system_disk\"}, minSize: 10TiB}\n"
	schedulerPatch = "apiVersion: v1alpha1\nkind: KubeSchedulerConfig\nextraArgs: {v: \"4\"}\n"
)

// twoDisks is a machine with a second disk.
var twoDisks = []talossim.Disk{
	{Name: "vda", Size: 50 << 30, Transport: "virtio"},
	{Name: "nvme0n1", Size: 100 << 30, Transport: "nvme", Serial: "data-1"},
}

func volumeStatus(s *subject, id string) *block.VolumeStatusSpec {
	return resourceOf[*block.VolumeStatus](s, id).TypedSpec()
}

func podVersion(s *subject, id string) string {
	return configVersion(resourceOf[*k8s.StaticPod](s, id))
}

func configVersion(static *k8s.StaticPod) string {
	annotations := static.TypedSpec().Pod["metadata"].(map[string]any)["annotations"].(map[string]any) //nolint:forcetypeassert // a pod has both
	return annotations["talos.dev/config-version"].(string)                                            //nolint:forcetypeassert // as above
}

var resourceClaims = []claim{
	{
		behavior: "readers can read name, type and addresses", source: sourceResources, harmless: true,
		check: func(_ *testing.T, s *subject) {
			s.Expect(resourceOf[*k8s.Nodename](s, k8s.NodenameID).TypedSpec().Nodename).NotTo(BeEmpty())
			s.Expect(resourceOf[*configres.MachineType](s, configres.MachineTypeID).MachineType()).To(Equal(machinetype.TypeControlPlane))
			s.Expect(resourceOf[*network.NodeAddress](s, network.NodeAddressCurrentID).TypedSpec().Addresses).NotTo(BeEmpty())
		},
	},
	{
		behavior: "only admins can read resources with secrets", source: sourceResources, harmless: true,
		check: func(_ *testing.T, s *subject) {
			reader, admin := s.as(role.Reader).COSI, s.as(role.Admin).COSI
			_, err := safe.StateGetByID[*secrets.API](s.ctx, reader, secrets.APIID)
			s.Expect(err).To(code(codes.PermissionDenied))
			_, err = safe.StateGetByID[*k8s.KubeletSpec](s.ctx, reader, k8s.KubeletID)
			s.Expect(err).To(code(codes.PermissionDenied))
			api, err := safe.StateGetByID[*secrets.API](s.ctx, admin, secrets.APIID)
			s.Expect(err).NotTo(HaveOccurred())
			s.Expect(api.TypedSpec().Server.Key).NotTo(BeEmpty())
			kubelet, err := safe.StateGetByID[*k8s.KubeletSpec](s.ctx, admin, k8s.KubeletID)
			s.Expect(err).NotTo(HaveOccurred())
			s.Expect(kubelet.TypedSpec().Image).NotTo(BeEmpty())
		},
	},
	{
		behavior: "no role can write", source: "Talos source: internal/app/resources, access policy", harmless: true,
		check: func(_ *testing.T, s *subject) {
			err := s.as(role.Admin).COSI.Destroy(s.ctx, runtimeres.NewMachineStatus().Metadata())
			// The COSI client reports a forbidden write as an owner conflict error.
			s.Expect(state.IsOwnerConflictError(err)).To(BeTrue(), "%v", err)
		},
	},
	{
		behavior: "a control plane's static pods run once etcd does", source: sourceStaticPods,
		options: subjectOptions{bare: true},
		check: func(_ *testing.T, s *subject) {
			ready := func() int {
				list, err := safe.StateListAll[*k8s.StaticPodStatus](s.ctx, s.as(role.Reader).COSI)
				s.Expect(err).NotTo(HaveOccurred())
				return list.Len()
			}
			s.Expect(ready()).To(BeZero())
			s.Expect(s.as(role.Admin).Bootstrap(s.ctx, &machine.BootstrapRequest{})).To(Succeed())
			s.Eventually(ready, wait, "5ms").Should(Equal(3))
		},
	},
	{
		behavior: "changing a component's config changes only its own version", source: sourceStaticPods,
		check: func(_ *testing.T, s *subject) {
			before, manager := podVersion(s, k8s.SchedulerID), podVersion(s, k8s.ControllerManagerID)
			s.Expect(patchNow(s, schedulerPatch)).To(Succeed())
			s.Eventually(func() string { return podVersion(s, k8s.SchedulerID) }, wait, "5ms").ShouldNot(Equal(before))
			s.Expect(podVersion(s, k8s.ControllerManagerID)).To(Equal(manager))
		},
	},
	{
		behavior: "readers can read disks, partitions and the system disk", source: sourceResources, harmless: true,
		check: func(_ *testing.T, s *subject) {
			c := s.as(role.Reader).COSI
			disks, err := safe.StateListAll[*block.Disk](s.ctx, c)
			s.Expect(err).NotTo(HaveOccurred())
			s.Expect(disks.Len()).To(BeNumerically(">", 0))
			system, err := safe.StateGetByID[*block.SystemDisk](s.ctx, c, block.SystemDiskID)
			s.Expect(err).NotTo(HaveOccurred())
			s.Expect(system.TypedSpec().DevPath).To(HavePrefix("/dev/"))
			s.Expect(volumeStatus(s, "EPHEMERAL").Phase).To(Equal(block.VolumePhaseReady))
		},
	},
	{
		behavior: "a user volume is created on the first matching disk, and mounted", source: sourceVolumes,
		options: subjectOptions{disks: twoDisks},
		check: func(_ *testing.T, s *subject) {
			s.Expect(patchNow(s, volumePatch)).To(Succeed())
			volume := volumeStatus(s, "u-longhorn")
			s.Expect(volume.Phase).To(Equal(block.VolumePhaseReady))
			s.Expect(volume.ParentLocation).To(Equal("/dev/nvme0n1"))
			s.Expect(volume.Size).To(BeNumerically("==", 100<<30))
			mount := resourceOf[*block.MountStatus](s, "u-longhorn")
			s.Expect(mount.TypedSpec().Target).To(Equal("/var/mnt/longhorn"))

			reboot(s)
			s.Expect(volumeStatus(s, "u-longhorn").PartitionUUID).To(Equal(volume.PartitionUUID), "data outlives a reboot")
		},
	},
	{
		behavior: "a volume that fits on no disk reports a failure", source: sourceVolumes,
		options: subjectOptions{disks: twoDisks},
		check: func(_ *testing.T, s *subject) {
			s.Expect(patchNow(s, hugePatch)).To(Succeed())
			volume := volumeStatus(s, "u-huge")
			s.Expect(volume.Phase).To(Equal(block.VolumePhaseFailed))
			s.Expect(volume.ErrorMessage).NotTo(BeEmpty())
		},
	},
}
