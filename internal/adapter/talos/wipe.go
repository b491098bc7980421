// SPDX-License-Identifier: Apache-2.0

package talos

import (
	"context"

	storageapi "github.com/siderolabs/talos/pkg/machinery/api/storage"
	"google.golang.org/grpc/status"
)

// WipeInMaintenance erases disks and drops partitions, named without /dev/, on the server that has the fingerprint. A
// reboot can rename the devices, and changes the fingerprint.
func WipeInMaintenance(ctx context.Context, address, fingerprint string, devices []string) error {
	request := &storageapi.BlockDeviceWipeRequest{}
	for _, device := range devices {
		request.Devices = append(request.Devices,
			&storageapi.BlockDeviceWipeDescriptor{Device: device, Method: storageapi.BlockDeviceWipeDescriptor_FAST, DropPartition: true})
	}

	return callInMaintenance(ctx, address, fingerprint, func(ctx context.Context, conn *connection) error {
		_, err := storageapi.NewStorageServiceClient(conn.grpc).BlockDeviceWipe(ctx, request)

		return err
	}, func(err error) error {
		return &nodeError{ErrPrecondition, "Talos rejected the wipe: " + reportable(status.Convert(err).Message())}
	})
}
