// SPDX-License-Identifier: Apache-2.0

package machineconfig_test

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/siderolabs/talos/pkg/machinery/config/configloader"
	"github.com/siderolabs/talos/pkg/machinery/config/validation"

	"github.com/maesh-dev/ichor/internal/core/machineconfig"
	"github.com/maesh-dev/ichor/internal/core/version"
	"github.com/maesh-dev/ichor/test/framework/check"
	"github.com/maesh-dev/ichor/test/framework/golden"
)

// variants are the inputs of the golden configs. test/integration/compat validates the same files with older machinery.
var variants = map[string]func(testing.TB, *machineconfig.Input){
	"plain":                  func(testing.TB, *machineconfig.Input) {},
	"registries":             withRegistries,
	"storage":                func(_ testing.TB, in *machineconfig.Input) { withStorage(in) },
	"all-settings":           withAllSettings,
	"registries-and-storage": func(t testing.TB, in *machineconfig.Input) { withRegistries(t, in); withStorage(in) },
}

// For each supported contract, role and set of cluster settings in variants, the config must match its golden file,
// pass Talos' validation, and be the same when rendered again. A new contract without golden files fails this test,
// which forces a review of the format's changes.
func TestEverySupportedContractMatchesGoldenFiles(t *testing.T) {
	t.Parallel()

	for _, contract := range version.Supported() {
		for _, role := range []string{"controlplane", "worker"} {
			for variant, with := range variants {
				name := fmt.Sprintf("%s/%s-%s.yaml", contract, role, variant)

				t.Run(name, func(t *testing.T) {
					t.Parallel()

					in := input(t, contract.String(), role == "controlplane")
					withInstall(&in)
					with(t, &in)
					in.Descriptive = true // Talos v1.12.0 cannot pull with all of these settings.

					config := mustRender(t, in)

					golden.Compare(t, filepath.Join("testdata", "golden", name), config.Bytes)
					loadsAndValidates(t, config.Bytes)

					check.EqualIn(t, "a second render", string(config.Bytes), string(mustRender(t, in).Bytes))
				})
			}
		}
	}
}

func TestNoGoldenFileIsObsolete(t *testing.T) {
	t.Parallel()

	want := map[string]bool{}

	for _, contract := range version.Supported() {
		for variant := range variants {
			for _, role := range []string{"controlplane", "worker"} {
				want[filepath.Join("testdata", "golden", contract.String(), role+"-"+variant+".yaml")] = true
			}
		}
	}

	files, err := filepath.Glob("testdata/golden/*/*.yaml")
	check.NoError(t, err)

	for _, file := range files {
		if !want[file] {
			t.Errorf("%s is written by nothing: delete it", file)
		}
	}
}

// metal is the mode in which an installed node validates the golden configs.
type metal struct{}

func (metal) String() string        { return "metal" }
func (metal) RequiresInstall() bool { return true }
func (metal) InContainer() bool     { return false }

func loadsAndValidates(t *testing.T, config []byte) {
	t.Helper()

	loaded, err := configloader.NewFromBytes(config)
	check.NoError(t, err)

	_, err = loaded.ValidateAsClient(metal{}, validation.WithLocal())
	check.NoError(t, err)
}

// Masked must hide every secret of the render input (secretsOf) that the config contains. The last check confirms that
// the unmasked config does contain one.
func TestMaskedConfigShowsNoSecret(t *testing.T) {
	t.Parallel()

	for _, contract := range version.Supported() {
		in := input(t, contract.String(), asControlPlane)
		withInstall(&in)
		withRegistries(t, &in)

		config := mustRender(t, in)

		masked, err := config.Masked()
		check.NoError(t, err)

		for name, secret := range secretsOf(in) {
			if strings.Contains(string(config.Bytes), secret) && strings.Contains(string(masked), secret) {
				t.Errorf("%s: the masked config shows %s", contract, name)
			}
		}

		check.Contains(t, string(config.Bytes), registryPassword)
	}
}

// secretsOf returns the secret values, by description.
func secretsOf(in machineconfig.Input) map[string]string {
	bundle := in.Bundle

	return map[string]string{
		"registry password": registryPassword,
		"cluster secret":    bundle.Cluster.Secret,
		"bootstrap token":   bundle.Secrets.BootstrapToken,
		"secretbox key":     bundle.Secrets.SecretboxEncryptionSecret,
		"trustd token":      bundle.TrustdInfo.Token,
	}
}
