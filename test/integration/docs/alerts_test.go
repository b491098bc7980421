// SPDX-License-Identifier: Apache-2.0

package docs_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	. "github.com/onsi/gomega"
	"sigs.k8s.io/yaml"

	"github.com/maesh-dev/ichor/internal/tools/book"
)

// Each shipped alert's runbook_url must point to a heading in the manual, and docs/observability.md must link the alert
// to the same heading. make verify-docs checks that the links of that page resolve, and so covers the alerts' links
// too.
func TestEveryAlertLinksToTheRemedyThatTheManualLists(t *testing.T) {
	g := NewWithT(t)

	content, err := os.ReadFile(filepath.Join(root, "config", "monitoring", "alerts.yaml"))
	g.Expect(err).NotTo(HaveOccurred())

	var prometheusRule struct {
		Spec struct {
			Groups []struct {
				Rules []struct {
					Alert       string
					Annotations map[string]string
				}
			}
		}
	}

	g.Expect(yaml.Unmarshal(content, &prometheusRule)).To(Succeed())
	g.Expect(prometheusRule.Spec.Groups).To(HaveLen(1))

	for _, rule := range prometheusRule.Spec.Groups[0].Rules {
		t.Run(rule.Alert, func(t *testing.T) {
			g := NewWithT(t)

			remedy, inManual := strings.CutPrefix(rule.Annotations["runbook_url"], book.RepositoryURL+"docs/")
			g.Expect(inManual).To(BeTrue(), "runbook_url must lead into the manual")
			g.Expect(remedy).To(ContainSubstring(".md#"))

			link := "[`" + rule.Alert + "`](" + remedy + ")"
			g.Expect(strings.Contains(page(t, "observability.md"), link)).To(BeTrue(), "docs/observability.md lacks %s", link)
		})
	}
}
