// SPDX-License-Identifier: Apache-2.0

package rules

import (
	"fmt"

	"github.com/siderolabs/talos/pkg/machinery/config/config"
	"github.com/siderolabs/talos/pkg/machinery/config/types/block"
	"github.com/siderolabs/talos/pkg/machinery/constants"
	"github.com/siderolabs/talos/pkg/machinery/imager/quirks"

	"github.com/maesh-dev/ichor/internal/core/machineconfig/merge"
)

// Minimum sizes in bytes of an XFS allocation group, a btrfs device, and the LUKS2 header that precedes either.
const (
	smallestXFS   = 16 << 20
	smallestBtrfs = 109 << 20
	luksHeader    = 16 << 20
)

// tinyVolumes finds volumes whose maxSize is too small for their contents. Talos would retry provisioning forever.
func tinyVolumes(documents []config.Document) []Finding {
	var findings []Finding

	checkField := func(document config.Document, maxSize block.Size, least uint64, encrypted bool, what string) {
		if encrypted {
			least += luksHeader
		}

		if maxSize.IsZero() || maxSize.IsRelative() || maxSize.IsNegative() || maxSize.Value() >= least {
			return
		}

		findings = append(findings, Finding{
			Rule: volumeRule(document, VolumeSize), Document: merge.IDOf(document), Field: "/provisioning/maxSize",
			Err: fmt.Errorf("is %d MiB, and %s needs at least %d MiB: increase or remove maxSize", maxSize.Value()>>20, what, least>>20),
		})
	}

	for _, document := range documents {
		switch typed := document.(type) {
		case *block.UserVolumeConfigV1Alpha1:
			least, what := smallestOf(typed.FilesystemSpec.Type())
			checkField(document, typed.ProvisioningSpec.ProvisioningMaxSize, least, len(typed.EncryptionSpec.EncryptionKeys) > 0, what)
		case *block.VolumeConfigV1Alpha1:
			// An explicit minSize overrides Talos' default minimum.
			if typed.MetaName == constants.EphemeralPartitionLabel && typed.ProvisioningSpec.ProvisioningMinSize.IsZero() {
				checkField(document, typed.ProvisioningSpec.ProvisioningMaxSize, quirks.New("").PartitionSizes().EphemeralMinSize(), false, "a machine")
			}
		}
	}

	return findings
}

// smallestOf returns a file system's minimum size, or 0 if that is negligible, and its display name.
func smallestOf(filesystem fmt.Stringer) (least uint64, what string) {
	switch name := filesystem.String(); name {
	case "xfs":
		return smallestXFS, "XFS"
	case "btrfs":
		return smallestBtrfs, name
	default:
		return 0, name
	}
}

// volumeRule downgrades a finding about a data volume to a warning: the node boots and joins without that volume.
func volumeRule(document config.Document, otherwise ID) ID {
	switch document.Kind() {
	case block.UserVolumeConfigKind, block.RawVolumeConfigKind, block.SwapVolumeConfigKind, block.ExistingVolumeConfigKind:
		return UnusableVolume
	default:
		return otherwise
	}
}
