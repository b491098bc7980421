// SPDX-License-Identifier: Apache-2.0

package convert_test

import (
	"testing"

	. "github.com/onsi/gomega"
	"github.com/siderolabs/talos/pkg/machinery/config"
	"github.com/siderolabs/talos/pkg/machinery/config/encoder"
	"github.com/siderolabs/talos/pkg/machinery/config/generate"
	"github.com/siderolabs/talos/pkg/machinery/config/machine"

	"github.com/maesh-dev/ichor/internal/core/convert"
	"github.com/maesh-dev/ichor/internal/core/version"
	"github.com/maesh-dev/ichor/test/framework/check"
)

// generated returns a config as Talos generates it.
func generated(t testing.TB, contract version.Contract, role machine.Type, disk string) config.Provider {
	t.Helper()

	input, err := generate.NewInput("demo", "https://api.example.com:6443", "1.34.2",
		generate.WithVersionContract(contract.Machinery()), generate.WithSecretsBundle(bundle), generate.WithInstallDisk(disk),
		generate.WithInstallImage("ghcr.io/siderolabs/installer:"+contract.Talos().String()))
	check.NoError(t, err)

	provider, err := input.Config(role)
	check.NoError(t, err)

	return provider
}

// completeConfig returns what talosctl gen config writes, without comments.
func completeConfig(t testing.TB, contract version.Contract, role machine.Type, disk string) string {
	t.Helper()

	text, err := generated(t, contract, role, disk).EncodeString(encoder.WithComments(encoder.CommentsDisabled))
	check.NoError(t, err)

	return text
}

func mustConvert(t *testing.T, texts ...string) *convert.Result {
	t.Helper()

	result, err := convert.Convert(documents(texts...), options())
	check.NoError(t, err, texts)

	return result
}

// withMessage matches a Fault whose text matches the pattern.
func withMessage(pattern string) OmegaMatcher {
	return WithTransform(convert.Fault.String, MatchRegexp(pattern))
}
