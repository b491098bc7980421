// SPDX-License-Identifier: Apache-2.0

package hosts_test

import (
	"testing"

	. "github.com/onsi/gomega"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
	"github.com/maesh-dev/ichor/test/framework/builder"
	"github.com/maesh-dev/ichor/test/framework/invariants"
	"github.com/maesh-dev/ichor/test/framework/scenario"
	infrav1 "github.com/maesh-dev/ichor/test/sim/infrastructure/api/v1alpha1"
	"github.com/maesh-dev/ichor/test/sim/talossim"
)

// The TalosStorage's selector matches a USB disk that holds data, which Talos would overwrite. The host must get no
// config until the user accepts that, by the ID that the Machine's condition mirrors.
func TestNewHostKeepsADiskWithDataUntilTheUserNamesIt(t *testing.T) {
	t.Parallel()

	l := newLab(t, infrav1.FidelityLight)
	l.Watch.Pause(invariants.Disturbances)

	storage := scenario.LonghornStorage()
	storage.Spec.Volume = bootstrapv1.StorageVolume{Type: bootstrapv1.StorageVolumePartition, DiskSelector: "!system_disk"}
	l.Create(bareCluster(), builder.These{storage})

	backups := talossim.Disk{Name: "sda", Size: 2000e9, Transport: "usb", Serial: "BACKUPS", MBR: true}
	l.nodes["used"] = l.Boot(talossim.NodeOptions{Name: "used", Disks: []talossim.Disk{{Name: "vda", Size: 20 << 30}, backups}})
	l.Create(builder.These{builder.Host("used", l.nodes["used"].Address())}, machineOn(builder.Hosts{HostName: "used"}, "used"))

	l.HostIs("used", infrastructurev1.HostClaimed, controlplanev1.DiskHoldsDataReason, "accept overwrite-disks-")
	l.Consistently(func() int { return l.nodes["used"].CallCount("ApplyConfiguration") }, scenario.Quiet).Should(BeZero())

	l.AcceptOn("used", clusterv1.MachineInfrastructureReadyCondition)
	l.HostIs("used", provisioned, infrastructurev1.ProvisionedReason)
}
