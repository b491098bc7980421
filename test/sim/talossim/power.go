// SPDX-License-Identifier: Apache-2.0

package talossim

import (
	"context"
	"slices"
	"time"

	"github.com/siderolabs/talos/pkg/machinery/api/machine"
	runtimeres "github.com/siderolabs/talos/pkg/machinery/resources/runtime"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// sequence is a Talos operation that ends a boot. Source of the names: Talos,
// internal/app/machined/pkg/runtime/v1alpha1, Sequencer.
type sequence struct {
	name  string
	stage runtimeres.MachineStage

	// takesOver is true if this sequence preempts any other running sequence.
	takesOver bool

	// forced is true if the sequence skips stopping services and unmounting.
	forced bool
}

var (
	rebootSequence   = sequence{name: "reboot", stage: runtimeres.MachineStageRebooting}
	shutdownSequence = sequence{name: "shutdown", stage: runtimeres.MachineStageShuttingDown, takesOver: true}
	upgradeSequence  = sequence{name: "upgrade", stage: runtimeres.MachineStageUpgrading}
	resetSequence    = sequence{name: "reset", stage: runtimeres.MachineStageResetting}
	installSequence  = sequence{name: "install", stage: runtimeres.MachineStageInstalling}
)

// leave runs a reboot, shutdown or reset sequence that ends the boot, after the requesting call has returned. A failure
// before the services stop ends the sequence, and the node reboots. If another sequence is running that this one may
// not preempt, nothing happens, and the call still succeeds. Source: Talos, v1alpha1 controller, Run, and its priority
// lock.
func (b *boot) leave(s sequence, first, next func(context.Context) error) {
	ctx, free := b.takeOver(s)
	if !free {
		return
	}

	b.node.leaveFor(b, func(b *boot) error {
		b.setStage(s.stage)

		if first != nil {
			err := first(ctx)
			if ctx.Err() != nil {
				return ctx.Err() // another sequence took over, or the power was cut
			}

			if err != nil {
				next = b.node.restartAfterFailure

				return nil //nolint:nilerr // Talos reboots after a failed sequence.
			}
		}

		if s.forced || !b.node.Faults().RebootHangs {
			return nil
		}

		b.stopWorkloads()

		return b.node.awaitNo(ctx, func(f Faults) bool { return f.RebootHangs })
	}, func(ctx context.Context) error { return next(ctx) })
}

// takeOver makes a reboot, shutdown or reset the node's running sequence, preempting another one if Talos allows that,
// and reports whether it succeeded. The returned context is canceled when the boot ends or this sequence is preempted
// in turn.
func (b *boot) takeOver(s sequence) (ctx context.Context, free bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.leaving != nil && !s.takesOver && !slices.Contains(takenOver[s.name], b.leaving.name) {
		return nil, false
	}
	if b.leaving != nil {
		b.leaving.end()
	}
	ctx, end := context.WithCancel(b.ctx)
	b.leaving = &leaving{name: s.name, end: end}
	return ctx, true
}

// leaving is the reboot, shutdown or reset sequence that ends a boot.
type leaving struct {
	name string
	end  context.CancelFunc
}

// takenOver maps each sequence to those that it may preempt. Source: Talos, internal/app/machined/pkg/runtime, CanTakeOver.
var takenOver = map[string][]string{rebootSequence.name: {rebootSequence.name, resetSequence.name}}

// stopWorkloads stops pods, the kubelet and etcd. The Talos API stays up. Source: Talos, v1alpha1 sequencer,
// StopServicesEphemeral.
func (b *boot) stopWorkloads() {
	b.endPods()
	b.setStopped("kubelet", true)
	if etcd := b.node.member(); etcd != nil {
		etcd.stop()
	}
}

func (s *machineService) Reboot(ctx context.Context, request *machine.RebootRequest) (*machine.RebootResponse, error) {
	if s.boot.node.options.Container {
		return nil, errInContainer
	}
	remark(ctx).say("mode=%s", request.GetMode())
	reboot := rebootSequence
	reboot.forced = request.GetMode() == machine.RebootRequest_FORCE
	path := byKexec
	if request.GetMode() == machine.RebootRequest_POWERCYCLE {
		path = byDefault
	}
	s.boot.leave(reboot, nil, s.boot.node.startBy(path))
	return &machine.RebootResponse{Messages: []*machine.Reboot{{}}}, nil
}

// Source: Talos, internal/app/machined/pkg/runtime/mode.go, capabilities.
var errInContainer = status.Error(codes.FailedPrecondition, "method is not supported in container mode")

func (s *machineService) Shutdown(_ context.Context, request *machine.ShutdownRequest) (*machine.ShutdownResponse, error) {
	if s.boot.node.options.Container {
		return nil, errInContainer
	}
	first := s.boot.cordonAndDrain
	if request.GetForce() {
		first = nil
	}
	s.boot.leave(shutdownSequence, first, s.boot.node.turnOff)
	return &machine.ShutdownResponse{Messages: []*machine.Shutdown{{}}}, nil
}

// turnOff powers the machine off at the end of a shutdown.
func (n *Node) turnOff(context.Context) error {
	n.mu.Lock()
	n.on = false
	n.mu.Unlock()
	n.note("is off")
	n.writeDown()
	return nil
}

func (s *machineService) Rollback(context.Context, *machine.RollbackRequest) (*machine.RollbackResponse, error) {
	n := s.boot.node
	if err := s.boot.mustBeConfigured("rollback"); err != nil {
		return nil, err
	}
	n.mu.Lock()
	err := n.disk.revert()
	n.mu.Unlock()
	if err != nil {
		return nil, status.Error(codes.Unknown, err.Error())
	}
	back := rebootSequence
	back.takesOver = true
	// Stopping the pods takes a while, in which a Reboot call can take over.
	stopPods := func(ctx context.Context) error {
		select {
		case <-time.After(time.Second):
		case <-ctx.Done():
		}
		return nil
	}
	s.boot.leave(back, stopPods, n.startBy(byKexec))
	return &machine.RollbackResponse{Messages: []*machine.Rollback{{}}}, nil
}
