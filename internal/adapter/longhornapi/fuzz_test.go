// SPDX-License-Identifier: Apache-2.0

package longhornapi

import (
	"encoding/json"
	"strings"
	"testing"

	. "github.com/onsi/gomega"

	"github.com/maesh-dev/ichor/internal/core/storage/longhorn"
	"github.com/maesh-dev/ichor/test/framework/mutants"
)

// A page that was cut off must never pass for a shorter list.
func FuzzDecodePage(f *testing.F) {
	mutants.Add(f, `{"kind":"List","items":[{"metadata":{"name":"a"}},{"metadata":{"name":"b"}}],"metadata":{"continue":"c"}}`)

	f.Fuzz(func(t *testing.T, page string) {
		var items []longhorn.Volume

		if _, err := decodePage(json.NewDecoder(strings.NewReader(page)), collect(&items)); err == nil && strings.HasPrefix(page, "{") {
			NewWithT(t).Expect(json.NewDecoder(strings.NewReader(page)).Decode(&json.RawMessage{})).To(Succeed())
		}
	})
}
