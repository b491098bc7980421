// SPDX-License-Identifier: Apache-2.0

package convert_test

import (
	"testing"

	. "github.com/onsi/gomega"

	"github.com/maesh-dev/ichor/internal/core/convert"
)

func TestConversionsThatShareACacheKeepTheirOwnValues(t *testing.T) {
	const common = "machine: {registries: {config: {r.example: {auth: {username: u, password: p}}}}}\n---\napiVersion: v1alpha1\nkind: HostnameConfig\nhostname: "

	g := NewWithT(t)
	cached := options()
	cached.Cache = convert.NewCache()

	for _, hostname := range []string{"w1", "w2", "w1"} {
		want, err := convert.Convert(documents(common+hostname), options())
		g.Expect(err).NotTo(HaveOccurred())

		got, err := convert.Convert(documents(common+hostname), cached)
		g.Expect(err).NotTo(HaveOccurred())
		g.Expect(got.Patch).To(Equal(want.Patch))
		g.Expect(got.Secret).To(Equal(want.Secret))
	}
}
