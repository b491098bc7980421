// SPDX-License-Identifier: Apache-2.0

package talossim

import (
	"context"
	"slices"

	"github.com/siderolabs/talos/pkg/machinery/api/common"
	"github.com/siderolabs/talos/pkg/machinery/api/machine"
	runtimeres "github.com/siderolabs/talos/pkg/machinery/resources/runtime"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// leave runs a reboot, shutdown or reset sequence that ends the boot, after the requesting call has returned. A failure before the services
// stop ends the sequence, and the node reboots. If another sequence is running that this one may not preempt, nothing happens: the call
// still succeeds, and only an event reports the conflict. Source: Talos, v1alpha1 controller, Run, and its priority lock.
func (b *boot) leave(s sequence, stage runtimeres.MachineStage, first, next func(context.Context) error) (actor string) {
	actor = newActor()
	ctx, free := b.takeOver(s)
	if !free {
		b.events.add(actor, &machine.SequenceEvent{
			Sequence: s.name, Action: machine.SequenceEvent_NOOP, Error: &common.Error{Code: common.Code_LOCKED, Message: "sequence not started: locked"},
		})
		return actor
	}
	b.node.leaveFor(b, func(b *boot) error {
		b.begin(actor, s)
		b.setStage(stage)
		if first != nil {
			err := first(ctx)
			if ctx.Err() != nil {
				return ctx.Err() // another sequence took over, or the power was cut
			}
			if err != nil {
				b.end(actor, s, err)
				next = b.node.restartAfterFailure
				return nil
			}
		}
		if !s.forced && b.node.Faults().RebootHangs {
			b.stopWorkloads()
			if err := b.node.awaitNo(ctx, func(f Faults) bool { return f.RebootHangs }); err != nil {
				return err
			}
		}
		for _, name := range s.phases {
			b.phase(actor, name)
		}
		if s.name != shutdownSequence.name {
			b.events.add(actor, &machine.RestartEvent{})
		}
		return nil
	}, func(ctx context.Context) error { return next(ctx) })
	return actor
}

// takeOver makes a reboot, shutdown or reset the node's running sequence, preempting another one if Talos allows that, and reports whether
// it succeeded. The returned context is canceled when the boot ends or this sequence is preempted in turn.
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

// stopWorkloads stops pods, the kubelet and etcd. The Talos API stays up. Source: Talos, v1alpha1 sequencer, StopServicesEphemeral.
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
	actor := s.boot.leave(reboot, runtimeres.MachineStageRebooting, nil, s.boot.node.start)
	return &machine.RebootResponse{Messages: []*machine.Reboot{{ActorId: actor}}}, nil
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
	actor := s.boot.leave(shutdownSequence, runtimeres.MachineStageShuttingDown, first, s.boot.node.turnOff)
	return &machine.ShutdownResponse{Messages: []*machine.Shutdown{{ActorId: actor}}}, nil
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
	s.boot.leave(back, runtimeres.MachineStageRebooting, nil, n.start)
	return &machine.RollbackResponse{Messages: []*machine.Rollback{{}}}, nil
}

// MetaWrite sets a key in the META partition. machined rewrites META from the copy that it read at boot, so the call erases any upgrade
// fallback entry that an installer has written since.
func (s *machineService) MetaWrite(_ context.Context, request *machine.MetaWriteRequest) (*machine.MetaWriteResponse, error) {
	return &machine.MetaWriteResponse{Messages: []*machine.MetaWrite{{}}}, s.boot.setMeta(request.GetKey(), request.GetValue())
}

// MetaDelete removes a key from the META partition, with the same side effect as MetaWrite.
func (s *machineService) MetaDelete(_ context.Context, request *machine.MetaDeleteRequest) (*machine.MetaDeleteResponse, error) {
	n := s.boot.node
	n.mu.Lock()
	_, found := n.disk.meta[request.GetKey()]
	n.mu.Unlock()
	if !found {
		return nil, status.Error(codes.NotFound, "key not found")
	}
	return &machine.MetaDeleteResponse{Messages: []*machine.MetaDelete{{}}}, s.boot.setMeta(request.GetKey(), nil)
}

func (b *boot) setMeta(key uint32, value []byte) error {
	if key > 255 {
		return status.Errorf(codes.InvalidArgument, "key must be a uint8, not %d", key)
	}
	n := b.node
	n.mu.Lock()
	if value == nil {
		delete(n.disk.meta, key)
	} else {
		n.disk.meta[key] = value
	}
	n.disk.fallback = -1
	n.mu.Unlock()
	b.publish()
	return nil
}
