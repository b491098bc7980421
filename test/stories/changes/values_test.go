// SPDX-License-Identifier: Apache-2.0

package changes_test

import (
	"strings"
	"testing"

	. "github.com/onsi/gomega"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
	"github.com/maesh-dev/ichor/test/framework/bubble"
)

// A patch for both workers sets a label from a per-host value. The plan must name a value that is missing, and editing
// one worker's value must change only that node. The steps and calls must match testdata/value-is-edited.golden.
func TestEditedValueChangesOnlyItsNode(t *testing.T) {
	bubble.Tell(t, map[string]bubble.Story{"value-is-edited": bubble.TwoWorkers.Story(func(c *bubble.Cluster) {
		setRack := func(machine, rack string) {
			c.Annotate(machine, infrastructurev1.HostValuesAnnotation, `{"host.values.rack":"`+rack+`"}`)
		}

		// Values that no patch uses change nothing.
		setRack("w1", "rack-a")
		c.StaysPut()

		patch := c.NewPatch("rack", "w", `{kind: KubeNodeConfig, kubeNodeConfig: {labels: {example.com/rack: $(host.values.rack)}}}`)
		patch.Spec.Values = bootstrapv1.Enabled
		c.Create(patch)
		c.RunUntil("the plan names the missing value", func() bool { return strings.Contains(c.Plan().Message, "host.values.rack is missing") })

		setRack("w2", "rack-b")
		c.Converge()

		// The transcript shows that the new value is tested like any new change.
		setRack("w2", "rack-c")
		c.Converge()

		c.Expect(bubble.Runs("example.com/rack: rack-a")(c.Node("w1"))).To(BeTrue())
		c.Expect(bubble.Runs("example.com/rack: rack-c")(c.Node("w2"))).To(BeTrue())
	})})
}
