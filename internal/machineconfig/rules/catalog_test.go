// SPDX-License-Identifier: Apache-2.0

package rules

import (
	"bytes"
	"fmt"
	"os"
	"testing"

	"github.com/maesh-dev/ichor/test/framework/check"
)

func TestEveryRuleIsDocumented(t *testing.T) {
	t.Parallel()

	page, err := os.ReadFile("../../../docs/validation.md")
	check.NoError(t, err)

	names := map[Severity]string{
		SeverityProtected: "protected", SeverityError: "error", SeverityNewError: "new error", SeverityWarning: "warning",
		SeverityOutage: "outage", SeverityInstall: "install",
	}

	for _, id := range All() {
		if row := fmt.Sprintf("| `%s` | %s |", id, names[id.Severity()]); !bytes.Contains(page, []byte(row)) {
			t.Errorf("docs/validation.md lacks the row %s", row)
		}
	}
}
