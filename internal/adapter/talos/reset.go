// SPDX-License-Identifier: Apache-2.0

package talos

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	machineapi "github.com/siderolabs/talos/pkg/machinery/api/machine"
	"github.com/siderolabs/talos/pkg/machinery/constants"
	"github.com/siderolabs/talos/pkg/machinery/resources/block"
	runtimeres "github.com/siderolabs/talos/pkg/machinery/resources/runtime"

	"github.com/maesh-dev/ichor/internal/core/hosts"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// InspectHost describes the host of a Machine, as seen with its cluster's credentials.
func (n *Nodes) InspectHost(ctx context.Context, machine string) hosts.Node {
	var node hosts.Node

	err := n.operate(ctx, machine, admin, func(ctx context.Context, s *session) (err error) {
		if err := s.readDetails(ctx, &s.facts.details); err != nil {
			return err
		}

		node = hosts.Node{
			Mode: hosts.Member, Version: reportable(s.facts.version), Platform: s.facts.platform, SystemUUID: reportable(s.facts.uuid), NodeName: s.facts.nodeName,
		}

		if node.Boot, err = s.bootID(ctx); err != nil {
			return err
		}

		node.Installed = node.InContainer()
		node.Busy = s.facts.goingDown()

		if err := read(ctx, s, block.NewSystemDisk(block.NamespaceName, block.SystemDiskID), func(*block.SystemDisk) { node.Installed = true }); err != nil {
			return err
		}

		s.readInstall(ctx, &node)

		return nil
	})

	switch {
	case err == nil:
		return node
	case errors.Is(err, ErrForeign), errors.Is(err, ErrAnotherNode), errors.Is(err, ErrRefused), errors.Is(err, ErrClock), errors.Is(err, ErrNoAddress):
		return hosts.Node{Mode: hosts.Foreign, Problem: Message(err)}
	default:
		return hosts.Node{Problem: Message(err)}
	}
}

// readInstall sets node.Busy or node.Problem from the state of an unattended install. Talos 1.14 installs during an
// ordinary boot, so the node has a system disk and serves its API before it reboots into the installed image. The
// installer's own error is left out, because it may quote a registry's response.
func (s *session) readInstall(ctx context.Context, node *hosts.Node) {
	// Earlier versions lack the resource, and reboot after a failure.
	_ = read(ctx, s, runtimeres.NewUnattendedInstallStatus(), func(r *runtimeres.UnattendedInstallStatus) {
		switch spec := r.TypedSpec(); {
		case node.Installed:
			node.Busy = node.Busy || spec.Phase == runtimeres.UnattendedInstallPhaseInstalling || spec.Phase == runtimeres.UnattendedInstallPhaseWaitingForReboot
		case spec.Phase == runtimeres.UnattendedInstallPhaseFailed:
			node.Problem = "its installation failed; see " + prose.Talosctl(s.route.host(), "get", "unattendedinstallstatuses") + ", correct the config, and delete the Machine"
		case spec.Phase == runtimeres.UnattendedInstallPhasePending && spec.Error != "":
			node.Problem = "no disk matches its install selector; correct the selector, and delete the Machine"
		}
	})
}

// Reset wipes a node's config and ephemeral data and the named disks, and reboots it into maintenance mode. Talos stays
// installed. The node must be drained and out of etcd. It acts only during the given boot, and returns before the wipe.
func (n *Nodes) Reset(ctx context.Context, machine, bootID string, disks []string, checked time.Time) error {
	return n.inBoot(ctx, machine, bootID, func(ctx context.Context, s *session) error { return s.reset(ctx, disks, checked) })
}

// ResetUnjoined resets a node without etcd data, or stops it in a container. It replaces ShutDown for a TalosHost,
// which nothing could power on again.
func (n *Nodes) ResetUnjoined(ctx context.Context, machine string, disks []string, checked time.Time) error {
	return n.operate(ctx, machine, admin, func(ctx context.Context, s *session) error {
		if err := s.verifyNoEtcdData(ctx); err != nil {
			return err
		}

		if (hosts.Node{Platform: s.facts.platform}).InContainer() {
			return s.stopContainer(ctx)
		}

		return s.reset(ctx, disks, checked)
	})
}

// StopFormerMember shuts down a node with etcd data, undrained, or resets it if erase is set. A container only stops.
func (n *Nodes) StopFormerMember(ctx context.Context, machine string, erase bool, disks []string, checked time.Time) error {
	return n.operate(ctx, machine, admin, func(ctx context.Context, s *session) error {
		switch {
		case s.facts.goingDown():
			return &nodeError{ErrTooSoon, "its node is already going down"} // a shutdown would interrupt a reset
		case hosts.Node{Platform: s.facts.platform}.InContainer():
			return s.stopContainer(ctx)
		case erase:
			return s.reset(ctx, disks, checked)
		default:
			return send(ctx, s, operationTimeout, s.conn.machine.Shutdown, &machineapi.ShutdownRequest{Force: true})
		}
	})
}

// StopContainer stops a node in container mode that is drained and out of etcd. It acts only during the given boot.
func (n *Nodes) StopContainer(ctx context.Context, machine, bootID string) error {
	return n.inBoot(ctx, machine, bootID, func(ctx context.Context, s *session) error { return s.stopContainer(ctx) })
}

// Restart reboots a node whose installation has failed, which discards its config. It acts only during the given boot.
func (n *Nodes) Restart(ctx context.Context, machine, bootID string) error {
	return n.Reboot(ctx, machine, RebootOptions{}, Once{BootID: bootID, Claim: func(context.Context) error { return nil }})
}

// stopContainer stops a node in container mode. That rejects Shutdown, so it sends a Reset with nothing to wipe.
func (s *session) stopContainer(ctx context.Context) error {
	return send(ctx, s, operationTimeout, s.conn.machine.Reset, &machineapi.ResetRequest{Mode: machineapi.ResetRequest_USER_DISKS})
}

func (n *Nodes) inBoot(ctx context.Context, machine, bootID string, do func(context.Context, *session) error) error {
	return n.operate(ctx, machine, admin, func(ctx context.Context, s *session) error {
		if err := s.requireBoot(ctx, bootID); err != nil {
			return err
		}

		return do(ctx, s)
	})
}

func (s *session) reset(ctx context.Context, disks []string, checked time.Time) (err error) {
	request := &machineapi.ResetRequest{Reboot: true, Mode: machineapi.ResetRequest_SYSTEM_DISK}

	if request.SystemPartitionsToWipe, err = s.systemPartitions(ctx); err != nil {
		return err
	}

	if len(disks) > 0 {
		request.Mode = machineapi.ResetRequest_ALL

		if request.UserDisksToWipe, err = s.devicePaths(ctx, disks); err != nil {
			return err
		}
	}

	if err := s.requireCurrent(checked); err != nil {
		return err
	}

	return send(ctx, s, operationTimeout, s.conn.machine.Reset, request)
}

// systemPartitions returns the partitions that a reset wipes. An empty list would make Talos wipe the whole disk.
func (s *session) systemPartitions(ctx context.Context) ([]*machineapi.ResetPartitionSpec, error) {
	partitions := []*machineapi.ResetPartitionSpec{
		{Label: constants.StatePartitionLabel, Wipe: true},
		{Label: constants.EphemeralPartitionLabel, Wipe: true},
	}

	volumes, err := readAll[*block.VolumeStatus](ctx, s)
	for _, volume := range volumes {
		if id := volume.Metadata().ID(); slices.Contains(hosts.SeparateVolumes, id) && volume.TypedSpec().Location != "" {
			partitions = append(partitions, &machineapi.ResetPartitionSpec{Label: id, Wipe: true})
		}
	}

	return partitions, err
}

// devicePaths resolves links below /dev/disk, which Talos does not accept in a reset.
func (s *session) devicePaths(ctx context.Context, names []string) ([]string, error) {
	disks, err := readAll[*block.Disk](ctx, s)
	if err != nil {
		return nil, err
	}

	var paths []string

	for _, name := range names {
		i := slices.IndexFunc(disks, func(disk *block.Disk) bool {
			return disk.TypedSpec().DevPath == name || slices.Contains(disk.TypedSpec().Symlinks, name)
		})
		if i < 0 {
			return nil, &nodeError{ErrNotFound, fmt.Sprintf("it has no disk %s; correct spec.release.wipeDisks", name)}
		}

		paths = append(paths, disks[i].TypedSpec().DevPath)
	}

	return paths, nil
}

// erasePartitions reboots through a reset that is limited to some volumes. Talos accepts the ID of any volume as a
// system partition. Without an ID, it would erase the system disk. Source: Talos, Server.Reset.
func (s *session) erasePartitions(ctx context.Context, ids []string) error {
	request := &machineapi.ResetRequest{Reboot: true, Mode: machineapi.ResetRequest_SYSTEM_DISK}
	for _, id := range ids {
		request.SystemPartitionsToWipe = append(request.SystemPartitionsToWipe, &machineapi.ResetPartitionSpec{Label: id, Wipe: true})
	}

	return send(ctx, s, operationTimeout, s.conn.machine.Reset, request)
}
