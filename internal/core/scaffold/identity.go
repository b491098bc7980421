// SPDX-License-Identifier: Apache-2.0

package scaffold

import (
	"fmt"
	"slices"
	"strings"

	"github.com/siderolabs/gen/xslices"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/hosts"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// checkKeySource rejects node-id encryption without a real UUID. Talos would fail only after erasing the disk.
func (c *cluster) checkKeySource(found []Host) error {
	for _, h := range found {
		if c.Encryption == bootstrapv1.StorageEncryptionKeyNodeID && hosts.IsPlaceholderUUID(h.SystemUUID) {
			return fmt.Errorf("--encrypt node-id: host %s has the placeholder UUID %q, from which Talos derives no key; "+
				"set a UUID in its firmware, or use --encrypt tpm", h.Address, h.SystemUUID)
		}
	}

	return nil
}

func (h Host) sharesUUID(found []Host) bool {
	return h.SystemUUID != "" && slices.ContainsFunc(found, func(other Host) bool {
		return other.Address != h.Address && strings.EqualFold(other.SystemUUID, h.SystemUUID)
	})
}

// Warning returns what the user should know about the identity of the hosts, or "".
func Warning(found []Host) string {
	sharing := xslices.Filter(found, func(h Host) bool { return h.sharesUUID(found) })

	if len(sharing) == 0 {
		return ""
	}

	return "hosts " + prose.Names(xslices.Map(sharing, func(h Host) string { return h.Address })) +
		" do not have system UUIDs of their own, so Ichor cannot notice if they swap addresses. " +
		"Check that no machine is listed by two addresses."
}
