// SPDX-License-Identifier: Apache-2.0

package talossim

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"context"
	"fmt"
	"runtime"

	"github.com/siderolabs/talos/pkg/machinery/api/common"
	"github.com/siderolabs/talos/pkg/machinery/api/machine"
	timeapi "github.com/siderolabs/talos/pkg/machinery/api/time"
	"github.com/siderolabs/talos/pkg/machinery/role"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/emptypb"
	"google.golang.org/protobuf/types/known/timestamppb"
)

// machineService implements MachineService. Other methods return Unimplemented.
type machineService struct {
	machine.UnimplementedMachineServiceServer

	boot *boot
}

func (s *machineService) Version(context.Context, *emptypb.Empty) (*machine.VersionResponse, error) {
	// Source: Talos 1.12, internal/app/maintenance/server.go, assertAdminRole.
	if s.boot.config() == nil && !s.boot.image.version.Contract().AtLeast(13) {
		return nil, status.Error(codes.Unimplemented, "API is not implemented in maintenance mode")
	}
	return &machine.VersionResponse{Messages: []*machine.Version{{
		Version: &machine.VersionInfo{
			Tag: s.boot.image.version.String(), Sha: "simulated", GoVersion: runtime.Version(), Os: "linux", Arch: "amd64",
		},
		Platform: &machine.PlatformInfo{Name: s.boot.node.platform(), Mode: runtimeMode(s.boot.node.options.Metal).String()},
		Features: &machine.FeaturesInfo{Rbac: true},
	}}}, nil
}

func (n *Node) platform() string {
	if n.options.Container {
		return "container"
	}
	if n.options.Metal {
		return "metal"
	}
	return "nocloud"
}

func (b *boot) mustBeConfigured(what string) error {
	if b.config() == nil {
		return status.Errorf(codes.FailedPrecondition, "%s: not possible in maintenance mode", what)
	}
	return nil
}

// mustBeControlPlane returns the error that a worker gives for a control-plane call. Source: Talos,
// internal/app/internal/machinehelper, CheckControlplane.
func (b *boot) mustBeControlPlane(api string) error {
	switch c := b.config(); {
	case c == nil:
		return status.Errorf(codes.Unimplemented, "machine type is not set, cannot use %s API", api)
	case !c.controlPlane():
		return status.Errorf(codes.Unimplemented, "%s is only available on control plane nodes", api)
	default:
		return nil
	}
}

// Kubeconfig streams an admin kubeconfig as a compressed archive of one file.
func (s *machineService) Kubeconfig(_ *emptypb.Empty, stream machine.MachineService_KubeconfigServer) error {
	if err := s.boot.mustBeControlPlane("kubeconfig"); err != nil {
		return err
	}
	c := s.boot.config()
	kubeconfig, err := adminKubeconfig(c)
	if err != nil {
		return err
	}
	var buffer bytes.Buffer
	compressed := gzip.NewWriter(&buffer)
	archive := tar.NewWriter(compressed)
	if err := archive.WriteHeader(&tar.Header{Typeflag: tar.TypeReg, Name: "kubeconfig", Size: int64(len(kubeconfig)), Mode: 0o600}); err != nil {
		return err
	}
	if _, err := archive.Write(kubeconfig); err != nil {
		return err
	}
	if err := archive.Close(); err != nil {
		return err
	}
	if err := compressed.Close(); err != nil {
		return err
	}
	return stream.Send(&common.Data{Bytes: buffer.Bytes()})
}

// timeService implements TimeService.
type timeService struct {
	timeapi.UnimplementedTimeServiceServer

	boot *boot
}

func (s *timeService) TimeCheck(ctx context.Context, request *timeapi.TimeRequest) (*timeapi.TimeResponse, error) {
	if s.boot.image.version.Since("v1.14.3", "v1.13.11") && !rolesOf(ctx).IncludesAny(role.MakeSet(role.Admin, role.Operator)) {
		return nil, status.Error(codes.PermissionDenied, "not authorized")
	}
	if err := s.boot.node.dial(s.boot.config(), request.GetServer()); err != nil {
		return nil, fmt.Errorf("error querying NTP server %q: %w", request.GetServer(), err)
	}
	return &timeapi.TimeResponse{Messages: []*timeapi.Time{{
		Server: request.GetServer(), Localtime: timestamppb.New(s.boot.now()), Remotetime: timestamppb.Now(),
	}}}, nil
}
