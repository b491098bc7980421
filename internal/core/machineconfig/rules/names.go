// SPDX-License-Identifier: Apache-2.0

package rules

import (
	"errors"
	"strings"
	"unicode"

	"github.com/siderolabs/talos/pkg/machinery/config/types/network"
	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/maesh-dev/ichor/internal/core/machineconfig/merge"
)

var errControl = errors.New("has a control character, such as a line break: remove it")

// badNames finds control characters in names and keys. Machinery accepts them, but they are invalid on a node.
func badNames(patch *merge.Patch) []Finding {
	var findings []Finding

	for _, part := range patch.Documents() {
		if strings.ContainsFunc(part.ID.Name, unicode.IsControl) {
			findings = append(findings, Finding{Document: part.ID, Field: "/name", Err: errControl})
		}

		if part.Document == nil {
			continue
		}

		for _, leaf := range merge.LeavesOf(part.Document) {
			if strings.ContainsFunc(leaf.Pointer, unicode.IsControl) {
				findings = append(findings, Finding{Document: part.ID, Field: leaf.Pointer, Err: errControl})
			}
		}
	}

	return findings
}

var errHostname = errors.New("not a hostname: use at most 253 letters, digits, '-', '_' and '.'; Talos lowercases it to form the Node name")

// nodeName derives the Node name from a hostname as Talos does, but keeps invalid characters such as spaces. They must
// fail validation, because other software on the node cannot use such a hostname.
func nodeName(hostname string) string {
	return strings.Trim(strings.ReplaceAll(strings.ToLower(hostname), "_", "-"), "-.")
}

func badHostname(merged *merge.Config) []Finding {
	var findings []Finding

	checkField := func(id merge.ID, pointer, name string) {
		if name != "" && len(validation.IsDNS1123Subdomain(nodeName(name))) > 0 {
			findings = append(findings, Finding{Document: id, Field: pointer, Err: errHostname})
		}
	}

	if document, ok := merge.Find[*network.HostnameConfigV1Alpha1](merged.Documents()); ok {
		checkField(merge.IDOf(document), "/hostname", document.ConfigHostname)
	}

	machine, _ := merge.Legacy(merged.Documents())
	checkField(legacyID, "/machine/network/hostname", orEmpty(machine.MachineNetwork).NetworkHostname)

	return findings
}
