// SPDX-License-Identifier: Apache-2.0

package version

import (
	"bytes"
	"encoding/json"
	"regexp"
)

type defect int

const (
	brokenISCSI defect = iota + 1 // The iscsi-tools extension has open-iscsi 2.1.12 without Sidero's compatibility patch.
	brokenSchedulerPlugins
	brokenSchedulerNumbers
	brokenRegistryTLS

	patchedISCSI = "v1.13.9" // The first stable release with that patch.
	iscsiSource  = "https://github.com/siderolabs/extensions/issues/1182"
)

// ISCSIProblem returns why a node that uses iSCSI should not be upgraded to a release, or "".
func ISCSIProblem(talos Talos) string {
	if talos.facts().badReleases[talos.String()] != brokenISCSI {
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

// RegistryTLSProblem returns why a release needs both a client certificate and a CA in a RegistryTLSConfig, or "".
func RegistryTLSProblem(talos Talos) string {
	if talos.facts().badReleases[talos.String()] != brokenRegistryTLS {
		return ""
	}

	return "Talos " + talos.String() + " cannot pull with a RegistryTLSConfig that lacks a client certificate or a CA: use v1.12.2 or later, " +
		"or set machine.registries.config in a patch (https://github.com/siderolabs/talos/issues/12571)"
}

// placementMinor is the version of Kubernetes whose scheduler knows the extension points that Talos v1.13.2 adds to each list of plugins.
const placementMinor = 36

// integerValue matches a field of compact JSON whose value is an integer.
var integerValue = regexp.MustCompile(`":-?\d+[,}]`)

// SchedulerProblem returns why a release cannot run a KubeSchedulerConfiguration, or "".
func SchedulerProblem(talos Talos, kubernetes Kubernetes, configuration map[string]any) string {
	const remedy = "; use v1.13.4 or later (https://github.com/siderolabs/talos/issues/"

	encoded, _ := json.Marshal(configuration) // It was decoded from a valid config.

	switch known := talos.facts().badReleases[talos.String()]; {
	case known == brokenSchedulerPlugins && kubernetes.Minor() < placementMinor && bytes.Contains(encoded, []byte(`"plugins":{`)):
		return "Talos v1.13.2 adds fields to the plugins of the scheduler configuration, with which this kube-scheduler does not start" + remedy + "13350)"
	case known == brokenSchedulerNumbers && integerValue.Match(encoded):
		return "Talos v1.13.3 fails on a number in the scheduler configuration, and then starts no API server" + remedy + "13445)"
	default:
		return ""
	}
}
