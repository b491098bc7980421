// SPDX-License-Identifier: Apache-2.0

package validation_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/maesh-dev/ichor/test/framework/check"
)

// A selector with more than 64 requirements or 256 values gets one error about its size. Its entries, which all have an
// invalid space here, are not validated, so that the work stays bounded.
func TestOversizedSelectorIsRejectedWithoutValidatingItsEntries(t *testing.T) {
	labels := make([]string, 65)
	values := make([]string, 257)
	for i := range labels {
		labels[i] = fmt.Sprintf("l%d: a b", i)
	}

	for i := range values {
		values[i] = fmt.Sprintf("'a b%d'", i)
	}

	tests := map[string]struct{ selector, want string }{
		"many labels": {
			"{matchLabels: {" + strings.Join(labels, ", ") + "}}",
			"spec.clusterSelector: has 65 requirements, at most 64 are allowed: give the objects a common label and select by that",
		},
		"many values": {
			"{matchExpressions: [{key: a, operator: In, values: [" + strings.Join(values, ", ") + "]}]}",
			"spec.clusterSelector.matchExpressions: has 257 values, at most 256 are allowed: give the objects a common label and select by that",
		},
	}

	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			report := validateSpec(t, "TalosConfigPatch", "{layer: Cluster, clusterSelector: "+test.selector+", deletions: [{kind: Config, path: /machine/sysctls}]}")

			var got []string
			for _, fault := range report.Faults {
				got = append(got, fault.Path()+": "+fault.Message)
			}

			check.Equal(t, []string{test.want}, got)
		})
	}

	// At the limit of 64, the labels are validated.
	allowed := "{matchLabels: {" + strings.Join(labels[:64], ", ") + "}}"

	report := validateSpec(t, "TalosConfigPatch", "{layer: Cluster, clusterSelector: "+allowed+", deletions: [{kind: Config, path: /machine/sysctls}]}")
	if len(report.Faults) != 1 || !strings.Contains(report.Faults[0].Message, "a valid label must") {
		t.Errorf("the labels are not looked at: %+v", report.Faults)
	}
}
