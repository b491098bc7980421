// SPDX-License-Identifier: Apache-2.0

package machineconfig_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/siderolabs/talos/pkg/machinery/config/types/k8s"

	"github.com/maesh-dev/ichor/internal/core/version"
	"github.com/maesh-dev/ichor/test/framework/check"
)

// everyContract lists every contract that ParseContract accepts, because a cluster keeps its contract forever.
func everyContract(t *testing.T) []version.Contract {
	t.Helper()

	var contracts []version.Contract

	for minor := range 100 {
		if contract, err := version.ParseContract(fmt.Sprintf("v1.%d", minor)); err == nil {
			contracts = append(contracts, contract)
		}
	}

	if oldest, newest := contracts[0].String(), contracts[len(contracts)-1]; oldest != "v1.0" || newest != version.Newest() {
		t.Fatalf("contracts from %s to %s, want v1.0 to %s", oldest, newest, version.Newest())
	}

	return contracts
}

// For each config contract, both roles and each set of cluster settings in variants, Talos' own loader and validation
// must accept the rendered config.
func TestEveryContractRendersAValidConfig(t *testing.T) {
	t.Parallel()

	for _, contract := range everyContract(t) {
		for _, controlPlane := range []bool{false, true} {
			for variant, with := range variants {
				if variant == "all-settings" && !slices.Contains(version.Supported(), contract) {
					continue // old contracts lack some settings, and the version is the contract's own
				}

				t.Run(fmt.Sprintf("%s/%s/control plane %t", contract, variant, controlPlane), func(t *testing.T) {
					t.Parallel()

					in := input(t, contract.String(), controlPlane)
					withInstall(&in)
					with(t, &in)
					in.Descriptive = true // Talos v1.12.0 cannot pull with all of these settings.

					loadsAndValidates(t, mustRender(t, in).Bytes)
				})
			}
		}
	}
}

// Each encryption key in the secrets bundle must be listed under its own cipher's provider, as on the API server that
// wrote the cluster's data.
func TestEachEncryptionKeyIsRenderedUnderTheProviderOfItsCipher(t *testing.T) {
	t.Parallel()

	const (
		aescbc    = "YWVzY2JjLWtleS1vZi0zMi1ieXRlcy1leGFjdGx5ISE="
		secretbox = "c2VjcmV0Ym94LWtleS1vZi0zMi1ieXRlcy1leGFjdCE="
	)

	bundles := map[string]struct {
		aescbc, secretbox string
		want              []string
	}{
		"AES-CBC only":   {aescbc: aescbc, want: []string{"aescbc key1 " + aescbc}},
		"both":           {aescbc: aescbc, secretbox: secretbox, want: []string{"secretbox key2 " + secretbox, "aescbc key1 " + aescbc}},
		"secretbox only": {secretbox: secretbox, want: []string{"secretbox key2 " + secretbox}},
	}

	for name, keys := range bundles {
		for _, contract := range []string{"v1.2", "v1.12", "v1.13", "v1.14"} {
			t.Run(name+"/"+contract, func(t *testing.T) {
				t.Parallel()

				in := input(t, contract, asControlPlane)
				in.Bundle.Secrets.AESCBCEncryptionSecret = keys.aescbc
				in.Bundle.Secrets.SecretboxEncryptionSecret = keys.secretbox

				check.Equal(t, keys.want, encryptionKeys(renderOf(t, in), in.Contract))

				in.Machine.ControlPlane = false
				in.Machine.Labels = nil

				check.EqualIn(t, "keys of a worker", nil, encryptionKeys(renderOf(t, in), in.Contract))
			})
		}
	}
}

// encryptionKeys returns the provider, name and secret of each key, starting with the one that encrypts new data. In
// the legacy layout Talos builds the providers: secretbox with key2, then AES-CBC with key1.
func encryptionKeys(r rendered, contract version.Contract) []string {
	var keys []string

	if !contract.AtLeast(14) {
		if secret := r.legacy().ClusterConfig.ClusterSecretboxEncryptionSecret; secret != "" {
			keys = append(keys, "secretbox key2 "+secret)
		}

		if secret := r.legacy().ClusterConfig.ClusterAESCBCEncryptionSecret; secret != "" {
			keys = append(keys, "aescbc key1 "+secret)
		}

		return keys
	}

	resources, _ := first[k8s.KubeEtcdEncryptionConfigV1Alpha1](r).Config.Object["resources"].([]any)
	for _, resource := range resources {
		providers, _ := resource.(map[string]any)["providers"].([]any)
		for _, provider := range providers {
			for cipher, settings := range provider.(map[string]any) {
				of, _ := settings.(map[string]any)
				list, _ := of["keys"].([]any)

				for _, key := range list {
					entry, _ := key.(map[string]any)
					keys = append(keys, fmt.Sprintf("%s %s %s", cipher, entry["name"], entry["secret"]))
				}
			}
		}
	}

	return keys
}
