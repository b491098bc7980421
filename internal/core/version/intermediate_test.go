// SPDX-License-Identifier: Apache-2.0

package version

import (
	"testing"

	. "github.com/onsi/gomega"
)

func TestEveryMinorVersionOnTheWayHasAnIntermediateRelease(t *testing.T) {
	g, supported := NewWithT(t), Supported()
	first, last := supported[0].Talos(), supported[len(supported)-1].Talos()

	for minor := first.Minor() + 1; minor < last.Minor(); minor++ {
		g.Expect(IntermediateTalos(minor, nil)).To(WithTransform(Talos.Minor, Equal(minor)))
	}

	oldest, _, err := kubernetesRange(first)
	g.Expect(err).NotTo(HaveOccurred())

	newest, err := NewestKubernetes(last)
	g.Expect(err).NotTo(HaveOccurred())

	for minor := newest.Minor() - 1; int(minor) > oldest; minor-- { //nolint:gosec // A minor version is small.
		g.Expect(IntermediateKubernetes(minor, nil)).To(WithTransform(Kubernetes.Minor, Equal(minor)))
	}
}
