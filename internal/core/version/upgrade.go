// SPDX-License-Identifier: Apache-2.0

package version

import (
	"fmt"
	"slices"
	"strings"

	"github.com/blang/semver/v4"
)

// maxKubeletSkew is how many minor versions a kubelet may be older than the API server (Kubernetes' skew policy).
const maxKubeletSkew = 3

// CheckTalosUpgrade returns an error with the path to take if a node cannot go directly from one release to another.
// Talos tests upgrades only between adjacent minor versions.
func CheckTalosUpgrade(from, to Talos) error {
	if to.Compare(from) < 0 {
		return fmt.Errorf("%s to %s is a downgrade; set the version to %s or later", from, to, from)
	}

	var skipped []string
	for minor := from.version.Minor + 1; minor < to.version.Minor; minor++ {
		skipped = append(skipped, fmt.Sprintf("v%d.%d", talosMajor, minor))
	}

	if len(skipped) > 0 {
		return fmt.Errorf("%s to %s skips a minor version; first upgrade to the latest patch release of %s", from, to, strings.Join(skipped, ", then "))
	}

	return nil
}

// CheckTalosChange is like CheckTalosUpgrade, but accepts an earlier patch release if allowDowngradeTo names it.
func CheckTalosChange(from, to Talos, allowDowngradeTo string) error {
	err := CheckTalosUpgrade(from, to)

	switch earlierPatch := to.Minor() == from.Minor() && !to.PreRelease(); {
	case err == nil || !earlierPatch:
		return err
	case to.String() == allowDowngradeTo:
		return nil
	default:
		return fmt.Errorf("%w, or set spec.talos.allowDowngradeTo of the TalosClusterConfig to %s", err, to)
	}
}

// CheckSkew returns an error if a kubelet is not supported with an API server.
func CheckSkew(apiServer, kubelet Kubernetes) error {
	switch {
	case kubelet.Minor() > apiServer.Minor():
		return fmt.Errorf("kubelet %s must not be newer than API server %s; upgrade the control plane first", kubelet, apiServer)
	case kubelet.Minor()+maxKubeletSkew < apiServer.Minor():
		return fmt.Errorf("kubelet %s is too old for API server %s; upgrade the workers first", kubelet, apiServer)
	default:
		return nil
	}
}

// EtcdReads reports whether an etcd can read a storage version such as "3.7.0". If either is unknown, it assumes so.
func EtcdReads(etcd, storageVersion string) bool {
	reader, readerErr := semver.ParseTolerant(etcd)
	stored, storedErr := semver.ParseTolerant(storageVersion)

	return readerErr != nil || storedErr != nil || stored.Minor <= reader.Minor
}

// DefaultsToNTS reports whether a Talos release queries its default time server with Network Time Security.
func DefaultsToNTS(talos Talos) bool { return talos.Minor() >= 14 }

// IntermediateTalos returns the release of a minor that an upgrade passes through, preferring an explicit one.
func IntermediateTalos(minor uint64, explicit []string) (Talos, error) {
	if builtIn := Recommended(minor); !builtIn.IsZero() {
		explicit = append(slices.Clone(explicit), builtIn.String())
	}

	return firstOfMinor(minor, explicit, ParseTalos)
}

// IntermediateKubernetes returns the release of a minor that an upgrade passes through, preferring an explicit one.
func IntermediateKubernetes(minor uint64, explicit []string) (Kubernetes, error) {
	candidates := slices.Clone(explicit)
	for _, row := range minors {
		candidates = append(candidates, row.viaKubernetes...)
	}

	return firstOfMinor(minor, candidates, ParseKubernetes)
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
