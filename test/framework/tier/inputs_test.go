// SPDX-License-Identifier: Apache-2.0

package tier_test

import (
	"testing"

	"github.com/maesh-dev/ichor/test/framework/tier"
)

type outcome string

func (*outcome) Helper()        {}
func (o *outcome) Skip(...any)  { *o = "skipped" }
func (o *outcome) Fatal(...any) { *o = "failed" }

// tier.Missing skips a test that lacks an external input, such as a tool. With ICHOR_REQUIRE_INPUTS set, it fails the
// test instead, so that no test is skipped unnoticed. outcome is a fake test that records which happened.
func TestMissingInputFailsWhereInputsAreRequired(t *testing.T) {
	for required, want := range map[string]outcome{"": "skipped", "true": "failed"} {
		t.Run(required, func(t *testing.T) {
			t.Setenv("ICHOR_REQUIRE_INPUTS", required)

			var got outcome
			if tier.Missing(&got, "no input"); got != want {
				t.Errorf("with ICHOR_REQUIRE_INPUTS=%q, the test %s", required, got)
			}
		})
	}
}
