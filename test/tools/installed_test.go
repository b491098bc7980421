// SPDX-License-Identifier: Apache-2.0

package tools

import (
	"path/filepath"
	"testing"

	"github.com/maesh-dev/ichor/test/framework/check"
)

// With an empty cache, Path must use an etcd in KUBEBUILDER_ASSETS instead of building one, but only if it has the
// pinned version.
func TestInstalledToolOfThePinnedVersionIsUsed(t *testing.T) {
	etcd, err := Path(t.Context(), Etcd)
	check.NoError(t, err)
	t.Setenv("KUBEBUILDER_ASSETS", filepath.Dir(etcd))
	t.Setenv(CacheEnv, t.TempDir())
	if got, err := Path(t.Context(), Etcd); got != etcd {
		t.Errorf("Path with an empty cache = %q, %v; want the installed %q", got, err, etcd)
	}
	if got := findInstalled(t.Context(), searchPath(), Etcd, "v3.0.0"); got != "" {
		t.Errorf("%s was accepted for another version", got)
	}
}
