// SPDX-License-Identifier: Apache-2.0

package version

import (
	"fmt"
	"slices"
)

// The releases that an upgrade passes through by default: one for each minor version between the oldest and the newest supported one.
var (
	intermediateTalos      = []string{"v1.13.9"}
	intermediateKubernetes = []string{"v1.31.14", "v1.32.11", "v1.33.7", "v1.34.3", "v1.35.4", "v1.36.3"}
)

// Minor returns the minor version, such as 14 for v1.14.1.
func (t Talos) Minor() uint64 { return t.version.Minor }

// IntermediateTalos returns the release of a minor version that an upgrade passes through. An explicit one overrides the built-in one.
func IntermediateTalos(minor uint64, explicit []string) (Talos, error) {
	return firstOfMinor(minor, slices.Concat(explicit, intermediateTalos), ParseTalos)
}

// IntermediateKubernetes is IntermediateTalos for Kubernetes.
func IntermediateKubernetes(minor uint64, explicit []string) (Kubernetes, error) {
	return firstOfMinor(minor, slices.Concat(explicit, intermediateKubernetes), ParseKubernetes)
}

func firstOfMinor[T interface{ Minor() uint64 }](minor uint64, candidates []string, parse func(string) (T, error)) (none T, _ error) {
	for _, text := range candidates {
		release, err := parse(text)
		if err != nil || release.Minor() == minor {
			return release, err
		}
	}

	return none, fmt.Errorf("no release of v1.%d is known", minor)
}
