// SPDX-License-Identifier: Apache-2.0

package talossim

import (
	"cmp"
	"fmt"

	"github.com/siderolabs/talos/pkg/machinery/api/machine"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// lifecycleService implements LifecycleService, which was added in Talos 1.13.
type lifecycleService struct {
	machine.UnimplementedLifecycleServiceServer

	boot *boot
}

// Upgrade installs a pulled image into the non-default boot entry. The node keeps running: there is no drain, reboot or
// etcd check. The installer finishes even if the caller disconnects, and its exit code is sent in the stream, not as an
// error. Source: Talos, internal/app/lifecycle.
func (s *lifecycleService) Upgrade(request *machine.LifecycleServiceUpgradeRequest, stream machine.LifecycleService_UpgradeServer) error {
	b := s.boot
	n := s.boot.node
	if !b.installing.TryLock() {
		return status.Error(codes.FailedPrecondition, "another installation/upgrade is already in progress")
	}
	defer b.installing.Unlock()
	ref := request.GetSource().GetImageName()
	image, err := n.pulledInstaller(request.GetContainerd(), ref)
	remark(stream.Context()).say("image=%s", cmp.Or(image.ref, ref))
	n.mu.Lock()
	installed := n.disk.installed
	n.mu.Unlock()
	switch {
	case !installed:
		return status.Error(codes.FailedPrecondition, "machine is not installed")
	case ref == "":
		return status.Error(codes.InvalidArgument, "installer image name is required")
	case err != nil:
		return status.Errorf(codes.Internal, "upgrade failed: %v", err)
	}
	send := func(progress *machine.LifecycleServiceInstallProgress) {
		// Ignore the error of a caller that has disconnected: the installer continues.
		_ = stream.Send(&machine.LifecycleServiceUpgradeResponse{Progress: progress})
	}
	say := func(format string, args ...any) {
		send(&machine.LifecycleServiceInstallProgress{
			Response: &machine.LifecycleServiceInstallProgress_Message{Message: fmt.Sprintf(format, args...)},
		})
	}
	b.startedUpgrade.Store(true)
	say("running Talos installer %s", image.version)
	code, refused := n.installUpgrade(b.ctx, image, b)
	switch {
	case b.ctx.Err() != nil:
		return errGoingDown
	case refused != nil:
		say("pre-flight checks failed: %v", refused)
	case code == 0:
		say("installation of %s complete", image.version)
	}
	remark(stream.Context()).say("exit=%d", code)
	send(&machine.LifecycleServiceInstallProgress{Response: &machine.LifecycleServiceInstallProgress_ExitCode{ExitCode: code}})
	return nil
}

// machinedLog returns the lines of machined's log that concern upgrades. Source: Talos, internal/app/lifecycle.
func (b *boot) machinedLog() string {
	if !b.startedUpgrade.Load() {
		return ""
	}

	if b.image.version.Since("v1.14.6") {
		return `INFO upgrade via LifecycleService started {"component": "machined", "service": "lifecycle"}` + "\n"
	}

	return `INFO starting upgrade {"component": "machined"}` + "\n"
}
