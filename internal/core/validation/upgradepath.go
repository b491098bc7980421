// SPDX-License-Identifier: Apache-2.0

package validation

import (
	"fmt"

	"k8s.io/apimachinery/pkg/util/validation/field"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/version"
)

func (r *Report) upgradePath(path *field.Path, spec *controlplanev1.UpgradePathSpec) {
	onePerMinor(r, path.Child("talosVersions"), spec.TalosVersions, version.ParseTalos)
	onePerMinor(r, path.Child("kubernetesVersions"), spec.KubernetesVersions, version.ParseKubernetes)
}

func onePerMinor[T interface{ Minor() uint64 }](r *Report, path *field.Path, releases []string, parse func(string) (T, error)) {
	seen := map[uint64]string{}

	for i, text := range releases {
		release, err := parse(text)
		if err != nil {
			r.fail(path.Index(i), err.Error())

			continue
		}

		if other, found := seen[release.Minor()]; found {
			r.fail(path.Index(i), fmt.Sprintf("has the same minor version as %s: remove one of them", other))
		}

		seen[release.Minor()] = text
	}
}
