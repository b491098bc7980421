// SPDX-License-Identifier: Apache-2.0

package talos

import (
	"context"
	"io"
	"strings"
	"testing"
	"unicode/utf8"

	. "github.com/onsi/gomega"
	"github.com/siderolabs/talos/pkg/machinery/api/common"
	"google.golang.org/grpc"

	"github.com/maesh-dev/ichor/internal/adapter/bounded"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
	"github.com/maesh-dev/ichor/test/framework/mutants"
)

// longLog sends 20 MiB.
type longLog struct {
	grpc.ClientStream

	sent int
}

func (l *longLog) RecvMsg(into any) error {
	if l.sent++; l.sent > 20 {
		return io.EOF
	}

	into.(*common.Data).Bytes = make([]byte, 1<<20)

	return nil
}

// A node must not be able to exhaust the manager's memory with a stream. longLog sends more than the limit of 16 MiB,
// which fails unless the context is marked as Streamed, as for a download.
func TestOnlyADownloadMayExceedTheLimitOfAStream(t *testing.T) {
	read := func(ctx context.Context) error {
		stream, _ := limitStream(ctx, nil, nil, "", func(context.Context, *grpc.StreamDesc, *grpc.ClientConn, string, ...grpc.CallOption) (grpc.ClientStream, error) {
			return &longLog{}, nil
		})

		return receive(io.Discard, &grpc.GenericClientStream[any, common.Data]{ClientStream: stream})
	}

	g := NewWithT(t)
	g.Expect(read(t.Context())).To(MatchError(ContainSubstring("limit of 16 MiB")))
	g.Expect(read(bounded.Streamed(t.Context()))).To(Succeed())
}

func FuzzQuote(f *testing.F) {
	mutants.Add(f, `2026-01-02T03:04:05.6Z stderr F E0102 03:04:05.1 1 run.go:72] "command failed" err="bad hunter2 \u001b[2J"`,
		`{"msg":"command failed","err":"hunter\u0032"}`, `exit code 1 (last log "Error: hunter2\n`+strings.Repeat("é", maxQuoted)+`")`)

	f.Fuzz(func(t *testing.T, log string) {
		g := NewWithT(t)
		quoted := quote(logOfEvent(log), strings.NewReplacer("hunter2", "********").Replace)

		g.Expect(quoted).To(Equal(prose.InLine(quoted)))
		g.Expect(len(quoted)).To(BeNumerically("<=", maxQuoted))
		g.Expect(strings.Contains(quoted, "hunter2") && utf8.ValidString(log)).To(BeFalse())
	})
}
