// SPDX-License-Identifier: Apache-2.0

package talossim

import (
	"slices"

	"github.com/siderolabs/talos/pkg/machinery/api/common"
	"github.com/siderolabs/talos/pkg/machinery/api/machine"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// serviceLog sends one invented line, and then Faults.Logged. It ignores the requested number of lines.
func (b *boot) serviceLog(id string, stream machine.MachineService_LogsServer) error {
	if !slices.ContainsFunc(b.services(), func(s service) bool { return s.id == id }) {
		return status.Errorf(codes.Unknown, "log %q was not registered", id)
	}

	return stream.Send(&common.Data{Bytes: []byte("starting " + id + "\n" + b.node.Faults().Logged)})
}

// Dmesg sends one invented line.
func (s *machineService) Dmesg(_ *machine.DmesgRequest, stream machine.MachineService_DmesgServer) error {
	return stream.Send(&common.Data{Bytes: []byte("kern: notice: boot " + s.boot.id + "\n")})
}
