// SPDX-License-Identifier: Apache-2.0

package version

import "slices"

// brokenISCSI are the releases whose iscsi-tools extension has open-iscsi 2.1.12 without Sidero's compatibility patch. patchedISCSI is the
// first stable one with it. Source: siderolabs/extensions, storage/iscsi-tools at each tag.
var brokenISCSI = []string{"v1.13.8", "v1.14.0-beta.0", "v1.14.0-beta.1"}

const (
	patchedISCSI = "v1.13.9"
	iscsiSource  = "https://github.com/siderolabs/extensions/issues/1182"
)

// ISCSIProblem returns why a node that uses iSCSI should not be upgraded to a release, or "".
func ISCSIProblem(talos Talos) string {
	if !slices.Contains(brokenISCSI, talos.String()) {
		return ""
	}

	return "Talos " + talos.String() + " has open-iscsi 2.1.12, which cannot read the iSCSI records of earlier releases, so that volumes such as " +
		"Longhorn's no longer attach; use a later release (" + iscsiSource + ")"
}

// ISCSIRemark is for users of iSCSI who upgrade to the first release with the fix, which Longhorn's manual also seems to rule out.
func ISCSIRemark(talos Talos) string {
	if talos.String() != patchedISCSI {
		return ""
	}

	return "Longhorn's manual warns of open-iscsi 2.1.12, which Talos " + patchedISCSI + " has; its iscsi-tools extension is patched to read " +
		"the iSCSI records of earlier releases (" + iscsiSource + ")"
}
