// SPDX-License-Identifier: Apache-2.0

package talos

import (
	"bytes"
	"context"
	"math/rand/v2"
	"strconv"
	"strings"
	"time"

	machineapi "github.com/siderolabs/talos/pkg/machinery/api/machine"
	configres "github.com/siderolabs/talos/pkg/machinery/resources/config"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// Apply applies and persists a config without a reboot.
func (n *Nodes) Apply(ctx context.Context, machine string, config []byte) error {
	return n.Revert(ctx, machine, config, time.Time{})
}

// Revert is Apply for a change that a safety check has permitted. It fails if checked, the check's time, is too old.
func (n *Nodes) Revert(ctx context.Context, machine string, config []byte, checked time.Time) error {
	return n.operate(ctx, machine, admin, func(ctx context.Context, s *session) error {
		if err := (Once{Checked: checked}).requireCurrent(s); err != nil {
			return err
		}

		return s.apply(ctx, &machineapi.ApplyConfigurationRequest{Data: config, Mode: machineapi.ApplyConfigurationRequest_NO_REBOOT})
	})
}

// Try applies a config that Talos reverts after the timeout. A second call would make it revert to the tried config.
//
// previous, if not nil, is the active config, and is staged first. Only then does a node that has booted from its disk
// report a persistent config, which lets any manager end try mode early.
func (n *Nodes) Try(ctx context.Context, machine string, config, previous []byte, timeout time.Duration, once Once) error {
	return n.operate(ctx, machine, admin, func(ctx context.Context, s *session) error {
		if err := once.claim(ctx, s); err != nil {
			return err
		}

		if previous != nil {
			if err := s.apply(ctx, &machineapi.ApplyConfigurationRequest{Data: previous, Mode: machineapi.ApplyConfigurationRequest_STAGED}); err != nil {
				return err
			}

			if err := once.requireCurrent(s); err != nil {
				return err
			}
		}

		return s.apply(ctx, &machineapi.ApplyConfigurationRequest{
			Data: config, Mode: machineapi.ApplyConfigurationRequest_TRY, TryModeTimeout: durationpb.New(timeout),
		})
	})
}

// Confirm persists a config that is in try mode, provided that the node accepts a new connection with it. A firewall
// lets established connections pass, so only a new one shows that the node stays reachable. With Sharing, that is the
// connection of the preceding probe.
func (n *Nodes) Confirm(ctx context.Context, machine string, config []byte) error {
	return n.operate(ctx, machine, admin, func(ctx context.Context, s *session) error {
		if s.route.node != "" {
			s.route.node = unusedTarget(s.route.node)
		}

		active, err := s.config(ctx, configres.ActiveID)
		if err != nil {
			return err
		}

		// The connection may have succeeded only because try mode has ended.
		if !bytes.Equal(active, config) {
			return &nodeError{ErrNotReady, "the node no longer runs the config to confirm"}
		}

		return s.apply(ctx, &machineapi.ApplyConfigurationRequest{Data: config, Mode: machineapi.ApplyConfigurationRequest_NO_REBOOT})
	})
}

// unusedTarget returns a spelling of an address for which an endpoint has no connection yet. apid caches its
// connections by the target as written, and trims any brackets to dial. Source: Talos, internal/app/apid/pkg/backend.
func unusedTarget(address string) string {
	nonce := strings.NewReplacer("0", "[", "1", "]").Replace(strconv.FormatUint(rand.Uint64(), 2))

	return "[" + nonce + address + "]"
}

// apply sends a config to the node. It drops the response and the text of any error, because both quote the config.
func (s *session) apply(ctx context.Context, request *machineapi.ApplyConfigurationRequest) error {
	return s.call(ctx, operationTimeout, func(ctx context.Context) error {
		_, err := s.conn.machine.ApplyConfiguration(ctx, request)

		switch code := codeOf(err); code {
		case codes.OK:
			return nil
		case codes.FailedPrecondition:
			return &nodeError{ErrNotReady, "the node is applying another config"}
		default:
			return status.Errorf(code, "Talos rejected the config (%s); its response may contain secrets, so run %s to see it, with the rendered config", code,
				prose.Talosctl(s.route.host(), "apply-config", "--dry-run", "--file", "FILE"))
		}
	})
}
