// SPDX-License-Identifier: Apache-2.0

package webhooks

import (
	"k8s.io/apimachinery/pkg/util/validation/field"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/controlplane"
	"github.com/maesh-dev/ichor/internal/core/version"
)

// changeOfControlPlane rejects only unsupported version changes. The rollout reports what is impossible in place.
func changeOfControlPlane(_ admission.Request, before, after *controlplanev1.TalosControlPlane) (field.ErrorList, []string) {
	stepwise := after.Spec.NodeOperations.UpgradePath.Enabled()
	leavesPath := before.Spec.NodeOperations.UpgradePath.Enabled() && !stepwise

	wanted, err := version.ParseKubernetes(after.Spec.Version)
	if err != nil || (before.Spec.Version == after.Spec.Version && !leavesPath) {
		return nil, nil // spec validation rejects an invalid version
	}

	oldest, newest := running(before)
	if oldest.IsZero() {
		return nil, nil
	}

	served := controlplane.BootstrapMarkOf(before.Annotations).MayBeDone() || ptr.Deref(before.Status.Initialization.ControlPlaneInitialized, false)
	versions := controlplane.RunningVersions{Oldest: oldest, Newest: newest, Served: served, Stepwise: stepwise}

	switch warning, err := versions.CheckChange(wanted); {
	case err != nil:
		return field.ErrorList{field.Forbidden(field.NewPath("spec", "version"), err.Error())}, nil
	case warning != "":
		return nil, []string{"spec.version: " + warning}
	default:
		return nil, nil
	}
}

// running returns the oldest and newest Kubernetes versions that machines run or will run, or zero values before there
// are machines. After a move, which drops the status but keeps the bootstrap record, it falls back to spec.version.
func running(object *controlplanev1.TalosControlPlane) (oldest, newest version.Kubernetes) {
	for _, each := range object.Status.Versions {
		found, err := version.ParseKubernetes(each.Version)
		if err != nil {
			continue // a node may report a version that Ichor does not accept
		}

		if oldest.IsZero() || found.Compare(oldest) < 0 {
			oldest = found
		}

		if found.Compare(newest) > 0 {
			newest = found
		}
	}

	_, bootstrapped := object.Annotations[controlplanev1.BootstrapAnnotation]
	started := bootstrapped || ptr.Deref(object.Status.Replicas, 0) > 0 || ptr.Deref(object.Status.Initialization.ControlPlaneInitialized, false)

	if !oldest.IsZero() || !started {
		return oldest, newest
	}

	wanted, err := version.ParseKubernetes(object.Spec.Version)
	if err != nil {
		return oldest, newest
	}

	return wanted, wanted
}
