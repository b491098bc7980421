// SPDX-License-Identifier: Apache-2.0

package version

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/blang/semver/v4"
)

// Kubernetes is a release of Kubernetes, such as v1.36.1. The zero value is no release.
type Kubernetes struct {
	version semver.Version
}

// ParseKubernetes parses a Kubernetes release such as "v1.36.1". As in Cluster API, the v is optional. Build metadata
// ("v1.36.1+k3s1") is rejected, because it denotes another distribution and is invalid in an image tag.
func ParseKubernetes(s string) (Kubernetes, error) {
	const example = "v1.36.1"

	parsed, err := parseRelease("v" + strings.TrimPrefix(s, "v"))
	if err != nil {
		return Kubernetes{}, fmt.Errorf("kubernetes version %q: %w, for example %q", s, err, example)
	}

	if len(parsed.Build) > 0 {
		return Kubernetes{}, fmt.Errorf("kubernetes version %q: must not have build metadata (+...): Talos runs upstream Kubernetes", s)
	}

	if parsed.Major != 1 {
		return Kubernetes{}, fmt.Errorf("kubernetes version %q: not a Kubernetes release, for example %q", s, example)
	}

	return Kubernetes{version: parsed}, nil
}

// String returns the release with the v. The zero value is the empty string.
func (k Kubernetes) String() string {
	if k.IsZero() {
		return ""
	}

	return "v" + k.version.String()
}

// Number returns the release without the v, as machinery's config generator expects.
func (k Kubernetes) Number() string { return strings.TrimPrefix(k.String(), "v") }

// Minor returns the minor version, such as 36 for v1.36.1.
func (k Kubernetes) Minor() uint64 { return k.version.Minor }

// IsZero reports whether the release is unset.
func (k Kubernetes) IsZero() bool { return k.version.Major == 0 }

// Compare orders releases by Semantic Versioning: negative if k is older than other, 0 if equal, positive if newer.
func (k Kubernetes) Compare(other Kubernetes) int { return k.version.Compare(other.version) }

// Equal reports whether both are the same release.
func (k Kubernetes) Equal(other Kubernetes) bool { return k.Compare(other) == 0 }

// kubernetesRange holds the oldest and the newest minor version of Kubernetes that a Talos minor runs.
type kubernetesRange struct{ oldest, newest uint64 }

func (r kubernetesRange) has(k Kubernetes) bool {
	return r.oldest <= k.Minor() && k.Minor() <= r.newest
}

// CheckKubernetes checks that a Talos release runs a Kubernetes release. The error names both and the supported range.
// A Talos minor that is newer than Ichor knows always passes, because the node checks the version itself.
func CheckKubernetes(talos Talos, kubernetes Kubernetes) error {
	if talos.IsZero() || kubernetes.IsZero() {
		return errors.New("neither the Talos version nor the Kubernetes version may be unset")
	}

	runs := talos.facts().runs
	if talos.UnknownMinor() || runs.has(kubernetes) {
		return nil
	}

	return fmt.Errorf("kubernetes version %s: Talos %s only supports Kubernetes 1.%d to 1.%d", kubernetes, talos, runs.oldest, runs.newest)
}

// NewestKubernetes returns the newest Kubernetes minor release that a Talos release of a known minor version supports.
func NewestKubernetes(talos Talos) (Kubernetes, error) {
	if talos.IsZero() || talos.UnknownMinor() {
		return Kubernetes{}, fmt.Errorf("talos version %q: the Kubernetes versions that it supports are unknown", talos)
	}

	return Kubernetes{version: semver.Version{Major: 1, Minor: talos.facts().runs.newest}}, nil
}

// CheckKubernetesOfAny checks that at least one known Talos release can both read the contract and run the Kubernetes
// release. The zero contract matches every Talos release.
func CheckKubernetesOfAny(format Contract, kubernetes Kubernetes) error {
	if kubernetes.IsZero() {
		return errors.New("the Kubernetes version may not be unset")
	}

	readers := slices.DeleteFunc(Minors(), func(talos Talos) bool { return talos.Contract().Less(format) })
	first, last := readers[0], readers[len(readers)-1]

	runs := kubernetesRange{first.facts().runs.oldest, last.facts().runs.newest}

	// Accept one more minor for the next Talos, which allowUnknownMinor permits. Rendering rejects it on older Talos.
	if runs.has(kubernetes) || kubernetes.Minor() == runs.newest+1 {
		return nil
	}

	reason := fmt.Sprintf("Talos %s to %s run Kubernetes 1.%d to 1.%d", first.MinorName(), last.MinorName(), runs.oldest, runs.newest)
	if len(readers) < len(Minors()) {
		reason += fmt.Sprintf(", and no older Talos reads config contract %s", format)
	}

	return fmt.Errorf("kubernetes version %s: not supported by any Talos version that the machines may run: %s", kubernetes, reason)
}
