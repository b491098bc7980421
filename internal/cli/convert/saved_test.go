// SPDX-License-Identifier: Apache-2.0

package convert_test

import (
	"testing"

	. "github.com/onsi/gomega"
	"github.com/siderolabs/talos/pkg/machinery/config/encoder"
	"github.com/siderolabs/talos/pkg/machinery/config/generate"
	"github.com/siderolabs/talos/pkg/machinery/config/machine"

	"github.com/maesh-dev/ichor/internal/cli/convert"
	"github.com/maesh-dev/ichor/internal/version"
)

// completeConfig returns what talosctl gen config writes, without comments.
func completeConfig(t testing.TB, contract version.Contract, role machine.Type, disk string) string {
	t.Helper()
	g := NewWithT(t)

	input, err := generate.NewInput("demo", "https://api.example.com:6443", "1.34.2",
		generate.WithVersionContract(contract.Machinery()), generate.WithSecretsBundle(bundle), generate.WithInstallDisk(disk),
		generate.WithInstallImage("ghcr.io/siderolabs/installer:"+contract.Talos().String()))
	g.Expect(err).NotTo(HaveOccurred())

	provider, err := input.Config(role)
	g.Expect(err).NotTo(HaveOccurred())

	text, err := provider.EncodeString(encoder.WithComments(encoder.CommentsDisabled))
	g.Expect(err).NotTo(HaveOccurred())

	return text
}

func mustConvert(t *testing.T, text string) *convert.Result {
	t.Helper()

	result, err := convert.Convert(documents(text), options())
	if err != nil {
		t.Fatalf("%v\ninput:\n%s", err, text)
	}

	return result
}

// withMessage matches a Fault whose text matches the pattern.
func withMessage(pattern string) OmegaMatcher {
	return WithTransform(convert.Fault.String, MatchRegexp(pattern))
}
