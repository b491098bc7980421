// SPDX-License-Identifier: Apache-2.0

package talossim

import (
	"context"
	"slices"

	storageapi "github.com/siderolabs/talos/pkg/machinery/api/storage"
	"github.com/siderolabs/talos/pkg/machinery/constants"
	"github.com/siderolabs/talos/pkg/machinery/resources/block"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

type storageService struct {
	storageapi.UnimplementedStorageServiceServer

	boot *boot
}

// BlockDeviceWipe erases disks and partitions, which are named without /dev/. Source: Talos, internal/app/storaged/server.go.
func (s *storageService) BlockDeviceWipe(_ context.Context, request *storageapi.BlockDeviceWipeRequest) (*storageapi.BlockDeviceWipeResponse, error) {
	if s.boot.config() != nil {
		return nil, notSimulated("a wipe outside maintenance mode")
	}
	defer s.boot.publish()
	for _, device := range request.GetDevices() {
		if err := s.boot.node.wipeDevice(device.GetDevice(), device.GetDropPartition()); err != nil {
			return nil, err
		}
	}
	return &storageapi.BlockDeviceWipeResponse{Messages: []*storageapi.BlockDeviceWipe{{}}}, nil
}

func (n *Node) wipeDevice(name string, dropPartition bool) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	i := slices.IndexFunc(n.disk.partitions, func(p partition) bool { return p.device() == name })
	switch isDisk := slices.ContainsFunc(n.disks(), func(d Disk) bool { return d.Name == name }); {
	case !isDisk && i < 0:
		return status.Errorf(codes.NotFound, "blockdevice %q not found", name)
	case n.faults.DisksBusy:
		return status.Errorf(codes.FailedPrecondition, "block device %q is mounted or in use", name)
	case n.disk.installed && name == n.disks()[0].Name:
		return status.Errorf(codes.FailedPrecondition, "blockdevice %q is in use by volume %q", name, constants.MetaPartitionLabel)
	case isDisk:
		n.disk.erase(name)
		return nil
	}
	p := &n.disk.partitions[i]
	etcdOnEphemeral := n.disk.partition(constants.EtcdDataVolumeID) == nil
	holdsEtcd := p.volume == constants.EtcdDataVolumeID || (p.volume == constants.EphemeralPartitionLabel && etcdOnEphemeral)
	if holdsEtcd && n.etcd != nil {
		_ = n.etcd.wipe() // if files are left, the next start fails on them
	}
	p.filesystem = block.FilesystemTypeNone
	p.keys = nil
	if dropPartition {
		n.disk.partitions = slices.Delete(n.disk.partitions, i, i+1)
	}
	return nil
}

// erase leaves a disk blank.
func (d *disk) erase(name string) {
	d.drop(func(p partition) bool { return p.disk == name })
	d.loseContent(name)
}
