// SPDX-License-Identifier: Apache-2.0

package talossim

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/siderolabs/talos/pkg/machinery/api/common"
	"github.com/siderolabs/talos/pkg/machinery/api/machine"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/emptypb"
)

// The timeout and interval with which a real node retries leaving an unhealthy cluster.
const (
	leaveRetry    = 5 * time.Minute
	leaveInterval = 250 * time.Millisecond
)

// Bootstrap starts a new etcd cluster on this node, and responds before it is running.
func (s *machineService) Bootstrap(_ context.Context, request *machine.BootstrapRequest) (*machine.BootstrapResponse, error) {
	b := s.boot
	c := b.config()
	if c != nil && !c.controlPlane() && !b.image.version.Contract().AtLeast(14) {
		return nil, status.Error(codes.FailedPrecondition, "bootstrap can only be performed on a control plane node")
	}
	if err := b.mustBeControlPlane("bootstrap"); err != nil {
		return nil, err
	}
	switch {
	case c.etcdCA() == nil:
		return nil, status.Error(codes.InvalidArgument, "etcd is not configured, bootstrap is not possible")
	case !b.timeSynced():
		return nil, status.Error(codes.FailedPrecondition, "time is not in sync yet")
	}
	etcd := b.node.member()
	if etcd.exists() {
		return nil, status.Error(codes.AlreadyExists, "etcd data directory is not empty")
	}
	b.bootstrapEtcd(etcd, request)
	return &machine.BootstrapResponse{Messages: []*machine.Bootstrap{{}}}, nil
}

// etcdOf returns the node's etcd for a call. A worker has none.
func (s *machineService) etcdOf(api string) (etcdMember, error) {
	if err := s.boot.mustBeControlPlane(api); err != nil {
		return nil, err
	}
	etcd := s.boot.node.member()
	if etcd == nil {
		return nil, etcdError(errNoClient)
	}
	return etcd, nil
}

// etcdError converts an etcd error to a gRPC status as a real node does: a missing member is NotFound, a timeout is
// DeadlineExceeded, and anything else is Unknown.
func etcdError(err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, rpctypes.ErrMemberNotFound):
		return status.Error(codes.NotFound, err.Error())
	case errors.Is(err, context.DeadlineExceeded):
		return status.Error(codes.DeadlineExceeded, err.Error())
	default:
		return status.Error(codes.Unknown, err.Error())
	}
}

func (s *machineService) EtcdMemberList(ctx context.Context, request *machine.EtcdMemberListRequest) (*machine.EtcdMemberListResponse, error) {
	etcd, err := s.etcdOf("member list")
	if err != nil {
		return nil, err
	}
	members, err := etcd.list(ctx, request.GetQueryLocal())
	if err != nil {
		return nil, etcdError(err)
	}
	return &machine.EtcdMemberListResponse{Messages: []*machine.EtcdMembers{{Members: members}}}, nil
}

func (s *machineService) EtcdRemoveMemberByID(ctx context.Context, request *machine.EtcdRemoveMemberByIDRequest) (*machine.EtcdRemoveMemberByIDResponse, error) {
	etcd, err := s.etcdOf("etcd remove member")
	if err != nil {
		return nil, err
	}
	remark(ctx).say("member=%s", s.boot.node.world.ownerOf(request.GetMemberId()))
	if err := etcd.remove(ctx, request.GetMemberId()); err != nil {
		return nil, etcdError(err)
	}
	return &machine.EtcdRemoveMemberByIDResponse{Messages: []*machine.EtcdRemoveMemberByID{{}}}, nil
}

// ownerOf names the machine whose etcd member has an ID.
func (w *World) ownerOf(member uint64) string {
	for _, n := range w.Nodes() {
		if n.EtcdMemberID() == member {
			return n.Name()
		}
	}
	return "of no machine"
}

func (s *machineService) EtcdLeaveCluster(ctx context.Context, _ *machine.EtcdLeaveClusterRequest) (*machine.EtcdLeaveClusterResponse, error) {
	if _, err := s.etcdOf("etcd leave"); err != nil {
		return nil, err
	}
	if !s.boot.node.Faults().LeaveDoesNothing {
		if err := s.boot.leaveEtcd(ctx); err != nil {
			return nil, etcdError(err)
		}
	}
	return &machine.EtcdLeaveClusterResponse{Messages: []*machine.EtcdLeaveCluster{{}}}, nil
}

// leaveEtcd removes this node's member, stops it and wipes its data. The service stays down until the next boot, at
// which the node joins again.
func (b *boot) leaveEtcd(ctx context.Context) error {
	etcd := b.node.member()
	if fault := b.node.Faults().LeaveFails; fault != "" {
		return errors.New(fault)
	}
	ctx, cancel := context.WithTimeout(ctx, leaveRetry)
	defer cancel()
	ticker := time.NewTicker(leaveInterval)
	defer ticker.Stop()
	for {
		err := etcd.leave(ctx)
		if err == nil {
			break
		}
		// Retry after a timeout too: etcd loses a request that is proposed during a leader change, and the call then times out.
		lost := errors.Is(err, context.DeadlineExceeded) && ctx.Err() == nil
		if !lost && !errors.Is(err, rpctypes.ErrUnhealthy) {
			return err
		}
		select {
		case <-ctx.Done():
			return errors.Join(err, ctx.Err())
		case <-b.ctx.Done():
			return errGoingDown
		case <-ticker.C:
		}
	}
	b.mu.Lock()
	b.left = true
	b.mu.Unlock()
	etcd.stop()
	err := etcd.wipe()
	b.publish()
	return err
}

func (s *machineService) EtcdForfeitLeadership(ctx context.Context, _ *machine.EtcdForfeitLeadershipRequest) (*machine.EtcdForfeitLeadershipResponse, error) {
	etcd, err := s.etcdOf("etcd forfeit leadership")
	if err != nil {
		return nil, err
	}
	leader, err := etcd.forfeit(ctx)
	if err != nil {
		return nil, etcdError(err)
	}
	return &machine.EtcdForfeitLeadershipResponse{Messages: []*machine.EtcdForfeitLeadership{{Member: leader}}}, nil
}

func (s *machineService) EtcdStatus(ctx context.Context, _ *emptypb.Empty) (*machine.EtcdStatusResponse, error) {
	etcd, err := s.etcdOf("etcd status")
	if err != nil {
		return nil, err
	}
	member, err := etcd.status(ctx)
	if err != nil {
		return nil, etcdError(err)
	}
	n := s.boot.node
	member.StorageVersion = fmt.Sprintf("3.%d.0", n.etcdStorageVersion())
	n.mu.Lock()
	member.ProtocolVersion = n.etcdVersion.String()
	n.mu.Unlock()
	return &machine.EtcdStatusResponse{Messages: []*machine.EtcdStatus{{MemberStatus: member}}}, nil
}

func (s *machineService) EtcdAlarmList(ctx context.Context, _ *emptypb.Empty) (*machine.EtcdAlarmListResponse, error) {
	etcd, err := s.etcdOf("etcd alarm list")
	if err != nil {
		return nil, err
	}
	alarms, err := etcd.alarms(ctx)
	if err != nil {
		return nil, etcdError(err)
	}
	return &machine.EtcdAlarmListResponse{Messages: []*machine.EtcdAlarm{{MemberAlarms: alarms}}}, nil
}

func (s *machineService) EtcdAlarmDisarm(ctx context.Context, _ *emptypb.Empty) (*machine.EtcdAlarmDisarmResponse, error) {
	etcd, err := s.etcdOf("etcd alarm disarm")
	if err != nil {
		return nil, err
	}
	alarms, err := etcd.disarm(ctx)
	if err != nil {
		return nil, etcdError(err)
	}
	return &machine.EtcdAlarmDisarmResponse{Messages: []*machine.EtcdAlarmDisarm{{MemberAlarms: alarms}}}, nil
}

func (s *machineService) EtcdSnapshot(_ *machine.EtcdSnapshotRequest, stream machine.MachineService_EtcdSnapshotServer) error {
	etcd, err := s.etcdOf("etcd snapshot")
	if err != nil {
		return err
	}
	if size := s.boot.node.Faults().SnapshotBytes; size > 0 {
		hash := sha256.New()
		if _, err := io.CopyN(io.MultiWriter(chunks{stream}, hash), rand.Reader, size); err != nil {
			return err
		}
		return stream.Send(&common.Data{Bytes: hash.Sum(nil)})
	}
	return etcdError(etcd.snapshot(stream.Context(), chunks{stream}))
}

// chunks is an io.Writer that sends the data written to it as messages on an EtcdSnapshot stream.
type chunks struct {
	stream machine.MachineService_EtcdSnapshotServer
}

func (c chunks) Write(b []byte) (int, error) {
	if err := c.stream.Send(&common.Data{Bytes: b}); err != nil {
		return 0, err
	}
	return len(b), nil
}
