// SPDX-License-Identifier: Apache-2.0

package up

import (
	"context"
	"testing"

	. "github.com/onsi/gomega"
	"k8s.io/apimachinery/pkg/api/meta"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	"github.com/maesh-dev/ichor/internal/cli/load/manifest"
	"github.com/maesh-dev/ichor/internal/cli/upstate/local"
)

// An earlier release served more kinds, so its state can list an object that the local API server no longer knows.
// While the folder still has it, up fails and asks the user to move it out. Afterward its entry is dropped from the
// state.
func TestAnObjectOfAnUnservedKindIsForgottenOnceItLeavesTheFolder(t *testing.T) {
	w := newWorld(t, 1, nil)
	entry := local.Entry{Ref: manifest.Ref{Kind: "StorageClass", Name: "fast"}, APIVersion: "storage.k8s.io/v1"}
	w.state.Objects = []local.Entry{entry}

	r := &run{Options: Options{State: w.state, Folder: &Folder{manifests: []object{{Entry: entry}}}}}
	r.reader = interceptor.NewClient(w.api, interceptor.Funcs{
		Get: func(context.Context, client.WithWatch, client.ObjectKey, client.Object, ...client.GetOption) error {
			return &meta.NoKindMatchError{}
		},
	})
	w.Expect(r.compare(t.Context(), false)).Error().To(MatchError(ContainSubstring("move the object out of the folder")))

	r.Folder.manifests = nil
	c, err := r.compare(t.Context(), false)
	w.must(err)
	w.Expect(c.entries).To(BeEmpty())
}
