// SPDX-License-Identifier: Apache-2.0

package configchange_test

import (
	"testing"

	. "github.com/onsi/gomega"

	"github.com/maesh-dev/ichor/internal/core/configchange"
)

// The accessors combine the legacy settings with those of the documents, and must leave a shared document as it is.
func TestConfigsThatShareDocumentsKeepTheirOwnChanges(t *testing.T) {
	const (
		legacy   = "version: v1alpha1\nmachine: {type: worker, sysctls: {a: b}, sysfs: {a: b}, env: {a: b}, kernel: {modules: [{name: a}]}}\n"
		document = "---\napiVersion: v1alpha1\n"
	)

	configs := []string{
		legacy,
		legacy + document + "kind: SysctlConfig\nparams: {a: b}\n",
		legacy + document + "kind: SysctlConfig\nparams: {a: c, vm.nr_hugepages: '1'}\n",
		legacy + document + "kind: SysfsConfig\nparams: {a: c}\n",
		legacy + document + "kind: EnvironmentConfig\nvariables: {a: c}\n",
		legacy + document + "kind: KernelModuleConfig\nname: b\n",
		legacy + document + "kind: LinkConfig\nname: eth0\nmtu: 1500\n",
		legacy + document + "kind: LinkConfig\nname: eth0\nmtu: 9000\n",
		legacy + document + "kind: LinkConfig\nname: eth0\nunknown: true\n",
	}

	g := NewWithT(t)
	parser := configchange.NewParser()

	for _, from := range configs {
		for _, to := range configs {
			compare := func(parse func([]byte) (configchange.Config, error)) []any {
				running, desired := must(parse([]byte(from))), must(parse([]byte(to)))

				return []any{configchange.Diff(running, desired, talos114, configchange.Node{}), configchange.ReadDifferently(running, desired, talos114)}
			}

			g.Expect(compare(parser.Parse)).To(Equal(compare(configchange.Parse)), "from %s to %s", from, to)
		}
	}
}

func TestOnlyAConfigWithoutAnOOMDocumentGetsTheDefaultExpressions(t *testing.T) {
	g := NewWithT(t)
	own := parse("---{kind: OOMConfig, triggerExpression: memory_full_avg10 > 50.0}")

	g.Expect(configchange.ReadDifferently(parse(""), parse(""), talos114)).To(BeEmpty())
	g.Expect(configchange.ReadDifferently(parse(""), own, talos114)).To(ContainElement("/OOMConfig/TriggerExpression"))
}
