// SPDX-License-Identifier: Apache-2.0

package machineconfig

import (
	"errors"
	"maps"
	"slices"

	"github.com/siderolabs/talos/pkg/machinery/config/config"

	"github.com/maesh-dev/ichor/internal/core/machineconfig/merge"
	"github.com/maesh-dev/ichor/internal/core/machineconfig/rules"
)

var errCredential = errors.New("appears to be a credential: keep it in a Secret and refer to its key")

// Credentials returns an Error for each value written in the patch that is or appears to be a credential, whatever the
// patch allows.
func (p *Patch) Credentials() []*Error {
	var found []*Error

	read, filled := p.withPlaceholders()

	read.visit(credentialsIn, func(_ rules.Finding, each *Error) {
		if !filled.has(each) {
			found = append(found, each)
		}
	})

	return found
}

func credentialsIn(document config.Document) []rules.Finding {
	leaves := merge.LeavesOf(document)
	pointers := slices.Concat(rules.NamedSecrets(document), rules.SecretPairs(leaves), slices.Collect(maps.Keys(rules.PlainSecrets(document))))

	for _, leaf := range leaves {
		if rules.HasCredentialLine(leaf) {
			pointers = append(pointers, leaf.Pointer)
		}
	}

	slices.Sort(pointers)

	var findings []rules.Finding
	for _, pointer := range slices.Compact(pointers) {
		findings = append(findings, rules.Finding{Document: merge.IDOf(document), Field: pointer, Err: errCredential})
	}

	return findings
}
