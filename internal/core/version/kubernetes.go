// SPDX-License-Identifier: Apache-2.0

package version

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/blang/semver/v4"
	"github.com/siderolabs/talos/pkg/machinery/compatibility"
)

// maxProbedKubernetesMinor bounds the search for a Talos release's supported range. Machinery can test one Kubernetes
// version but does not expose the range.
const maxProbedKubernetesMinor = 100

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
func (k Kubernetes) Number() string {
	return strings.TrimPrefix(k.String(), "v")
}

// Minor returns the minor version, such as 36 for v1.36.1.
func (k Kubernetes) Minor() uint64 {
	return k.version.Minor
}

// IsZero reports whether the release is unset.
func (k Kubernetes) IsZero() bool {
	return k.version.Major == 0
}

// Compare orders releases as Semantic Versioning does: negative if k is older than other, 0 if they are the same, positive if newer.
func (k Kubernetes) Compare(other Kubernetes) int {
	return k.version.Compare(other.version)
}

// Equal reports whether both are the same release.
func (k Kubernetes) Equal(other Kubernetes) bool {
	return k.Compare(other) == 0
}

// CheckKubernetes checks the two releases against machinery's compatibility tables. The error names both and the supported
// range.
func CheckKubernetes(talos Talos, kubernetes Kubernetes) error {
	if talos.IsZero() || kubernetes.IsZero() {
		return errors.New("neither the Talos version nor the Kubernetes version may be unset")
	}

	supported, err := supports(talos, kubernetes.Number())
	if err != nil || supported {
		return err
	}

	oldest, newest, err := kubernetesRange(talos)
	if err != nil {
		return err
	}

	return fmt.Errorf("kubernetes version %s: Talos %s only supports Kubernetes 1.%d to 1.%d", kubernetes, talos, oldest, newest)
}

// kubernetesRange returns the oldest and newest Kubernetes minor versions that the Talos release supports.
func kubernetesRange(talos Talos) (oldest, newest int, err error) {
	var minors []int

	for minor := range maxProbedKubernetesMinor {
		supported, err := supports(talos, fmt.Sprintf("1.%d.0", minor))
		if err != nil {
			return 0, 0, err
		}

		if supported {
			minors = append(minors, minor)
		}
	}

	if len(minors) == 0 {
		return 0, 0, fmt.Errorf("talos version %s: machinery's tables name no Kubernetes for it", talos)
	}

	return slices.Min(minors), slices.Max(minors), nil
}

// NewestKubernetes returns the newest Kubernetes minor release that the Talos release supports, according to machinery.
func NewestKubernetes(talos Talos) (Kubernetes, error) {
	_, newest, err := kubernetesRange(talos)
	if err != nil {
		return Kubernetes{}, err
	}

	return ParseKubernetes(fmt.Sprintf("v1.%d.0", newest))
}

// supports looks up one Kubernetes version in machinery's tables. The version is already parsed, so any error from
// SupportedWith means that it is unsupported.
func supports(talos Talos, number string) (bool, error) {
	release, err := talos.machinery()
	if err != nil {
		return false, fmt.Errorf("talos version %s: %w", talos, err)
	}

	kubernetes, err := compatibility.ParseKubernetesVersion(number)
	if err != nil {
		return false, fmt.Errorf("kubernetes version %s: %w", number, err)
	}

	return kubernetes.SupportedWith(release) == nil, nil
}

// CheckKubernetesOfAny checks that at least one supported Talos release can both read the contract and run the Kubernetes
// release. The zero contract matches every Talos release.
func CheckKubernetesOfAny(format Contract, kubernetes Kubernetes) error {
	if kubernetes.IsZero() {
		return errors.New("the Kubernetes version may not be unset")
	}

	readers := slices.DeleteFunc(Supported(), func(c Contract) bool { return c.Less(format) })
	oldest, newest := -1, -1

	for _, reader := range readers {
		supported, err := supports(reader.Talos(), kubernetes.Number())
		if err != nil || supported {
			return err
		}

		from, to, err := kubernetesRange(reader.Talos())
		if err != nil {
			return err
		}

		if oldest < 0 || from < oldest {
			oldest = from
		}

		newest = max(newest, to)
	}

	reason := fmt.Sprintf("Talos %s to %s run Kubernetes 1.%d to 1.%d", readers[0], readers[len(readers)-1], oldest, newest)
	if len(readers) < len(Supported()) {
		reason += fmt.Sprintf(", and no older Talos reads config contract %s", format)
	}

	return fmt.Errorf("kubernetes version %s: not supported by any Talos version that the machines may run: %s", kubernetes, reason)
}
