// SPDX-License-Identifier: Apache-2.0

package inventory_test

import (
	"bytes"
	"fmt"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	"k8s.io/utils/clock"

	"github.com/maesh-dev/ichor/internal/cli/load/inventory"
	"github.com/maesh-dev/ichor/internal/core/secrets"
	"github.com/maesh-dev/ichor/internal/core/version"
)

// Only one side of a comparison has the etcd CA of a restore.
func TestEtcdCAOfARestoreIsNoChange(t *testing.T) {
	t.Parallel()

	const objects = cluster + `apiVersion: bootstrap.ichor.maesh.dev/v1alpha1
kind: TalosClusterConfig
metadata: {name: edge}
spec: {clusterName: edge, secretsRef: {name: own}}
---
apiVersion: bootstrap.ichor.maesh.dev/v1alpha1
kind: TalosConfig
metadata: {name: c}
spec: {configContract: v1.14}
---
`

	g := NewWithT(t)
	newBundle := func() *secrets.Bundle {
		bundle, err := secrets.New(clock.RealClock{}, version.Newest(), secrets.WithECDSAServiceAccountKey())
		g.Expect(err).NotTo(HaveOccurred())

		return bundle
	}
	secret := func(name string, bundle *secrets.Bundle) string {
		encoded, err := secrets.Encode(bundle)
		g.Expect(err).NotTo(HaveOccurred())

		return fmt.Sprintf("apiVersion: v1\nkind: Secret\nmetadata: {name: %s}\nstringData: {%s: %q}\n---\n", name, secrets.BundleKey, encoded)
	}
	sameCA := func(stored string, own *secrets.Bundle) bool {
		common := objects + machine("m", machineSpec("TalosConfig", "c"))
		before := load(t, common+stored)
		after := load(t, common+secret("own", own))
		first := inventory.NewRenderer(before)
		second := inventory.NewRenderer(after)
		second.Pair(first)

		earlier, err := first.Render(subjectsOf(t, before)[0], false)
		g.Expect(err).NotTo(HaveOccurred())

		later, err := second.Render(subjectsOf(t, after)[0], false)
		g.Expect(err).NotTo(HaveOccurred())

		return bytes.Equal(earlier.Input.Bundle.Certs.Etcd.Crt, later.Input.Bundle.Certs.Etcd.Crt)
	}

	original := newBundle()
	ca, err := secrets.NewEtcdCA(original, nil, time.Now())
	g.Expect(err).NotTo(HaveOccurred())

	restored := secrets.WithLatestEtcdCA(original, ca)
	inCluster := secret("own", original) + secret(secrets.BundleName("edge"), restored)

	g.Expect(sameCA(inCluster, original)).To(BeTrue(), "the files have an older copy")
	g.Expect(sameCA(secret("own", original), restored)).To(BeTrue(), "the files get the new copy")
	g.Expect(sameCA(inCluster, newBundle())).To(BeFalse(), "another bundle is still a change")
}
