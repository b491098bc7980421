// SPDX-License-Identifier: Apache-2.0

package controlplane

import (
	"slices"
	"time"

	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
)

// StrategyOf returns the type of a control plane's rollout strategy, with the default applied.
func StrategyOf(spec *controlplanev1.TalosControlPlaneSpec) controlplanev1.RolloutStrategyType {
	switch strategy := spec.Rollout.Strategy; {
	case strategy.Type != "":
		return strategy.Type
	case strategy.InPlace != controlplanev1.InPlaceUpdate{}:
		return controlplanev1.InPlaceRollout
	default:
		return controlplanev1.RollingUpdateRollout
	}
}

// Treatment is what a rollout does with a Machine.
type Treatment int

const (
	// UpToDate means that the Machine has no difference.
	UpToDate Treatment = iota

	// InPlace leaves the Machine to node operations.
	InPlace

	// Replace creates another Machine and deletes this one.
	Replace

	// OnDelete keeps the Machine as it is until you delete it.
	OnDelete

	// Stuck means that the Machine can neither change in place nor be replaced.
	Stuck
)

// TreatmentOf returns what a control plane's strategy does about the differences of a Machine.
func TreatmentOf(spec *controlplanev1.TalosControlPlaneSpec, differences []Difference) Treatment {
	forced := slices.ContainsFunc(differences, func(d Difference) bool { return d.Field == rolloutAfter })

	switch strategy := StrategyOf(spec); {
	case len(differences) == 0:
		return UpToDate
	case strategy == controlplanev1.OnDeleteRollout:
		return OnDelete
	case strategy == controlplanev1.RollingUpdateRollout, forced:
		return Replace
	case allInPlace(differences):
		return InPlace
	case spec.Rollout.Strategy.InPlace.Fallback == controlplanev1.ReplaceFallback:
		return Replace
	default:
		return Stuck
	}
}

// UpdatesInPlace reports whether a control-plane Machine differs from the spec, and node operations are to remove the difference.
func UpdatesInPlace(spec *controlplanev1.TalosControlPlaneSpec, machine *clusterv1.Machine, config *bootstrapv1.TalosConfig, now time.Time) bool {
	differences := Differences(spec, Stored{Machine: machine, Config: config}, now)

	return StrategyOf(spec) == controlplanev1.InPlaceRollout && len(differences) > 0 && allInPlace(differences)
}

// ConfigChangesInPlace reports whether a running node is certain to get from one TalosConfig spec to another. Cluster
// API has no fallback once it has started an update, so only the installer image may differ, and the fields that only a
// first install reads. Other patches may hold an impossible change, the platform decides whether there is an install
// section, and a node that boots a UKI cannot get new kernel arguments.
func ConfigChangesInPlace(current, desired *bootstrapv1.TalosConfigSpec) bool {
	differences := configDifferences(desired, Stored{Config: &bootstrapv1.TalosConfig{Spec: *current}})
	certain := []string{"talosConfigSpec.install.image", "talosConfigSpec.install.disk", "talosConfigSpec.install.diskSelector", "talosConfigSpec.install.wipe"}

	return current.ConfigContract == desired.ConfigContract && slices.Equal(current.PatchRefs, desired.PatchRefs) &&
		!slices.ContainsFunc(differences, func(d Difference) bool { return !slices.Contains(certain, d.Field) })
}

func allInPlace(differences []Difference) bool {
	return !slices.ContainsFunc(differences, func(d Difference) bool { return !d.InPlace })
}
