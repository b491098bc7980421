// SPDX-License-Identifier: Apache-2.0

package talos

import (
	"cmp"
	"context"
	"errors"
	"io"
	"maps"
	"slices"
	"time"

	"github.com/siderolabs/gen/xslices"
	"github.com/siderolabs/talos/pkg/machinery/api/common"
	machineapi "github.com/siderolabs/talos/pkg/machinery/api/machine"
	"github.com/siderolabs/talos/pkg/machinery/constants"
	"github.com/siderolabs/talos/pkg/machinery/role"
	"google.golang.org/grpc"

	"github.com/maesh-dev/ichor/internal/adapter/bounded"
	"github.com/maesh-dev/ichor/internal/core/etcd"
)

const (
	snapshotTimeout = time.Hour
	uploadChunk     = 1 << 20
)

// ErrNoHealthyMember means that etcd has no quorum, or that no member can be reached.
var ErrNoHealthyMember = errors.New("no healthy etcd member is reachable through the Talos API")

// Snapshot streams an etcd snapshot from a healthy voting member. A failure ends the stream with an error. Close it.
func (n *Nodes) Snapshot(ctx context.Context) (io.ReadCloser, error) {
	nodes := n.Observe(ctx)
	hosts := xslices.Map(slices.Sorted(maps.Keys(nodes)), func(name string) etcd.Host { return etcd.Host{Name: name, View: nodes[name].Etcd} })

	healthy := etcd.Assess(hosts).LeaderCandidates(0, nil)
	if len(healthy) == 0 {
		return nil, ErrNoHealthyMember
	}

	return n.download(ctx, healthy[0].Host, operator, func(ctx context.Context, s *session) (chunks, error) {
		return s.conn.machine.EtcdSnapshot(ctx, &machineapi.EtcdSnapshotRequest{})
	}), nil
}

// Database streams the database file of a Machine's member, which needs neither quorum nor a running etcd. Close it.
func (n *Nodes) Database(ctx context.Context, machine string) io.ReadCloser {
	return n.download(ctx, machine, admin, func(ctx context.Context, s *session) (chunks, error) {
		return s.conn.machine.Read(ctx, &machineapi.ReadRequest{Path: constants.EtcdDataPath + "/member/snap/db"})
	})
}

// chunks is the response to a call for a file or a log.
type chunks = grpc.ServerStreamingClient[common.Data]

// download streams the chunks of the call that open makes. An error of the call ends the returned reader.
func (n *Nodes) download(ctx context.Context, machine string, as role.Role, open func(context.Context, *session) (chunks, error)) io.ReadCloser {
	reader, writer := io.Pipe()

	go func() {
		writer.CloseWithError(n.operate(ctx, machine, as, func(ctx context.Context, s *session) error {
			return s.call(ctx, snapshotTimeout, func(ctx context.Context) error {
				stream, err := open(bounded.Streamed(ctx), s)
				if err != nil {
					return err
				}

				return receive(writer, stream)
			})
		}))
	}()

	return reader
}

// receive writes all chunks of a stream to the writer.
func receive(to io.Writer, stream chunks) (err error) {
	for err == nil {
		var chunk *common.Data
		if chunk, err = stream.Recv(); err == nil {
			_, err = to.Write(chunk.GetBytes())
		}
	}

	if errors.Is(err, io.EOF) {
		return nil
	}

	return err
}

// Recover uploads a snapshot to a node without etcd data and bootstraps etcd from it. ErrAlreadyExists means that the
// node has data. Talos responds before reading the snapshot, and forgets the request if it reboots before etcd starts.
func (n *Nodes) Recover(ctx context.Context, machine string, snapshot io.Reader) error {
	return n.operate(ctx, machine, admin, func(ctx context.Context, s *session) error {
		if err := s.verifyNoEtcdData(ctx); err != nil {
			return err
		}

		return s.call(ctx, snapshotTimeout, func(ctx context.Context) error {
			if err := s.upload(ctx, snapshot); err != nil {
				return err
			}

			_, err := s.conn.machine.Bootstrap(ctx, &machineapi.BootstrapRequest{RecoverEtcd: true})

			return err
		})
	})
}

func (s *session) upload(ctx context.Context, snapshot io.Reader) error {
	stream, err := s.conn.machine.EtcdRecover(ctx)
	if err != nil {
		return err
	}

	for err == nil {
		var chunk []byte
		if chunk, err = io.ReadAll(io.LimitReader(snapshot, uploadChunk)); err != nil {
			return err
		} else if len(chunk) == 0 {
			break
		}

		err = stream.Send(&common.Data{Bytes: chunk})
	}

	// After a failed Send, this returns the server's reason.
	_, closeErr := stream.CloseAndRecv()

	return cmp.Or(closeErr, err)
}
