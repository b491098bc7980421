// SPDX-License-Identifier: Apache-2.0

package talos

import (
	"context"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/maesh-dev/ichor/internal/adapter/bounded"
)

// limitStream is a gRPC interceptor that fails a stream above bounded.MaxResponse. A service's log is about 1 MiB.
func limitStream(ctx context.Context, desc *grpc.StreamDesc, conn *grpc.ClientConn, method string, open grpc.Streamer, options ...grpc.CallOption,
) (grpc.ClientStream, error) {
	stream, err := open(ctx, desc, conn, method, options...)
	if err != nil || bounded.IsStreamed(ctx) {
		return stream, err
	}

	return &limitedStream{ClientStream: stream}, nil
}

type limitedStream struct {
	grpc.ClientStream

	received int
}

func (s *limitedStream) RecvMsg(into any) error {
	if err := s.ClientStream.RecvMsg(into); err != nil {
		return err
	}

	message, _ := into.(proto.Message)
	if s.received += proto.Size(message); s.received > bounded.MaxResponse {
		return status.Error(codes.ResourceExhausted, bounded.ErrResponseTooLarge.Error())
	}

	return nil
}
