// SPDX-License-Identifier: Apache-2.0

package nodeops_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/test/framework/check"
)

func TestPoolInheritsTheClustersDrainSettings(t *testing.T) {
	ofCluster := []metav1.LabelSelector{{MatchLabels: map[string]string{"app": "cluster"}}}
	ofPool := []metav1.LabelSelector{{MatchLabels: map[string]string{"app": "pool"}}}

	for name, test := range map[string]struct {
		pool    controlplanev1.DrainSpec
		timeout time.Duration
		skip    []metav1.LabelSelector
	}{
		"the pool sets nothing": {pool: controlplanev1.DrainSpec{}, timeout: time.Minute, skip: ofCluster},
		"only its timeout":      {pool: controlplanev1.DrainSpec{TimeoutSeconds: 3600}, timeout: time.Hour, skip: ofCluster},
		"only its selectors":    {pool: controlplanev1.DrainSpec{SkipSelectors: ofPool}, timeout: time.Minute, skip: ofPool},
	} {
		t.Run(name, func(t *testing.T) {
			tcp := &controlplanev1.TalosControlPlane{}
			tcp.Spec.NodeOperations.Drain = controlplanev1.DrainSpec{TimeoutSeconds: 60, SkipSelectors: ofCluster}
			tcp.Spec.NodeOperations.Pools = []controlplanev1.NodeOperationsPool{{Name: "all", MachineSelector: &metav1.LabelSelector{}, Drain: test.pool}}

			got := nodeops.SettingsFor(tcp, &clusterv1.Machine{})
			check.EqualIn(t, name, test.timeout, got.DrainTimeout)
			check.EqualIn(t, name, test.skip, got.SkipSelectors)
		})
	}
}

func TestPlanOnlyReplaceOnDeleteAndLockLabelBlockNodeOperations(t *testing.T) {
	type objects struct {
		spec    *controlplanev1.TalosControlPlaneSpec
		pool    *controlplanev1.NodeOperationsPool
		machine *clusterv1.Machine
	}

	onDelete := func(o objects) { o.spec.Rollout.Strategy.Type = controlplanev1.OnDeleteRollout }

	for name, test := range map[string]struct {
		change func(objects)
		hold   string // why operations are blocked, or empty
	}{
		"defaults":                {change: func(objects) {}},
		"cluster mode":            {change: func(o objects) { o.spec.NodeOperations.Mode = controlplanev1.PlanOnlyMode }, hold: "spec.nodeOperations.mode is PlanOnly"},
		"pool mode":               {change: func(o objects) { o.pool.Mode = controlplanev1.PlanOnlyMode }, hold: "pool all has mode PlanOnly"},
		"pool strategy":           {change: func(o objects) { o.pool.Strategy = controlplanev1.ReplacePool }, hold: "pool all has strategy Replace"},
		"OnDelete and worker":     {change: onDelete},
		"OnDelete, control plane": {change: func(o objects) { onDelete(o); o.machine.Labels[clusterv1.MachineControlPlaneLabel] = "" }, hold: "spec.rollout.strategy.type is OnDelete"},
		"lock label":              {change: func(o objects) { o.machine.Labels[controlplanev1.LockLabel] = "" }, hold: "the Machine is locked"},
	} {
		t.Run(name, func(t *testing.T) {
			tcp := &controlplanev1.TalosControlPlane{}
			machine := &clusterv1.Machine{}
			tcp.Annotations = map[string]string{controlplanev1.NodeOperationsAnnotation: controlplanev1.NodeOperationsEnabledValue}
			tcp.Spec.NodeOperations.Pools = []controlplanev1.NodeOperationsPool{{Name: "all", MachineSelector: &metav1.LabelSelector{}}}
			machine.Labels = map[string]string{}
			test.change(objects{&tcp.Spec, &tcp.Spec.NodeOperations.Pools[0], machine})

			cause, _, _ := strings.Cut(nodeops.SettingsFor(tcp, machine).Prohibition.Message, ";")
			check.EqualIn(t, name, test.hold, cause)
		})
	}
}

func TestPoolOverridesClusterSettings(t *testing.T) {
	inPool := map[string]string{"pool": "own"}
	night := []controlplanev1.MaintenanceWindow{{Name: "night"}}
	weekend := []controlplanev1.MaintenanceWindow{{Name: "weekend"}}

	tcp := &controlplanev1.TalosControlPlane{}
	tcp.Spec.NodeOperations.Windows = night
	tcp.Spec.NodeOperations.Order.Pools = []string{"own"}
	tcp.Spec.NodeOperations.Pools = []controlplanev1.NodeOperationsPool{{
		Name: "own", MachineSelector: &metav1.LabelSelector{MatchLabels: inPool}, Windows: weekend, ReadyTimeoutSeconds: 60,
		Strategy: controlplanev1.ReplacePool, ConfigChanges: controlplanev1.ReportConfigChanges, RebootMode: controlplanev1.PowerCycleReboot,
		Drain: controlplanev1.DrainSpec{WorkloadsTimeoutSeconds: new(int32(0))},
	}}

	for name, test := range map[string]struct {
		labels map[string]string
		want   nodeops.Settings
	}{
		"outside the pool": {want: nodeops.Settings{ // the cluster's windows, the defaults, and the last rank
			PoolRank: 1, Windows: night, DrainTimeout: 30 * time.Minute, WorkloadsTimeout: 5 * time.Minute, ReadyTimeout: 20 * time.Minute, Canary: nodeops.CanarySettingsOf(controlplanev1.CanaryPodSpec{}),
		}},
		"in the pool": {labels: inPool, want: nodeops.Settings{
			Pool: "own", Windows: weekend, DrainTimeout: 30 * time.Minute, ReadyTimeout: time.Minute, Replace: true, ReportConfig: true, PowerCycle: true,
			Canary: nodeops.CanarySettingsOf(controlplanev1.CanaryPodSpec{}),
		}},
	} {
		t.Run(name, func(t *testing.T) {
			got := nodeops.SettingsFor(tcp, &clusterv1.Machine{ObjectMeta: metav1.ObjectMeta{Labels: test.labels}})
			got.Prohibition = nodeops.Blocker{} // not compared

			check.Equal(t, test.want, got)
		})
	}
}

// held is whether the Machine's operations are blocked now, and applies whether Ichor is to apply config changes to it
// at all. Nothing is applied before the annotation that enables node operations is set.
func TestLockOnlyDelaysConfigChangesWhilePlanOnlyAndReportNeverApplyThem(t *testing.T) {
	for name, test := range map[string]struct {
		spec          controlplanev1.NodeOperationsSpec
		labels        map[string]string
		held, applies bool
	}{
		"defaults": {applies: true},
		"locked":   {labels: map[string]string{controlplanev1.LockLabel: ""}, held: true, applies: true},
		"PlanOnly": {spec: controlplanev1.NodeOperationsSpec{Mode: controlplanev1.PlanOnlyMode}, held: true, applies: false},
		"Report":   {spec: controlplanev1.NodeOperationsSpec{ConfigChanges: controlplanev1.ReportConfigChanges}, held: false, applies: false},
	} {
		t.Run(name, func(t *testing.T) {
			tcp := &controlplanev1.TalosControlPlane{}
			machine := &clusterv1.Machine{}
			tcp.Spec.NodeOperations = test.spec
			machine.Labels = test.labels
			check.EqualIn(t, name+", not activated", false, nodeops.AppliesConfigs(tcp, machine))

			tcp.Annotations = map[string]string{controlplanev1.NodeOperationsAnnotation: controlplanev1.NodeOperationsEnabledValue}
			check.EqualIn(t, name, test.applies, nodeops.AppliesConfigs(tcp, machine))
			check.EqualIn(t, name, test.held, nodeops.SettingsFor(tcp, machine).Prohibition.Blocks())
		})
	}
}

func TestCanaryHasDefaultsUnlessItIsDisabled(t *testing.T) {
	spec := controlplanev1.CanaryPodSpec{Image: "own"}
	check.Equal(t, nodeops.CanarySettings{Image: "own", Namespace: "kube-system", Timeout: time.Minute}, nodeops.CanarySettingsOf(spec))

	spec.Mode = controlplanev1.CanaryPodDisabled
	check.Equal(t, nodeops.CanarySettings{}, nodeops.CanarySettingsOf(spec))
}

func TestEitherHookCanBeSetAlone(t *testing.T) {
	job := controlplanev1.CronJobReference{Namespace: "ops", Name: "job"}

	for hooks, want := range map[controlplanev1.RebootHooks]bool{{}: false, {BeforeDrain: job}: true, {AfterReboot: job}: true} {
		t.Run(fmt.Sprint(hooks), func(t *testing.T) {
			settings := nodeops.Settings{Hooks: hooks}
			check.EqualIn(t, fmt.Sprint(hooks), want, settings.HasHooks())
		})
	}
}
