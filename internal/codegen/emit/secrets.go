// SPDX-License-Identifier: Apache-2.0

package emit

import (
	"bytes"
	"fmt"
	"strings"

	"github.com/maesh-dev/ichor/internal/codegen/model"
)

// SecretReport lists how each secret field, or field with a secret-like name, is handled.
func SecretReport(api *model.API) []byte {
	var out bytes.Buffer

	for _, s := range api.Secrets {
		why := s.Why
		if s.Decision == model.Refused {
			_, why, _ = strings.Cut(why, ": ") // drop the redundant field name
		}

		fmt.Fprintf(&out, "%-11s  %s %s: %s\n", s.Decision, s.Kind, s.Path, why)
	}

	return out.Bytes()
}
