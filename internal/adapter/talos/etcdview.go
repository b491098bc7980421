// SPDX-License-Identifier: Apache-2.0

package talos

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"sync"

	machineapi "github.com/siderolabs/talos/pkg/machinery/api/machine"
	"github.com/siderolabs/talos/pkg/machinery/constants"
	"github.com/siderolabs/talos/pkg/machinery/resources/block"
	runtimeres "github.com/siderolabs/talos/pkg/machinery/resources/runtime"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/emptypb"

	"github.com/maesh-dev/ichor/internal/core/etcd"
)

const etcdService = "etcd"

// observeEtcd sets node.Etcd. It queries etcd only if the service runs, because the calls would block for seconds.
func (s *session) observeEtcd(ctx context.Context, node *Node) {
	view := etcd.View{Answered: true}

	service, ok := node.Service(etcdService)

	switch {
	case len(node.Services) == 0:
		view.Problem = "its node did not report the state of etcd"
	case !ok && node.Stage != runtimeres.MachineStageRunning.String():
		view.Problem = "its node is still " + node.Stage
	case !ok:
		view.Problem = "its node has no etcd"
	case !service.Running():
		view.Problem = cmp.Or(service.Problem(), "etcd has stopped") // After leaving, it stays stopped until the next boot.
	default:
		s.queryEtcd(ctx, node, &view)
	}

	if view.Self == 0 {
		data, err := s.etcdData(ctx)
		view.Data = data
		node.recordGap("its etcd data", err)
	}

	node.Etcd = view
}

// queryEtcd reads the status, members and alarms of a running etcd into view and node.
func (s *session) queryEtcd(ctx context.Context, node *Node, view *etcd.View) {
	var (
		self                             *machineapi.EtcdMemberStatus
		members                          []etcd.Member
		alarms                           []etcd.Alarm
		statusErr, membersErr, alarmsErr error
		reads                            sync.WaitGroup
	)

	reads.Go(func() { self, statusErr = s.etcdStatus(ctx) })
	reads.Go(func() { members, membersErr = s.etcdMembers(ctx, ownMember) })
	reads.Go(func() { alarms, alarmsErr = s.etcdAlarms(ctx) })
	reads.Wait()

	if statusErr != nil {
		view.Problem = "etcd is not responding: " + asNodeError(statusErr).message

		return
	}

	view.Self = etcd.MemberID(self.GetMemberId())
	view.Leader = etcd.MemberID(self.GetLeader())
	view.Applied = self.GetRaftAppliedIndex()
	view.Errors = self.GetErrors()
	view.Data = etcd.DataPresent
	view.Database = etcd.Database{Size: self.GetDbSize(), InUse: self.GetDbSizeInUse()}
	node.Learner = self.GetIsLearner()
	node.EtcdServer = self.GetProtocolVersion()
	node.EtcdStorage = self.GetStorageVersion()

	// A learner cannot list members, which is not a failure.
	if membersErr != nil && !node.Learner {
		view.Problem = "failed to list etcd members: " + asNodeError(membersErr).message
		node.recordGap("its etcd members", membersErr)
	}

	if alarmsErr != nil && !node.Learner {
		node.recordGap("its etcd alarms", alarmsErr)
	}

	view.Members = members
	view.Alarms = alarms
}

func (s *session) etcdStatus(ctx context.Context) (*machineapi.EtcdMemberStatus, error) {
	response, err := invoke(ctx, s, s.readTimeout(), s.conn.machine.EtcdStatus, &emptypb.Empty{})

	var self *machineapi.EtcdMemberStatus
	for _, message := range response.GetMessages() {
		self = message.GetMemberStatus()
	}

	if err == nil && self.GetMemberId() == 0 {
		return nil, &nodeError{ErrFailed, "its node did not report its etcd member ID"}
	}

	return self, err
}

// ownMember and anyMember select the etcd member that a member list comes from.
const (
	ownMember = true
	anyMember = false
)

// etcdMembers lists the members, from the node's own member if local is set, and otherwise from any that the node can reach.
func (s *session) etcdMembers(ctx context.Context, local bool) ([]etcd.Member, error) {
	response, err := invoke(ctx, s, s.readTimeout(), s.conn.machine.EtcdMemberList, &machineapi.EtcdMemberListRequest{QueryLocal: local})

	return membersIn(response), err
}

func membersIn(response *machineapi.EtcdMemberListResponse) (members []etcd.Member) {
	for _, message := range response.GetMessages() {
		for _, member := range message.GetMembers() {
			members = append(members, etcd.Member{
				ID: etcd.MemberID(member.GetId()), Name: member.GetHostname(), PeerURLs: member.GetPeerUrls(), Learner: member.GetIsLearner(),
			})
		}
	}

	return members
}

func (s *session) etcdAlarms(ctx context.Context) (alarms []etcd.Alarm, _ error) {
	response, err := invoke(ctx, s, s.readTimeout(), s.conn.machine.EtcdAlarmList, &emptypb.Empty{})

	for _, message := range response.GetMessages() {
		for _, alarm := range message.GetMemberAlarms() {
			if alarm.GetAlarm() != machineapi.EtcdMemberAlarm_NONE {
				alarms = append(alarms, etcd.Alarm{Member: etcd.MemberID(alarm.GetMemberId()), Type: alarm.GetAlarm().String()})
			}
		}
	}

	return alarms, err
}

// etcdData reports whether the node has etcd data. DataAbsent requires a successful listing of an empty directory on a
// mounted volume, because an unmounted directory is empty too. Talos' Bootstrap likewise accepts only an empty directory.
func (s *session) etcdData(ctx context.Context) (etcd.DataState, error) {
	mounted, err := s.etcdMounted(ctx)
	if err != nil || !mounted {
		return etcd.DataUnknown, err
	}

	data := etcd.DataUnknown

	err = s.query(ctx, func(ctx context.Context) error {
		list, err := s.conn.machine.List(ctx, &machineapi.ListRequest{Root: constants.EtcdDataPath})
		if err != nil {
			return err
		}

		data, err = dataStateOf(list.Recv)

		return err
	})

	return data, err
}

// dataStateOf evaluates a listing of the data directory, which includes the directory itself.
func dataStateOf(next func() (*machineapi.FileInfo, error)) (etcd.DataState, error) {
	sawDirectory := false

	for {
		file, err := next()

		switch {
		case errors.Is(err, io.EOF) && sawDirectory:
			return etcd.DataAbsent, nil
		case errors.Is(err, io.EOF):
			return etcd.DataUnknown, status.Error(codes.Internal, "the etcd data directory is missing from its own listing")
		case err != nil:
			return etcd.DataUnknown, err
		case file.GetError() != "":
			return etcd.DataUnknown, status.Error(codes.Internal, "the etcd data directory cannot be listed")
		case file.GetName() != constants.EtcdDataPath:
			return etcd.DataPresent, nil
		case !file.GetIsDir():
			return etcd.DataUnknown, status.Error(codes.Internal, fmt.Sprintf("%s is not a directory", constants.EtcdDataPath))
		default:
			sawDirectory = true
		}
	}
}

// etcdMounted reports whether etcd's data volume is mounted, either as its own volume or as a directory on EPHEMERAL.
func (s *session) etcdMounted(ctx context.Context) (bool, error) {
	var mounted, ephemeral, directory bool

	err := cmp.Or(
		read(ctx, s, block.NewMountStatus(block.NamespaceName, constants.EtcdDataVolumeID), func(r *block.MountStatus) {
			mounted = r.TypedSpec().Target == constants.EtcdDataPath
		}),
		read(ctx, s, block.NewMountStatus(block.NamespaceName, constants.EphemeralPartitionLabel), func(r *block.MountStatus) {
			ephemeral = r.TypedSpec().Target == constants.EphemeralMountPoint
		}),
		read(ctx, s, block.NewVolumeStatus(block.NamespaceName, constants.EtcdDataVolumeID), func(r *block.VolumeStatus) {
			directory = r.TypedSpec().Type == block.VolumeTypeDirectory
		}),
	)
	if err != nil {
		return false, err
	}

	return ephemeral && (mounted || directory), nil
}
