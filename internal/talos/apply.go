// SPDX-License-Identifier: Apache-2.0

package talos

import (
	"context"
	"time"

	machineapi "github.com/siderolabs/talos/pkg/machinery/api/machine"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/durationpb"
)

// Apply applies and persists a config without a reboot. It also confirms a config that is in try mode.
func (n *Nodes) Apply(ctx context.Context, machine string, config []byte) error {
	return n.operate(ctx, machine, admin, func(ctx context.Context, s *session) error {
		return s.apply(ctx, &machineapi.ApplyConfigurationRequest{Data: config, Mode: machineapi.ApplyConfigurationRequest_NO_REBOOT})
	})
}

// Try applies a config that Talos undoes after the timeout. A second call would make the tried config the one to return to.
func (n *Nodes) Try(ctx context.Context, machine string, config []byte, timeout time.Duration, once Once) error {
	return n.operate(ctx, machine, admin, func(ctx context.Context, s *session) error {
		if err := once.claim(ctx, s); err != nil {
			return err
		}

		return s.apply(ctx, &machineapi.ApplyConfigurationRequest{
			Data: config, Mode: machineapi.ApplyConfigurationRequest_TRY, TryModeTimeout: durationpb.New(timeout),
		})
	})
}

// apply drops the response and the text of any error, because Talos quotes the config in both.
func (s *session) apply(ctx context.Context, request *machineapi.ApplyConfigurationRequest) error {
	return s.call(ctx, operationBound, func(ctx context.Context) error {
		_, err := s.conn.machine.ApplyConfiguration(ctx, request)

		switch code := codeOf(err); code {
		case codes.OK:
			return nil
		case codes.FailedPrecondition:
			return &nodeError{ErrNotReady, "the node is applying another config"}
		default:
			return status.Errorf(code, "Talos rejected the config (%s); its response may contain secrets, so run talosctl apply-config --dry-run to see it", code)
		}
	})
}
