// SPDX-License-Identifier: Apache-2.0

package rules

import (
	"slices"
	"strings"

	"github.com/siderolabs/talos/pkg/machinery/config/config"
	"github.com/siderolabs/talos/pkg/machinery/config/types/cri"
	"github.com/siderolabs/talos/pkg/machinery/config/types/k8s"
	"github.com/siderolabs/talos/pkg/machinery/config/types/network"
	"github.com/siderolabs/talos/pkg/machinery/config/types/runtime"

	"github.com/maesh-dev/ichor/internal/machineconfig/merge"
	"github.com/maesh-dev/ichor/internal/version"
)

// joinedSettings lists the settings that, unlike movedSettings, Talos accepts in both forms and combines on the node. See
// twoForms.
var joinedSettings = []moved{
	{"/machine/sysctls", runtime.SysctlConfigKind, 14, "SysctlConfig (params)"},
	{"/machine/sysfs", runtime.SysfsConfigKind, 14, "SysfsConfig (params)"},
	{"/machine/env", runtime.EnvironmentConfigKind, 13, "EnvironmentConfig (variables)"},
	{"/machine/kernel/modules", runtime.KernelModuleConfigKind, 14, "a KernelModuleConfig for each module"},
	{"/machine/udev/rules", runtime.UdevRulesConfigKind, 14, "UdevRulesConfig (rules)"},
	{"/machine/pods", k8s.KubeStaticPodConfig, 14, "a KubeStaticPodConfig for each pod"},
	{"/machine/registries/mirrors", cri.RegistryMirrorConfig, 12, "spec.registries of the TalosClusterConfig, or a RegistryMirrorConfig for each registry"},
	{"/machine/registries/config", cri.RegistryAuthConfig, 12, "spec.registries of the TalosClusterConfig, or RegistryAuthConfig and RegistryTLSConfig for each registry"},
	{"/machine/network/interfaces", network.LinkKind, 12, "LinkConfig, BondConfig, VLANConfig and related kinds"},
	{"/machine/network/extraHostEntries", network.StaticHostKind, 12, "a StaticHostConfig for each address"},
	{"/cluster/inlineManifests", k8s.KubeInlineManifestConfig, 14, "a KubeInlineManifestConfig for each manifest"},
	{"/cluster/extraManifests", k8s.KubeExternalManifestConfig, 14, "a KubeExternalManifestConfig for each manifest"},
}

// OldForm is a legacy setting for which the config contract has a dedicated document.
type OldForm struct {
	// Pointer of the setting in the legacy document.
	Pointer string

	// Write names the replacement kind and field, or an alternative.
	Write string

	// Kind is the kind of the document that replaces the setting.
	Kind string
}

// OldForms returns the sorted legacy settings in a document for which the contract has replacements. It returns nil for
// modern documents.
func OldForms(contract version.Contract, document config.Document) []OldForm {
	if merge.IDOf(document).Kind != merge.LegacyKind {
		return nil
	}

	settings, err := tree(document)
	if err != nil {
		return nil
	}

	var present []moved

	for _, row := range slices.Concat(movedSettings, joinedSettings) {
		if contract.AtLeast(row.since) && isSet(settings, row.pointer) {
			present = append(present, row)
		}
	}

	var forms []OldForm

	for _, row := range deepest(present) {
		known := func(form OldForm) bool { return form.Pointer == row.pointer }

		// If several rows match a setting, the first one wins.
		if !slices.ContainsFunc(forms, known) {
			forms = append(forms, OldForm{row.pointer, row.write, row.kind})
		}
	}

	slices.SortFunc(forms, func(a, b OldForm) int { return strings.Compare(a.Pointer, b.Pointer) })

	return forms
}
