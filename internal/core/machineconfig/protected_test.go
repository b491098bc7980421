// SPDX-License-Identifier: Apache-2.0

package machineconfig_test

import (
	"fmt"
	"reflect"
	"slices"
	"testing"

	"github.com/siderolabs/talos/pkg/machinery/config/config"
	"github.com/siderolabs/talos/pkg/machinery/config/configloader"

	machineconfigv1alpha1 "github.com/maesh-dev/ichor/api/machineconfig/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/machineconfig/merge"
	"github.com/maesh-dev/ichor/internal/core/machineconfig/rules"
	"github.com/maesh-dev/ichor/internal/core/version"
	"github.com/maesh-dev/ichor/test/framework/check"
)

// No patch may change the cluster's secrets or identity. Each field and kind that the API withholds from patches must
// be rejected by rules.Protected with the right explanation. The test has its own copy of the list, so that it notices
// a missing row.
func TestProtectedSettingsMatchTheExpectedList(t *testing.T) {
	t.Parallel()

	const (
		secret   = "belongs to the cluster's secrets bundle: no patch may change it"
		identity = "comes from the Cluster and the Machine: no patch may change it"
		manager  = "hands the machine over to another manager: no patch may set it"
	)

	want := map[string]string{
		"Config /machine/type":                      identity,
		"Config /machine/token":                     secret,
		"Config /machine/ca":                        secret,
		"Config /machine/acceptedCAs":               secret,
		"Config /cluster/id":                        secret,
		"Config /cluster/secret":                    secret,
		"Config /cluster/token":                     secret,
		"Config /cluster/clusterName":               identity,
		"Config /cluster/controlPlane/endpoint":     identity,
		"Config /cluster/aescbcEncryptionSecret":    secret,
		"Config /cluster/secretboxEncryptionSecret": secret,
		"Config /cluster/ca":                        secret,
		"Config /cluster/acceptedCAs":               secret,
		"Config /cluster/aggregatorCA":              secret,
		"Config /cluster/serviceAccount":            secret,
		"Config /cluster/etcd/ca":                   secret,
		"DiscoveryIdentityConfig":                   secret,
		"KubeAPIServerCAConfig":                     secret,
		"KubeAggregatorCAConfig":                    secret,
		"KubeEtcdEncryptionConfig":                  secret,
		"KubeServiceAccountConfig":                  secret,
		"KubeClusterConfig":                         identity,
		"SideroLinkConfig":                          manager,
	}

	got := map[string]string{}

	for _, field := range machineconfigv1alpha1.OwnedFields() {
		got[fmt.Sprintf("%s %s", field.Kind, field.Pointer)] = rules.Protected(merge.ID{Kind: string(field.Kind)}, field.Pointer).Error()
	}

	for _, kind := range machineconfigv1alpha1.DeniedKinds() {
		got[kind] = rules.Protected(merge.ID{Kind: kind}, "/any").Error()
	}

	check.Equal(t, want, got)
}

// Every Talos kind is either allowed in patches or reserved for the base config, never both.
func TestEveryTalosKindIsEitherPatchableOrProtected(t *testing.T) {
	t.Parallel()

	for _, kind := range version.Kinds() {
		name := kind
		if kind == "v1alpha1" {
			name = string(machineconfigv1alpha1.KindConfig)
		}

		_, offered := reflect.TypeFor[machineconfigv1alpha1.Document]().FieldByName(name)
		if protected := rules.Protected(merge.ID{Kind: kind}, "/any") != nil; offered == protected {
			t.Errorf("%s: offered %v, protected %v: decide in the generator's table of kinds", kind, offered, protected)
		}
	}

	for _, kind := range machineconfigv1alpha1.DeniedKinds() {
		if !slices.Contains(version.Kinds(), kind) {
			t.Errorf("%s is no kind of Talos", kind)
		}
	}
}

// Every secret of an unpatched config must be protected from patches, for each contract and role. A value counts as
// secret if Talos' own redaction changes it.
func TestSecretsInTheBaseConfigCannotBePatched(t *testing.T) {
	t.Parallel()

	for _, contract := range everyContract(t) {
		for _, controlPlane := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s/control plane %t", contract, controlPlane), func(t *testing.T) {
				t.Parallel()

				in := input(t, contract.String(), controlPlane)
				withInstall(&in)

				rendered := mustRender(t, in)

				loaded, err := configloader.NewFromBytes(rendered.Bytes)
				check.NoError(t, err)

				masked := leavesOf(loaded.RedactSecrets("REDACTED").Documents())
				secrets := 0

				for leaf, value := range leavesOf(loaded.Documents()) {
					if masked[leaf] == value {
						continue
					}

					secrets++

					if rules.Protected(leaf.id, leaf.pointer) == nil {
						t.Errorf("%s %s is secret for Talos, and a patch could change it", leaf.id, leaf.pointer)
					}
				}

				if secrets < 3 {
					t.Errorf("Talos redacts %d values; every config has a token, a bootstrap token and a cluster secret", secrets)
				}
			})
		}
	}
}

type leafAddress struct {
	id      merge.ID
	pointer string
}

func leavesOf(documents []config.Document) map[leafAddress]string {
	leaves := map[leafAddress]string{}

	for _, document := range documents {
		for _, leaf := range merge.LeavesOf(document) {
			leaves[leafAddress{merge.IDOf(document), leaf.Pointer}] = leaf.Value.Reveal()
		}
	}

	return leaves
}
