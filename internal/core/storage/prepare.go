// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"errors"

	"github.com/siderolabs/talos/pkg/machinery/config/config"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/version"
)

// Preparation is the node configuration from a TalosStorage. It is in the system layer, so any patch can override it.
type Preparation struct {
	// Documents configure the volume and any required kernel settings, in the contract's format.
	Documents []config.Document

	// NodeLabels and NodeAnnotations are for the Kubernetes Node. The renderer puts them in the contract's document.
	NodeLabels, NodeAnnotations map[string]string

	// DiskPath is the directory or block device of spec.volume on the node.
	DiskPath string

	// Warnings describe non-fatal problems.
	Warnings []string
}

// Prepare returns the node configuration for a TalosStorage's preset and the given contract. It is deterministic. The
// error wraps an Error for each spec field that Talos would reject or Longhorn would silently ignore.
func Prepare(storage *bootstrapv1.TalosStorage, contract version.Contract) (Preparation, error) {
	if contract.IsZero() {
		return Preparation{}, errors.New("the config contract must be known to prepare storage")
	}

	preparation, err := prepare(&storage.Spec, contract)

	return preparation, withStorageName(storage.Name, err)
}

func prepare(spec *bootstrapv1.TalosStorageSpec, contract version.Contract) (Preparation, error) {
	if spec.Volume.Type == bootstrapv1.StorageVolumeExisting {
		return Preparation{}, checkUnprepared(spec)
	}

	switch spec.Preset {
	case bootstrapv1.StoragePresetLonghornV1, bootstrapv1.StoragePresetLonghornV2:
		return longhorn(spec, contract)
	default:
		return Preparation{}, fieldError("spec.preset", "%q is not a valid preset: must be %s or %s",
			spec.Preset, bootstrapv1.StoragePresetLonghornV1, bootstrapv1.StoragePresetLonghornV2)
	}
}

// checkUnprepared rejects the settings that only a preparation could apply.
func checkUnprepared(spec *bootstrapv1.TalosStorageSpec) error {
	if len(spec.AdditionalDisks) > 0 || spec.Volume.Grow != "" {
		return fieldError("spec.volume.type", "Existing prepares nothing: remove additionalDisks and volume.grow, and prepare the disks in a patch")
	}

	if len(spec.NodeTags)+len(spec.DiskTags) > 0 || spec.StorageReserved != nil {
		return fieldError("spec.volume.type", "Existing prepares nothing: remove nodeTags, diskTags and storageReserved, and set them in Longhorn")
	}

	return nil
}
