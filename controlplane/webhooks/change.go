// SPDX-License-Identifier: Apache-2.0

package webhooks

import (
	"fmt"

	"k8s.io/apimachinery/pkg/util/validation/field"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/rollout"
	"github.com/maesh-dev/ichor/internal/version"
)

// changeOfControlPlane rejects only version changes that Kubernetes does not support. The rollout reports changes that
// cannot be applied in place.
//
// A rollback is allowed while a machine still runs the old minor: both versions must then understand each other's stored
// data, and an upgrade whose first machine fails must be reversible. It is also allowed before any API server has responded.
func changeOfControlPlane(_ admission.Request, before, after *controlplanev1.TalosControlPlane) (field.ErrorList, []string) {
	wanted, err := version.ParseKubernetes(after.Spec.Version)
	if err != nil || before.Spec.Version == after.Spec.Version {
		return nil, nil // spec validation rejects an invalid version
	}

	oldest, newest := running(before)
	if oldest.IsZero() {
		return nil, nil
	}

	path := field.NewPath("spec", "version")

	switch {
	case wanted.Minor() < oldest.Minor() && served(before):
		return field.ErrorList{field.Forbidden(path, fmt.Sprintf("all machines run Kubernetes %s or newer, and minor downgrades are not supported "+
			"because the older version may not read the stored data; set %[1]s or newer", oldest))}, nil
	case wanted.Minor() > oldest.Minor()+1:
		return field.ErrorList{field.Forbidden(path, fmt.Sprintf("machines run Kubernetes %s, and upgrades cannot skip a minor version: set a "+
			"v1.%d version first, and wait until all machines run it", oldest, oldest.Minor()+1))}, nil
	case wanted.Compare(newest) < 0:
		return nil, []string{fmt.Sprintf("spec.version: machines already run or are upgrading to Kubernetes %s: this is a downgrade to %s", newest, wanted)}
	}

	return nil, nil
}

// running returns the oldest and newest Kubernetes versions that machines run or will run, or zero values before there are
// machines. After a move, which drops the status but keeps the bootstrap record, it falls back to spec.version.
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

	if !oldest.IsZero() || !exists(object) {
		return oldest, newest
	}

	wanted, err := version.ParseKubernetes(object.Spec.Version)
	if err != nil {
		return oldest, newest
	}

	return wanted, wanted
}

// served reports whether the object shows that an API server has ever responded. An invalid bootstrap record counts as true.
func served(object *controlplanev1.TalosControlPlane) bool {
	value, set := object.Annotations[controlplanev1.BootstrapAnnotation]
	mark := rollout.ParseBootstrapMark(value, set)

	return mark.Record.Done || mark.Problem != "" || ptr.Deref(object.Status.Initialization.ControlPlaneInitialized, false)
}

// exists reports whether the control plane has Machines or was ever bootstrapped.
func exists(object *controlplanev1.TalosControlPlane) bool {
	_, bootstrapped := object.Annotations[controlplanev1.BootstrapAnnotation]

	return bootstrapped || ptr.Deref(object.Status.Replicas, 0) > 0 || ptr.Deref(object.Status.Initialization.ControlPlaneInitialized, false)
}
