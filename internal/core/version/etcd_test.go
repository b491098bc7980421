// SPDX-License-Identifier: Apache-2.0

package version_test

import (
	"testing"

	"github.com/maesh-dev/ichor/internal/core/version"
	"github.com/maesh-dev/ichor/test/framework/check"
)

func TestDefaultEtcdVersionFollowsTheTalosMinor(t *testing.T) {
	t.Parallel()

	check.Equal(t, "3.6", version.EtcdOf(mustTalos(t, "v1.13.4")))
	check.Equal(t, "", version.EtcdOf(version.Talos{}))
}

func TestEtcdVersionMustSuitTheTalosVersion(t *testing.T) {
	t.Parallel()

	for _, tc := range []struct {
		talos string
		minor int
		want  string
	}{
		{talos: "v1.12.0", minor: 5, want: ""},
		{talos: "v1.13.4", minor: 6, want: ""},
		{talos: "v1.13.4", minor: 7, want: "is etcd 3.7, which does not start with the flags that Talos v1.13.4 passes: omit image, or use etcd 3.6"},
		{talos: "v1.14.1", minor: 5, want: "is etcd 3.5, which does not start with the flags that Talos v1.14.1 passes: omit image, or use etcd 3.6 or 3.7"},
		{talos: "v1.14.1", minor: 6, want: ""},
		{talos: "v1.14.1", minor: 7, want: ""},
	} {
		t.Run(tc.talos, func(t *testing.T) {
			check.Error(t, version.CheckEtcd(mustTalos(t, tc.talos), tc.minor), tc.want)
		})
	}

	check.NoError(t, version.CheckEtcd(version.Talos{}, 5))
}

// The etcd of Talos v1.13.0 and its pre-releases is too old to run beside that of v1.14.1, so that upgrade is rejected
// (true). An upgrade to v1.13.9 is never rejected by this check.
func TestEtcdUpgradeIsRejectedOnlyFromATooOldPatchRelease(t *testing.T) {
	t.Parallel()

	for from, rejected := range map[string]bool{"v1.12.0": false, "v1.13.0-rc.0": true, "v1.13.0": true, "v1.13.1": false, "v1.13.99": false, "v1.14.0": false} {
		t.Run(from, func(t *testing.T) {
			check.EqualIn(t, from, rejected, version.CheckEtcdUpgrade(mustTalos(t, from), mustTalos(t, "v1.14.1")) != nil)
			check.NoError(t, version.CheckEtcdUpgrade(mustTalos(t, from), mustTalos(t, "v1.13.9")))
		})
	}
}
