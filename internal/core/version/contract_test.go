// SPDX-License-Identifier: Apache-2.0

package version_test

import (
	"fmt"
	"testing"

	"github.com/siderolabs/talos/pkg/machinery/config/generate"
	"github.com/siderolabs/talos/pkg/machinery/config/generate/secrets"
	"github.com/siderolabs/talos/pkg/machinery/config/machine"

	"github.com/maesh-dev/ichor/internal/core/version"
	"github.com/maesh-dev/ichor/test/framework/check"
)

func mustContract(t *testing.T, s string) version.Contract {
	t.Helper()

	contract, err := version.ParseContract(s)
	check.NoError(t, err)

	return contract
}

func mustTalos(t *testing.T, s string) version.Talos {
	t.Helper()

	talos, err := version.ParseTalos(s)
	check.NoError(t, err)

	return talos
}

func TestParseContractAcceptsOnlyKnownMinors(t *testing.T) {
	t.Parallel()

	var (
		newest  = version.Newest().String()
		next    = fmt.Sprintf("v1.%d", version.Newest().Talos().Minor()+1)
		form    = `: must be v1.<minor>, from v1.0 to ` + newest + `, for example "` + newest + `"`
		unknown = `: not known to this release; must be from v1.0 to ` + newest
	)

	tests := map[string]struct {
		in   string
		want string
	}{
		"newest":                {in: newest},
		"oldest for nodes":      {in: "v1.12"},
		"older than any node":   {in: "v1.5"},
		"oldest":                {in: "v1.0"},
		"next minor":            {in: next, want: `config contract "` + next + `"` + unknown},
		"far future":            {in: "v1.99", want: `config contract "v1.99"` + unknown},
		"next major":            {in: "v2.0", want: `config contract "v2.0"` + unknown},
		"before machinery":      {in: "v0.14", want: `config contract "v0.14"` + unknown},
		"word":                  {in: "latest", want: `config contract "latest"` + form},
		"major only":            {in: "v1", want: `config contract "v1"` + form},
		"empty":                 {in: "", want: `config contract ""` + form},
		"full version":          {in: "v1.14.1", want: `config contract "v1.14.1"` + form},
		"no v":                  {in: "1.14", want: `config contract "1.14"` + form},
		"leading zero":          {in: "v1.014", want: `config contract "v1.014"` + form},
		"space":                 {in: "v1.14 ", want: `config contract "v1.14 "` + form},
		"newline":               {in: "v1.14\n", want: `config contract "v1.14\n"` + form},
		"pre-release":           {in: "v1.14-rc.1", want: `config contract "v1.14-rc.1"` + form},
		"does not fit a number": {in: "v1.99999999999999999999", want: `config contract "v1.99999999999999999999"` + form},
	}

	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			contract, err := version.ParseContract(tc.in)
			check.Error(t, err, tc.want)

			if tc.want == "" && contract.String() != tc.in {
				t.Errorf("String() = %q, want %q", contract, tc.in)
			}
		})
	}
}

// For every config contract that ParseContract accepts, Talos machinery must generate a valid config for exactly that
// version, rather than fall back to its own newest one.
func TestMachineryGeneratesValidConfigsForEveryVersionContract(t *testing.T) {
	t.Parallel()

	for minor := 0; ; minor++ {
		contract, err := version.ParseContract(fmt.Sprintf("v1.%d", minor))
		if err != nil {
			if minor < 15 {
				t.Fatal(err)
			}

			break
		}

		t.Run(contract.String(), func(t *testing.T) {
			t.Parallel()

			check.Equal(t, contract.String(), contract.Machinery().String())

			bundle, err := secrets.NewBundle(secrets.NewClock(), contract.Machinery(), secrets.WithECDSAServiceAccountKey())
			check.NoError(t, err)

			input, err := generate.NewInput("c", "https://192.0.2.1:6443", "1.36.1",
				generate.WithVersionContract(contract.Machinery()), generate.WithSecretsBundle(bundle), generate.WithInstallDisk("/dev/vda"))
			check.NoError(t, err)

			for _, machineType := range []machine.Type{machine.TypeControlPlane, machine.TypeWorker} {
				provider, err := input.Config(machineType)
				check.NoError(t, err, machineType)

				_, err = provider.ValidateAsClient(metal{})
				check.NoError(t, err, machineType)
			}
		})
	}
}

type metal struct{}

func (metal) String() string        { return "metal" }
func (metal) RequiresInstall() bool { return true }
func (metal) InContainer() bool     { return false }

func TestContractsAreOrderedByMinor(t *testing.T) {
	t.Parallel()

	v12, v14 := mustContract(t, "v1.12"), mustContract(t, "v1.14")

	for name, tc := range map[string]struct{ got, want bool }{
		"1.12 < 1.14":  {v12.Less(v14), true},
		"1.14 < 1.12":  {v14.Less(v12), false},
		"1.14 < 1.14":  {v14.Less(v14), false},
		"unset < 1.12": {version.Contract{}.Less(v12), true},
		"1.12 >= 12":   {v12.AtLeast(12), true},
		"1.12 >= 14":   {v12.AtLeast(14), false},
		"1.14 >= 12":   {v14.AtLeast(12), true},
		"unset >= 0":   {version.Contract{}.AtLeast(0), false},
		"equal":        {v12 == mustContract(t, "v1.12"), true},
		"unset":        {version.Contract{}.IsZero(), true},
		"v1.0 unset":   {mustContract(t, "v1.0").IsZero(), false},
	} {
		t.Run(name, func(t *testing.T) {
			check.EqualIn(t, name, tc.want, tc.got)
		})
	}
}

// A contract maps to the first release of its minor version. One that is older than every supported Talos, such as
// v1.5, maps to the oldest supported release, v1.12.0.
func TestContractMapsToItsFirstSupportedTalos(t *testing.T) {
	t.Parallel()

	got := []string{mustContract(t, "v1.14").Talos().String(), mustContract(t, "v1.12").Talos().String(), mustContract(t, "v1.5").Talos().String(), version.Contract{}.Talos().String()}
	check.Equal(t, []string{"v1.14.0", "v1.12.0", "v1.12.0", ""}, got)
}

// Machinery treats a nil contract as its newest one, so converting an unset contract must panic instead.
func TestUnsetContractDoesNotConvertToAMachineryContract(t *testing.T) {
	t.Parallel()

	defer func() {
		if recover() == nil {
			t.Error("machinery would take the unset contract for the newest one")
		}
	}()

	version.Contract{}.Machinery()
}

func TestContractMustNotBeNewerThanTalos(t *testing.T) {
	t.Parallel()

	const unset = "config contract: neither the contract nor the Talos version may be unset"

	tests := map[string]struct {
		contract version.Contract
		talos    version.Talos
		want     string
	}{
		"same":              {contract: mustContract(t, "v1.13"), talos: mustTalos(t, "v1.13.2")},
		"older format":      {contract: mustContract(t, "v1.5"), talos: mustTalos(t, "v1.14.1")},
		"pre-release boots": {contract: mustContract(t, "v1.14"), talos: mustTalos(t, "v1.14.0-rc.1")},
		"newer format": {
			contract: mustContract(t, "v1.14"), talos: mustTalos(t, "v1.13.2"),
			want: "config contract v1.14: Talos v1.13.2 cannot read it; set a contract of at most v1.13, or boot Talos v1.14 or newer",
		},
		"unset contract": {talos: mustTalos(t, "v1.13.2"), want: unset},
		"unset Talos":    {contract: mustContract(t, "v1.14"), want: unset},
	}

	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			check.Error(t, version.CheckContract(tc.contract, tc.talos), tc.want)
		})
	}
}
