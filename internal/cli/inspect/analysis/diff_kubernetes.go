// SPDX-License-Identifier: Apache-2.0

package analysis

import (
	"fmt"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/cli/load/inventory"
	"github.com/maesh-dev/ichor/internal/core/controlplane"
	"github.com/maesh-dev/ichor/internal/core/version"
)

// addKubernetesStep adds the verdict on a machine's new Kubernetes version. all are the machines of the new files.
func (m *MachineDiff) addKubernetesStep(before, after *inventory.Subject, all []*inventory.Subject) {
	sameVersion := before.Machine.KubernetesVersion == after.Machine.KubernetesVersion
	if sameVersion || before.ControlPlane == nil || after.ControlPlane == nil {
		return
	}

	check := checkWorkerStep
	if after.Machine.ControlPlane {
		check = checkControlPlaneStep
	}

	warning, err := check(before, after)
	if err == nil && after.Machine.ControlPlane {
		err = checkInPlaceSkew(after, all)
	}

	switch {
	case err != nil:
		m.Effect = EffectImpossible
		m.Notes = append(m.Notes, fmt.Sprintf("cannot change the Kubernetes version: %v", err))
	case warning != "":
		m.Notes = append(m.Notes, warning)
	}
}

// checkControlPlaneStep checks a new version as the webhook would, assuming that all machines run the earlier one.
func checkControlPlaneStep(before, after *inventory.Subject) (warning string, err error) {
	running, _ := version.ParseKubernetes(before.ControlPlane.Spec.Version)
	wanted, _ := version.ParseKubernetes(after.ControlPlane.Spec.Version)

	if running.IsZero() || wanted.IsZero() {
		return "", nil // rendering reports an invalid version
	}

	stepwise := HasUpgradePath(after) || chainsUpgrades(after)

	return controlplane.RunningVersions{Oldest: running, Newest: running, Served: true, Stepwise: stepwise}.CheckChange(wanted)
}

// checkInPlaceSkew fails if the control plane upgrades in place, and a worker's kubelet does not fit the new version.
func checkInPlaceSkew(controlPlane *inventory.Subject, all []*inventory.Subject) error {
	spec := &controlPlane.ControlPlane.Spec
	if controlplane.StrategyOf(spec) != controlplanev1.InPlaceRollout {
		return nil
	}

	for _, other := range all {
		if other.Cluster != controlPlane.Cluster {
			continue
		}

		if err := checkWorkerSkew(other, spec.Version); err != nil {
			return fmt.Errorf("%s: %w", other.Ref.Name, err)
		}
	}

	return nil
}

// checkWorkerStep checks a worker against the version that its control plane will run. A kubelet may skip minors.
func checkWorkerStep(before, after *inventory.Subject) (warning string, err error) {
	apiServer := after.ControlPlane.Spec.Version
	if _, rejected := checkControlPlaneStep(before, after); rejected != nil {
		apiServer = before.ControlPlane.Spec.Version
	}

	running, _ := version.ParseKubernetes(before.Machine.KubernetesVersion)
	wanted, _ := version.ParseKubernetes(after.Machine.KubernetesVersion)

	if !wanted.IsZero() && wanted.Compare(running) < 0 {
		warning = fmt.Sprintf("the kubelet is downgraded from %s to %s", running, wanted)
	}

	return warning, checkWorkerSkew(after, apiServer)
}
