// SPDX-License-Identifier: Apache-2.0

package talossim

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/siderolabs/talos/pkg/machinery/api/machine"
	"github.com/siderolabs/talos/pkg/machinery/config/configdiff"
	"github.com/siderolabs/talos/pkg/machinery/config/container"
	"github.com/siderolabs/talos/pkg/machinery/config/encoder"
	"github.com/siderolabs/talos/pkg/machinery/config/types/v1alpha1"
	"github.com/siderolabs/talos/pkg/machinery/role"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// tryTimeout is the default timeout of try mode.
const tryTimeout = time.Minute

// ApplyConfiguration applies a complete machine config.
func (s *machineService) ApplyConfiguration(ctx context.Context, request *machine.ApplyConfigurationRequest) (*machine.ApplyConfigurationResponse, error) {
	b := s.boot
	n := s.boot.node
	if !b.changing.TryLock() {
		return nil, status.Error(codes.FailedPrecondition, "another apply configuration is already in progress")
	}
	defer b.changing.Unlock()

	remark(ctx).say("mode=%s", request.GetMode())
	if request.GetDryRun() {
		return nil, notSimulated("a dry run")
	}
	maintenance := b.config() == nil
	if !maintenance && !rolesOf(ctx).Includes(role.Admin) {
		return nil, status.Error(codes.PermissionDenied, "not authorized: a reader applies configurations in maintenance mode only")
	}
	if request.GetMode() != machine.ApplyConfigurationRequest_TRY {
		b.settle() // whatever the outcome of this call
	}
	config, warnings, err := n.world.load(ctx, b.image, n.options.Metal, request.GetData())
	if err == nil && !maintenance {
		err = b.validateAgainstMachine(ctx, config)
	}
	if err != nil {
		return nil, status.Error(codes.InvalidArgument, err.Error())
	}
	if maintenance {
		err = b.applyInMaintenance(request, config)
	} else {
		remark(ctx).say("changes=[%s]", strings.Join(changedPaths(b.config().raw, config.raw), " "))
		err = b.apply(request, config)
	}
	if err != nil {
		return nil, err
	}
	return &machine.ApplyConfigurationResponse{Messages: []*machine.ApplyConfiguration{{Warnings: warnings, Mode: request.GetMode()}}}, nil
}

// validateAgainstMachine validates a config against the node's hardware. An installed machine needs no install section
// on any platform.
func (b *boot) validateAgainstMachine(ctx context.Context, config *nodeConfig) error {
	// Skip the validation for nodes older than Talos 1.14, because the linked machinery would apply the Kubernetes version
	// rules of Talos 1.14 to them.
	if !b.image.version.Contract().AtLeast(14) {
		return nil
	}
	b.show()
	_, err := config.ValidateAtRuntime(ctx, b.state, cloud)
	return err
}

// applyInMaintenance applies the first config to a node in maintenance mode. The node either continues booting with it,
// or installs Talos and reboots.
func (b *boot) applyInMaintenance(request *machine.ApplyConfigurationRequest, config *nodeConfig) error {
	if request.GetMode() != machine.ApplyConfigurationRequest_AUTO {
		return notSimulated("mode " + request.GetMode().String() + " in maintenance mode")
	}

	n := b.node
	n.keep(config.raw)
	b.leave(installSequence, nil, func(ctx context.Context) error { return n.run(ctx, b.image, b.id) })

	return nil
}

// apply changes the config of a configured node. It refuses the modes that may reboot it, which Ichor must not use.
func (b *boot) apply(request *machine.ApplyConfigurationRequest, config *nodeConfig) error {
	current := b.config()
	mode := request.GetMode()

	immediate := mode == machine.ApplyConfigurationRequest_NO_REBOOT || mode == machine.ApplyConfigurationRequest_TRY
	if immediate && !b.image.version.Contract().AtLeast(14) && needsReboot(current, config) {
		diff, err := configdiff.DiffConfigs(container.NewV1Alpha1(current.RawV1Alpha1()), container.NewV1Alpha1(config.RawV1Alpha1()))
		if err != nil {
			return err
		}

		return status.Errorf(codes.InvalidArgument, "this config change can't be applied in immediate mode\ndiff:\n%s", diff)
	}

	switch mode {
	case machine.ApplyConfigurationRequest_STAGED:
		b.node.keep(config.raw)
		b.publish()
	case machine.ApplyConfigurationRequest_TRY:
		timeout := tryTimeout
		if request.GetTryModeTimeout() != nil {
			timeout = request.GetTryModeTimeout().AsDuration()
		}

		b.tryOut(current, config, timeout)
	case machine.ApplyConfigurationRequest_NO_REBOOT:
		b.node.keep(config.raw)
		b.use(config)
	default:
		return notSimulated("mode " + mode.String() + " on a configured node")
	}

	return nil
}

// use makes a config active. Changes take effect immediately, except etcd's arguments, which apply from the next boot.
// Source: Talos, internal/app/machined/pkg/system/services/etcd.go, which nothing restarts.
func (b *boot) use(config *nodeConfig) {
	b.meetPrerequisites(config)
	b.mu.Lock()
	before := b.active
	b.active = config
	b.mu.Unlock()
	b.settle()
	if !slices.EqualFunc(before.acceptedCAs(), config.acceptedCAs(), bytes.Equal) || before.token() != config.token() {
		b.renewCertificate()
	}
	_ = b.announceKubernetes(config) // With an invalid CA, the API server does not start.
	b.node.gate.filter(!config.allowsTalosAPI())
	b.node.configureEncryption(config)
	if kubeletPrint(before, b.node) != kubeletPrint(config, b.node) {
		b.restarted("kubelet")
	}
	if b.ticket.Load() == 0 {
		b.campaign()
	} else if len(config.NetworkVirtualIPConfigs()) == 0 {
		b.ticket.Store(0)
		b.node.world.publishVIP()
	}
	b.node.world.wake() // An etcd member may be waiting for this config.
	b.publish()
	if b.control != nil {
		b.control.changed.send()
	}
	b.kubeletChanged.send()
}

// settle ends Talos' try mode and keeps the active config.
func (b *boot) settle() {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.try != nil {
		close(b.try)
		b.try = nil
	}
}

// kubeletPrint fingerprints the settings whose change restarts the kubelet.
func kubeletPrint(c *nodeConfig, n *Node) string {
	kubelet := c.K8sKubeletConfig()
	if kubelet == nil {
		return ""
	}
	var trusted []byte
	if ca := c.K8sAPIServerCAConfig(); ca != nil {
		trusted = joinPEM(ca.AcceptedCAs())
	}
	return fmt.Sprint(string(trusted), c.nodename(n), kubelet.Image(), flags(kubelet.ExtraArgs()), kubelet.ExtraConfig(), kubelet.ExtraMounts())
}

// tryOut activates a config without storing it, and reverts to the previous one unless another is applied in time.
func (b *boot) tryOut(current, config *nodeConfig, timeout time.Duration) {
	b.use(config)
	settled := make(chan struct{})
	b.mu.Lock()
	b.try = settled
	b.mu.Unlock()
	b.tasks.Go(func() {
		timer := time.NewTimer(timeout)
		defer timer.Stop()
		select {
		case <-settled:
		case <-b.ctx.Done():
		case <-timer.C:
			b.mu.Lock()
			mine := b.try == settled
			b.mu.Unlock()
			if mine {
				b.use(current)
			}
		}
	})
}

// needsReboot reports whether a Talos before 1.14 needs a reboot for a change. Only changes to the v1alpha1 document
// need one, except in the fields that Talos' CanApplyImmediate lists.
func needsReboot(current, next *nodeConfig) bool {
	before, errBefore := rebootRelevant(current)
	after, errAfter := rebootRelevant(next)
	return errBefore != nil || errAfter != nil || !bytes.Equal(before, after)
}

func rebootRelevant(config *nodeConfig) ([]byte, error) {
	stripped, err := config.PatchV1Alpha1(func(c *v1alpha1.Config) error {
		c.ConfigDebug = nil
		c.ClusterConfig = nil
		m := c.MachineConfig
		if m == nil {
			return nil
		}
		m.MachineTime = nil
		m.MachineCertSANs = nil
		m.MachineInstall = nil
		m.MachineNetwork = nil
		m.MachineNodeLabels = nil
		m.MachineNodeAnnotations = nil
		m.MachineNodeTaints = nil
		m.MachineSysctls = nil
		m.MachineSysfs = nil
		m.MachineLogging = nil
		m.MachineControlPlane = nil
		m.MachineKubelet = nil
		m.MachinePods = nil
		m.MachineKernel = nil
		m.MachineRegistries = v1alpha1.RegistriesConfig{}
		m.MachineCA = nil
		m.MachineAcceptedCAs = nil
		m.MachineSeccompProfiles = nil
		if f := m.MachineFeatures; f != nil {
			f.KubernetesTalosAPIAccessConfig = nil
			f.KubePrismSupport = nil
			f.HostDNSSupport = nil
			f.ImageCacheSupport = nil
			f.FeatureNodeAddressSortAlgorithm = ""
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	first := stripped.RawV1Alpha1()
	return encoder.NewEncoder(first, encoder.WithComments(encoder.CommentsDisabled)).Encode()
}
