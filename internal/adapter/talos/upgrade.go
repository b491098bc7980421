// SPDX-License-Identifier: Apache-2.0

package talos

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/distribution/reference"
	"github.com/siderolabs/talos/pkg/machinery/api/common"
	machineapi "github.com/siderolabs/talos/pkg/machinery/api/machine"
	"google.golang.org/grpc/codes"

	"github.com/maesh-dev/ichor/internal/adapter/bounded"
	"github.com/maesh-dev/ichor/internal/core/expiry"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// imageTimeout bounds a pull or an install. Talos itself retries a pull for 20 minutes.
const imageTimeout = 25 * time.Minute

// Once guards a call that must not be repeated.
type Once struct {
	// BootID is the boot for which the call was decided. It is not made in another one.
	BootID string

	// Checked is the time of the oldest fact that permits the call. It is zero if the call disrupts nothing, and so needs none.
	Checked time.Time

	// Claim stores the write-ahead record. It runs once connected, right before the call, which its error prevents.
	Claim func(context.Context) error
}

func (s *session) requireBoot(ctx context.Context, bootID string) error {
	current, err := s.bootID(ctx)
	if err == nil && (current != bootID || s.facts.goingDown()) {
		return &nodeError{ErrNotReady, "the node is rebooting or has rebooted"}
	}

	return err
}

// requireCurrent fails once facts read at the given time have expired. It must directly precede the call they permit.
func (s *session) requireCurrent(checked time.Time) error {
	if err := expiry.Check(checked, s.nodes.cluster.clock.Now()); err != nil {
		return &nodeError{ErrExpired, err.Error()}
	}

	return nil
}

func (o Once) requireCurrent(s *session) error {
	if o.Checked.IsZero() {
		return nil
	}

	return s.requireCurrent(o.Checked)
}

// claim checks that the boot is the same and the safety check current, and stores the write-ahead record. After
// ErrExpired, the guarded call must not be made, although it may be recorded.
func (o Once) claim(ctx context.Context, s *session) error {
	if err := s.refresh(ctx); err != nil {
		return err
	}

	if err := s.requireBoot(ctx, o.BootID); err != nil {
		return err
	}

	if err := o.requireCurrent(s); err != nil {
		return err
	}

	if err := o.Claim(ctx); err != nil {
		return &nodeError{ErrStopped, "failed to record the call, so it was not made: " + err.Error()}
	}

	return o.requireCurrent(s)
}

// Rejected reports whether the node responded that a call failed. After any other error, its outcome is unknown.
func Rejected(err error) bool {
	return errors.Is(err, ErrPrecondition) || errors.Is(err, ErrFailed) || errors.Is(err, ErrNotFound) || errors.Is(err, ErrUnsupported)
}

// Permanent reports whether the node would reject the same call again.
func Permanent(err error) bool {
	return errors.Is(err, ErrPrecondition) || errors.Is(err, ErrUnsupported)
}

// systemStore and podStore are arguments of imageStore. A node keeps the images that Talos runs itself, such as the
// installer and the kubelet, apart from those of pods.
const (
	systemStore = true
	podStore    = false
)

func imageStore(system bool) *common.ContainerdInstance {
	if system {
		return &common.ContainerdInstance{Driver: common.ContainerDriver_CRI, Namespace: common.ContainerdNamespace_NS_SYSTEM}
	}

	return &common.ContainerdInstance{Driver: common.ContainerDriver_CRI, Namespace: common.ContainerdNamespace_NS_CRI}
}

// Pull pulls an image with the node's registry settings. System selects the store of the installer and the kubelet.
func (n *Nodes) Pull(ctx context.Context, machine, image string, system bool) error {
	return n.operate(ctx, machine, admin, func(ctx context.Context, s *session) error {
		_, err := s.pull(ctx, image, imageStore(system))
		if !errors.Is(err, ErrUnsupported) {
			return err
		}

		//nolint:staticcheck // It is the only pull of Talos 1.12.
		return send(ctx, s, imageTimeout, s.conn.machine.ImagePull, &machineapi.ImagePullRequest{Namespace: imageStore(system).GetNamespace(), Reference: image})
	})
}

// RemoveImage makes the next pull of an image contact the registry. It does nothing on Talos 1.12, which has no such call.
func (n *Nodes) RemoveImage(ctx context.Context, machine, image string, system bool) error {
	// The store has the name in full, as in docker.io/library/busybox:latest.
	if named, err := reference.ParseDockerRef(image); err == nil {
		image = named.String()
	}

	return n.operate(ctx, machine, admin, func(ctx context.Context, s *session) error {
		request := &machineapi.ImageServiceRemoveRequest{Containerd: imageStore(system), ImageRef: image}

		err := send(ctx, s, imageTimeout, machineapi.NewImageServiceClient(s.conn.grpc).Remove, request)
		if errors.Is(err, ErrNotFound) || errors.Is(err, ErrUnsupported) {
			return nil
		}

		return err
	})
}

// pull pulls an image, and returns the name under which the node stores it.
func (s *session) pull(ctx context.Context, image string, store *common.ContainerdInstance) (name string, err error) {
	request := &machineapi.ImageServicePullRequest{Containerd: store, ImageRef: image}

	err = s.call(ctx, imageTimeout, func(ctx context.Context) error {
		stream, err := machineapi.NewImageServiceClient(s.conn.grpc).Pull(bounded.Streamed(ctx), request)

		for err == nil && name == "" {
			var response *machineapi.ImageServicePullResponse

			response, err = stream.Recv()
			name = response.GetName()
		}

		return err
	})

	return name, err
}

// InstallUpgrade calls Install, unless an earlier install is still waiting for a reboot, because a second one would
// delete the running image. In that case it only stores the record of once. It then returns ErrAlreadyExists if a
// reboot may start the target version, and otherwise ErrPrecondition.
func (n *Nodes) InstallUpgrade(ctx context.Context, machine, image, target string, once Once) error {
	err := n.operate(ctx, machine, admin, func(ctx context.Context, s *session) error {
		earlier, err := s.readEarlierInstall(ctx)
		if err != nil {
			return err
		}

		if obstacle := earlier.obstacle(s, target); obstacle != nil {
			return cmp.Or(once.claim(ctx, s), obstacle)
		}

		return nil
	})
	if err != nil {
		return err
	}

	return n.Install(ctx, machine, image, once)
}

// Install installs an image for the next boot, on Talos 1.13 or later. It pulls it again, because Talos deletes unused
// images after an hour. The installer's output may quote the config, so only its last error is kept, redacted.
func (n *Nodes) Install(ctx context.Context, machine, image string, once Once) error {
	return n.operate(ctx, machine, admin, func(ctx context.Context, s *session) error {
		name, err := s.pull(ctx, image, imageStore(systemStore))
		if err != nil {
			return err
		}

		if err := once.claim(ctx, s); err != nil {
			return err
		}

		return s.call(ctx, imageTimeout, func(ctx context.Context) error { return s.install(ctx, name) })
	})
}

// install runs the installer image and waits for its exit code. Once the installer has sent output, a broken stream
// leaves the outcome unknown, so it is reported as ErrUnreachable.
func (s *session) install(ctx context.Context, name string) error {
	stream, err := machineapi.NewLifecycleServiceClient(s.conn.grpc).Upgrade(ctx, &machineapi.LifecycleServiceUpgradeRequest{
		Containerd: imageStore(systemStore), Source: &machineapi.InstallArtifactsSource{ImageName: name},
	})
	if err != nil {
		return err
	}

	var output strings.Builder

	for started := false; ; started = true {
		response, err := stream.Recv()
		output.WriteString(response.GetProgress().GetMessage() + "\n")

		exit, ended := response.GetProgress().GetResponse().(*machineapi.LifecycleServiceInstallProgress_ExitCode)

		switch {
		case err != nil && started:
			return &nodeError{ErrUnreachable, "the installer's stream was lost"}
		case err != nil:
			return err
		case ended && exit.ExitCode != 0:
			return &nodeError{ErrFailed, prose.WithCause(fmt.Sprintf("the installer exited with code %d", exit.ExitCode), s.quoteIfSafe(ctx, output.String()))}
		case ended:
			return nil
		}
	}
}

// quoteIfSafe returns the log's last error with secrets masked, or "" if the config that lists them cannot be read.
func (s *session) quoteIfSafe(ctx context.Context, log string) string {
	redact, err := s.redactor(ctx)
	if err != nil {
		return ""
	}

	return quote(log, redact)
}

// Installing reports whether an installer is running, by requesting an upgrade without an image. Talos rejects that
// with FailedPrecondition during an install, and otherwise with InvalidArgument.
func (n *Nodes) Installing(ctx context.Context, machine string) (installing bool, err error) {
	err = n.operate(ctx, machine, admin, func(ctx context.Context, s *session) error {
		return s.query(ctx, func(ctx context.Context) error {
			err := s.install(ctx, "")
			if installing = codeOf(err) == codes.FailedPrecondition; installing || codeOf(err) == codes.InvalidArgument {
				return nil
			}

			return err
		})
	})

	return installing, err
}

// RebootOptions describe a reboot.
type RebootOptions struct {
	PowerCycle bool

	// Config, if set, takes effect with the reboot.
	Config []byte

	// Installer, if set, is installed through Talos' legacy Upgrade call.
	Installer string

	// Erase are the IDs of the data partitions that Talos drops before the reboot.
	Erase []string
}

// Reboot reboots a node. It does not drain it.
func (n *Nodes) Reboot(ctx context.Context, machine string, options RebootOptions, once Once) error {
	return n.operate(ctx, machine, admin, func(ctx context.Context, s *session) error {
		if err := once.claim(ctx, s); err != nil {
			return err
		}

		if options.Config != nil {
			request := &machineapi.ApplyConfigurationRequest{Data: options.Config, Mode: machineapi.ApplyConfigurationRequest_STAGED}
			if options.Installer != "" {
				request.Mode = machineapi.ApplyConfigurationRequest_NO_REBOOT // the installer reads the active config
			}

			if err := s.apply(ctx, request); err != nil {
				return err
			}

			// The node has the config now, so the error must not claim that nothing was sent. ErrSlow leaves the
			// outcome unknown: the record of the call stays, and the caller treats the reboot as lost.
			if err := once.requireCurrent(s); err != nil {
				return &nodeError{ErrSlow, err.Error()}
			}
		}

		if options.Installer != "" {
			return s.legacyUpgrade(ctx, options)
		}

		if len(options.Erase) > 0 {
			return s.erasePartitions(ctx, options.Erase)
		}

		request := &machineapi.RebootRequest{}
		if options.PowerCycle {
			request.Mode = machineapi.RebootRequest_POWERCYCLE
		}

		return send(ctx, s, operationTimeout, s.conn.machine.Reboot, request)
	})
}

// legacyUpgrade sets neither force nor preserve, because both skip Talos' own etcd check.
func (s *session) legacyUpgrade(ctx context.Context, options RebootOptions) error {
	request := &machineapi.UpgradeRequest{Image: options.Installer}
	if options.PowerCycle {
		request.RebootMode = machineapi.UpgradeRequest_POWERCYCLE
	}

	//nolint:staticcheck // Talos 1.12 has no other, and no other passes kernel arguments.
	return send(ctx, s, imageTimeout, s.conn.machine.Upgrade, request)
}

// Rollback reboots a node into its other image. Talos' Rollback has no reboot mode, so for a power cycle, a Reboot call
// follows and takes over. Source: Talos, internal/app/machined/pkg/runtime, CanTakeOver and KexecPrepare.
func (n *Nodes) Rollback(ctx context.Context, machine string, powerCycle bool, once Once) error {
	return n.operate(ctx, machine, admin, func(ctx context.Context, s *session) error {
		if err := once.claim(ctx, s); err != nil {
			return err
		}

		if err := send(ctx, s, operationTimeout, s.conn.machine.Rollback, &machineapi.RollbackRequest{}); err != nil || !powerCycle {
			return err
		}

		return send(ctx, s, operationTimeout, s.conn.machine.Reboot, &machineapi.RebootRequest{Mode: machineapi.RebootRequest_POWERCYCLE})
	})
}
