// SPDX-License-Identifier: Apache-2.0

package inputs

import (
	"runtime"
	"testing"
	"weak"

	. "github.com/onsi/gomega"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
)

func patchList(all ...metav1.ObjectMeta) *bootstrapv1.TalosConfigPatchList {
	list := &bootstrapv1.TalosConfigPatchList{}
	for _, meta := range all {
		list.Items = append(list.Items, bootstrapv1.TalosConfigPatch{ObjectMeta: meta})
	}

	return list
}

// metaOf takes a name, a UID and a generation. The cache returns the same parsed patch while those are unchanged, even
// after serving another namespace, and parses a new generation again.
func TestUnchangedPatchIsParsedOnce(t *testing.T) {
	g := NewWithT(t)
	cache := newPatchCache()

	first := cache.all("ns", patchList(metaOf("a", "1", 1), metaOf("b", "2", 1)))
	cache.all("other", patchList(metaOf("a", "3", 1)))
	second := cache.all("ns", patchList(metaOf("a", "1", 1), metaOf("b", "2", 2)))

	g.Expect(second[0]).To(BeIdenticalTo(first[0]))
	g.Expect(second[1].Object().Generation).To(BeEquivalentTo(2))
}

// Once a patch is no longer in its namespace's list with the same UID and generation, the cache must drop its parsed
// form, so that the garbage collector clears the weak pointer. metaOf takes a name, a UID and a generation.
func TestCacheReleasesOutdatedPatches(t *testing.T) {
	for name, next := range map[string]*bootstrapv1.TalosConfigPatchList{
		"edited":    patchList(metaOf("a", "1", 2)),
		"recreated": patchList(metaOf("a", "2", 1)),
		"renamed":   patchList(metaOf("b", "2", 1)),
		"deleted":   patchList(),
	} {
		t.Run(name, func(t *testing.T) {
			cache := newPatchCache()
			outdated := weak.Make(cache.all("ns", patchList(metaOf("a", "1", 1)))[0])

			cache.all("ns", next)
			runtime.GC()

			NewWithT(t).Expect(outdated.Value()).To(BeNil())
			runtime.KeepAlive(cache)
		})
	}
}
