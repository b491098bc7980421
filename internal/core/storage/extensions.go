// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"path"
	"slices"
	"strings"

	"github.com/siderolabs/talos/pkg/machinery/constants"
	corev1 "k8s.io/api/core/v1"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
)

// Extensions returns the official system extensions that Longhorn needs.
func Extensions() []string { return []string{"siderolabs/iscsi-tools", "siderolabs/util-linux-tools"} }

// ExtensionsProblem names the system extensions that Longhorn needs and the node lacks, or returns "". Talos publishes
// the installed extensions as Node labels.
func ExtensionsProblem(node *corev1.Node) string {
	return missingExtensions(func(name string) bool {
		_, found := node.Labels[constants.K8sExtensionPrefix+path.Base(name)]

		return found
	})
}

// SchematicProblem is ExtensionsProblem for a schematic. It returns "" for nil, a schematic of unknown content.
func SchematicProblem(schematic *bootstrapv1.Schematic) string {
	if schematic == nil {
		return ""
	}

	return missingExtensions(func(name string) bool { return slices.Contains(schematic.Extensions, name) })
}

func missingExtensions(present func(name string) bool) string {
	missing := slices.DeleteFunc(Extensions(), present)
	if len(missing) == 0 {
		return ""
	}

	return "add " + strings.Join(missing, " and ") + " to the Talos schematic"
}
