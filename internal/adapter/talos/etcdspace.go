// SPDX-License-Identifier: Apache-2.0

package talos

import (
	"context"
	"strconv"
	"time"

	"github.com/siderolabs/talos/pkg/machinery/config/configloader"
	configres "github.com/siderolabs/talos/pkg/machinery/resources/config"
	"google.golang.org/protobuf/types/known/emptypb"

	"github.com/maesh-dev/ichor/internal/core/etcd"
)

// defragmentTimeout leaves enough of a one-minute reconcile to report the result. etcd continues after it.
const defragmentTimeout = 40 * time.Second

// EtcdQuota reads the limit of a member's database from its node's config, because Talos omits it from etcd's status.
func (n *Nodes) EtcdQuota(ctx context.Context, machine string) (int64, error) {
	quota := int64(etcd.DefaultQuota)

	err := n.operate(ctx, machine, admin, func(ctx context.Context, s *session) error {
		active, err := s.config(ctx, configres.ActiveID)
		if err != nil {
			return err
		}

		config, err := configloader.NewFromBytes(active)
		if err != nil || config.Cluster() == nil {
			return &nodeError{ErrFailed, "its config cannot be read"} // the error may quote a secret
		}

		for _, value := range config.Cluster().Etcd().ExtraArgs()["quota-backend-bytes"] {
			if bytes, _ := strconv.ParseInt(value, 0, 64); bytes > 0 {
				quota = bytes
			}
		}

		return nil
	})

	return quota, err
}

// Defragment frees the unused space in the database of a node's member.
func (n *Nodes) Defragment(ctx context.Context, machine string, checked time.Time) error {
	return n.operate(ctx, machine, operator, func(ctx context.Context, s *session) error {
		if err := s.requireCurrent(checked); err != nil {
			return err
		}

		return send(ctx, s, defragmentTimeout, s.conn.machine.EtcdDefragment, &emptypb.Empty{})
	})
}

// DisarmAlarms ends every alarm of the node's etcd cluster.
func (n *Nodes) DisarmAlarms(ctx context.Context, machine string, checked time.Time) error {
	return n.operate(ctx, machine, operator, func(ctx context.Context, s *session) error {
		if err := s.requireCurrent(checked); err != nil {
			return err
		}

		return send(ctx, s, operationTimeout, s.conn.machine.EtcdAlarmDisarm, &emptypb.Empty{})
	})
}
