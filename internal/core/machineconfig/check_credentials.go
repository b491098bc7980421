// SPDX-License-Identifier: Apache-2.0

package machineconfig

import (
	"errors"

	"github.com/siderolabs/gen/xslices"
	"github.com/siderolabs/talos/pkg/machinery/config/config"

	"github.com/maesh-dev/ichor/internal/core/machineconfig/merge"
	"github.com/maesh-dev/ichor/internal/core/machineconfig/rules"
)

var errCredential = errors.New("appears to be a credential: keep it in a Secret and refer to its key")

// Credentials returns an Error for each written value that is or looks like a credential, whatever the patch allows.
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
	return xslices.Map(rules.Credentials(document), func(pointer string) rules.Finding {
		return rules.Finding{Document: merge.IDOf(document), Field: pointer, Err: errCredential}
	})
}
