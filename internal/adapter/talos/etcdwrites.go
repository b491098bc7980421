// SPDX-License-Identifier: Apache-2.0

package talos

import (
	"context"
	"io"
	"time"

	machineapi "github.com/siderolabs/talos/pkg/machinery/api/machine"
	"github.com/siderolabs/talos/pkg/machinery/constants"

	"github.com/maesh-dev/ichor/internal/core/etcd"
)

// EtcdWrites reports whether a node's etcd has written to its data in this boot. An etcd that keeps exiting, such as
// over an unknown flag, may never have opened its files, so their times are compared with the start of machined.
func (n *Nodes) EtcdWrites(ctx context.Context, node Node) etcd.Writes {
	service, _ := node.Service(etcdService)
	machined, booted := node.Service("machined")

	switch {
	// A running etcd has reported its version.
	case node.EtcdServer != "":
		return etcd.Written
	case !booted:
		return etcd.WritesUnknown
	case !service.ran:
		return etcd.Unwritten
	}

	switch modified, err := n.etcdModified(ctx, node.Machine); {
	case err != nil:
		return etcd.WritesUnknown
	case modified.Before(machined.firstEvent):
		return etcd.Unwritten
	default:
		return etcd.Written
	}
}

// etcdModified returns when a file of the member was last written. The directory above is left out, because etcd tests
// whether it can write there before it opens any data.
func (n *Nodes) etcdModified(ctx context.Context, machine string) (time.Time, error) {
	var last int64

	err := n.operate(ctx, machine, admin, func(ctx context.Context, s *session) error {
		request := &machineapi.ListRequest{Root: constants.EtcdDataPath + "/member", Recurse: true}

		if err := s.list(ctx, request, func(file *machineapi.FileInfo) { last = max(last, file.GetModified()) }); err != nil || last > 0 {
			return err
		}

		return io.EOF // nothing was listed
	})

	return time.Unix(last, 0), err
}
