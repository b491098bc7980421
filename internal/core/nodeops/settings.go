// SPDX-License-Identifier: Apache-2.0

package nodeops

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/intstr"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

const (
	defaultDrainTimeoutSeconds = 1800
	defaultReadyTimeoutSeconds = 1200
	defaultHookTimeoutSeconds  = 600

	defaultWorkloadsTimeoutSeconds = 300
	defaultCanaryTimeoutSeconds    = 60
	defaultCanaryImage             = "docker.io/library/busybox:1.37"
)

// Settings are the node operation settings for one Machine, with pool overrides and defaults applied.
type Settings struct {
	// Pool is the name of the Machine's pool, or empty. PoolRank is its position in order.pools.
	Pool     string
	PoolRank int

	// PoolMaxUnavailable is the pool's own limit, or nil.
	PoolMaxUnavailable *intstr.IntOrString

	// Prohibition is why no operation may start, such as a lock or the mode PlanOnly. Work is then only reported.
	Prohibition Blocker

	Windows       []controlplanev1.MaintenanceWindow
	SkipSelectors []metav1.LabelSelector

	DrainTimeout, WorkloadsTimeout, ReadyTimeout time.Duration

	Hooks  controlplanev1.RebootHooks
	Canary CanarySettings

	Replace, ReportConfig, PowerCycle bool
}

// SettingsFor returns the settings for a Machine.
func SettingsFor(tcp *controlplanev1.TalosControlPlane, machine *clusterv1.Machine) Settings {
	spec := &tcp.Spec.NodeOperations
	pool, err := poolOf(spec, machine)

	s := Settings{
		Pool: pool.Name, PoolRank: slices.Index(spec.Order.Pools, pool.Name), PoolMaxUnavailable: pool.MaxUnavailableWorkers,
		Prohibition: prohibitionOf(tcp, pool, machine), Windows: spec.Windows, SkipSelectors: spec.Drain.SkipSelectors, Hooks: spec.Hooks,
		DrainTimeout: time.Duration(cmp.Or(pool.Drain.TimeoutSeconds, spec.Drain.TimeoutSeconds, defaultDrainTimeoutSeconds)) * time.Second,
		ReadyTimeout: time.Duration(cmp.Or(pool.ReadyTimeoutSeconds, spec.ReadyTimeoutSeconds, defaultReadyTimeoutSeconds)) * time.Second,
		Replace:      pool.Strategy == controlplanev1.ReplacePool,
		ReportConfig: cmp.Or(pool.ConfigChanges, spec.ConfigChanges) == controlplanev1.ReportConfigChanges,
		PowerCycle:   cmp.Or(pool.RebootMode, spec.RebootMode) == controlplanev1.PowerCycleReboot,
		Canary:       CanarySettingsOf(spec.CanaryPod),
	}

	workloadsTimeout := cmp.Or(pool.Drain.WorkloadsTimeoutSeconds, spec.Drain.WorkloadsTimeoutSeconds, new(int32(defaultWorkloadsTimeoutSeconds)))
	s.WorkloadsTimeout = time.Duration(*workloadsTimeout) * time.Second

	if err != nil { // the Machine's pool is unknown, so change nothing
		s.Prohibition = Blocked(controlplanev1.PlanOnlyReason, "%v", err)
		s.Replace = false
	}

	if s.PoolRank < 0 { // pools that the order does not list go last
		s.PoolRank = len(spec.Order.Pools)
	}

	if len(pool.Drain.SkipSelectors) > 0 {
		s.SkipSelectors = pool.Drain.SkipSelectors
	}

	if len(pool.Windows) > 0 {
		s.Windows = pool.Windows
	}

	return s
}

// AppliesConfigs reports whether the settings let node operations change a Machine's config. A lock or a pause only delays that.
func AppliesConfigs(tcp *controlplanev1.TalosControlPlane, machine *clusterv1.Machine) bool {
	settings := SettingsFor(tcp, machine)
	onlyReported := settings.ReportConfig || settings.Prohibition.Reason == controlplanev1.PlanOnlyReason

	return tcp.NodeOperationsEnabled() && !onlyReported
}

// HasHooks reports whether any reboot hook is set.
func (s *Settings) HasHooks() bool {
	return s.Hooks.BeforeDrain.IsDefined() || s.Hooks.AfterReboot.IsDefined()
}

// HookTimeout is how long the Job of a reboot hook may run.
func (s *Settings) HookTimeout() time.Duration {
	return time.Duration(cmp.Or(s.Hooks.TimeoutSeconds, defaultHookTimeoutSeconds)) * time.Second
}

// poolOf returns the first pool that selects the Machine, or the zero pool if none does.
func poolOf(spec *controlplanev1.NodeOperationsSpec, machine *clusterv1.Machine) (controlplanev1.NodeOperationsPool, error) {
	for _, pool := range spec.Pools {
		selector, err := metav1.LabelSelectorAsSelector(pool.MachineSelector)
		if err != nil {
			return pool, fmt.Errorf("spec.nodeOperations.pools[%s].machineSelector is invalid: %w", pool.Name, err)
		}

		if selector.Matches(labels.Set(machine.Labels)) {
			return pool, nil
		}
	}

	return controlplanev1.NodeOperationsPool{}, nil
}

// prohibitionOf returns why no operation may start on the Machine, or the zero Blocker.
func prohibitionOf(tcp *controlplanev1.TalosControlPlane, pool controlplanev1.NodeOperationsPool, machine *clusterv1.Machine) Blocker {
	_, controlPlane := machine.Labels[clusterv1.MachineControlPlaneLabel]
	_, locked := machine.Labels[controlplanev1.LockLabel]
	_, paused := machine.Annotations[clusterv1.PausedAnnotation]

	switch {
	case !tcp.NodeOperationsEnabled():
		return Blocked(controlplanev1.NodeOperationsDisabledReason, "%s", ActivationHint(tcp))
	case tcp.Spec.NodeOperations.Mode == controlplanev1.PlanOnlyMode:
		return Blocked(controlplanev1.PlanOnlyReason, "spec.nodeOperations.mode is PlanOnly; set it to Automatic")
	case pool.Mode == controlplanev1.PlanOnlyMode:
		return Blocked(controlplanev1.PlanOnlyReason, "pool %s has mode PlanOnly; set it to Automatic", pool.Name)
	case pool.Strategy == controlplanev1.ReplacePool:
		return Blocked(controlplanev1.PlanOnlyReason, "pool %s has strategy Replace; roll its MachineDeployment", pool.Name)
	case controlPlane && tcp.Spec.Rollout.Strategy.Type == controlplanev1.OnDeleteRollout:
		return Blocked(controlplanev1.PlanOnlyReason, "spec.rollout.strategy.type is OnDelete; delete the Machine to replace it")
	case tcp.Annotations[controlplanev1.SecondClusterAnnotation] != "":
		return Blocked(controlplanev1.PlanSecondClusterReason, "a second cluster serves; see the condition Available of the TalosControlPlane")
	case locked:
		return Blocked(controlplanev1.MachineLockedReason, "the Machine is locked; remove its label %s", controlplanev1.LockLabel)
	case paused:
		return Blocked(controlplanev1.PlanPausedReason, "the Machine is paused; remove its annotation %s", clusterv1.PausedAnnotation)
	default:
		return Blocker{}
	}
}

// ActivationHint tells the user how to activate node operations.
func ActivationHint(tcp *controlplanev1.TalosControlPlane) string {
	return "node operations are not activated; run " + prose.Command("enable-operations", "-n", tcp.Namespace)
}

// Covers reports whether node operations cover a Machine: it needs a TalosConfig of its own, which a MachinePool's Machines lack.
func Covers(machine *clusterv1.Machine) bool {
	ref := machine.Spec.Bootstrap.ConfigRef

	return ref.APIGroup == bootstrapv1.GroupVersion.Group && ref.Kind == machineconfig.KindTalosConfig
}
