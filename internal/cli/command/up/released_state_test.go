// SPDX-License-Identifier: Apache-2.0

package up

import (
	"path/filepath"
	"testing"

	. "github.com/onsi/gomega"

	"github.com/maesh-dev/ichor/internal/cli/load/admission"
	"github.com/maesh-dev/ichor/internal/cli/load/manifest"
	"github.com/maesh-dev/ichor/internal/cli/upstate/local"
)

// The release built from commit 8af1c494 wrote the state in testdata/released for the folder next to it. Never edit
// either. Different entries mean that upgrading Ichor would apply or prune objects of an unchanged folder.
func TestReleasedStateOpensWholeAndMatchesItsFolder(t *testing.T) {
	g := NewWithT(t)

	dir, err := filepath.Abs("testdata/released")
	g.Expect(err).NotTo(HaveOccurred())
	t.Chdir(dir)
	t.Setenv("XDG_STATE_HOME", dir)

	set, err := manifest.Load(manifest.Files{Names: []string{"lab"}}, "default", admission.Embedded())
	g.Expect(err).NotTo(HaveOccurred())

	folder, err := NewFolder("lab", "lab/secrets.yaml", set)
	g.Expect(err).NotTo(HaveOccurred())

	state, err := local.Find(folder.Cluster, "v0.2.0")
	g.Expect(err).NotTo(HaveOccurred())

	want := local.Record{Format: 1, Version: "v0.1.0", Created: true}
	for _, each := range folder.manifests {
		want.Objects = append(want.Objects, each.Entry)
	}

	g.Expect(state.Record).To(Equal(want))
}
