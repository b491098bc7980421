// SPDX-License-Identifier: Apache-2.0

package rules

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/maesh-dev/ichor/test/framework/check"
)

func TestEveryRuleIsDocumented(t *testing.T) {
	t.Parallel()

	page, err := os.ReadFile("../../../../docs/validation.md")
	check.NoError(t, err)

	headings := map[Severity]string{
		SeverityProtected: "Protected rules", SeverityError: "Errors", SeverityNewError: "New errors", SeverityWarning: "Warnings",
		SeverityOutage: "Outage rules", SeverityInstall: "Install rules",
	}

	for _, id := range All() {
		heading := headings[id.Severity()]
		_, section, _ := strings.Cut(string(page), "\n## "+heading+"\n")
		section, _, _ = strings.Cut(section, "\n## ")

		if !strings.Contains(section, fmt.Sprintf("\n- `%s`: ", id)) {
			t.Errorf("docs/validation.md lacks the rule %s under the heading %q", id, heading)
		}
	}
}
