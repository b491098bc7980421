// SPDX-License-Identifier: Apache-2.0

package talossim

import (
	"context"

	"github.com/siderolabs/talos/pkg/machinery/api/machine"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/protobuf/types/known/emptypb"
)

// defaultQuota is that of etcd. Source: etcd, server/storage, DefaultQuotaBytes.
const defaultQuota = 2 << 30

func (s *machineService) EtcdDefragment(ctx context.Context, _ *emptypb.Empty) (*machine.EtcdDefragmentResponse, error) {
	etcd, err := s.etcdOf("etcd defragment")
	if err != nil {
		return nil, err
	}

	if err := etcd.defragment(ctx); err != nil {
		return nil, etcdError(err)
	}

	return &machine.EtcdDefragmentResponse{Messages: []*machine.EtcdDefragment{{}}}, nil
}

func (e *realEtcd) defragment(ctx context.Context) error {
	return e.local(ctx, func(ctx context.Context, c *clientv3.Client) error {
		_, err := c.Defragment(ctx, clientURL(e.address))

		return err
	})
}

func (e *modelEtcd) defragment(context.Context) error {
	return e.at(func(_ *etcdCluster, m *modelMember) error {
		m.size = m.inUse

		return nil
	})
}

// FillEtcd sets the sizes of a modeled member's database, in percent of the default quota.
func (n *Node) FillEtcd(size, inUse int64) error {
	model, modeled := n.member().(*modelEtcd)
	if !modeled {
		return notSimulated("filling a real etcd")
	}

	return model.at(func(_ *etcdCluster, m *modelMember) error {
		m.size = size * defaultQuota / 100
		m.inUse = inUse * defaultQuota / 100

		return nil
	})
}

// EtcdStatus returns that of the node's member, or nil if it does not run.
func (n *Node) EtcdStatus(ctx context.Context) *machine.EtcdMemberStatus {
	etcd := n.member()
	if etcd == nil {
		return nil
	}

	status, _ := etcd.status(ctx)

	return status
}
