// SPDX-License-Identifier: Apache-2.0

package etcdbackup

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/snapshot"
)

// Earlier releases put only the time in a snapshot's name. Such a snapshot must still be listed, with its other details
// unknown, and be fetched for a restore into a temporary file that remove deletes.
func TestSnapshotOfAnEarlierReleaseIsListedAndFetchedFromTheTarget(t *testing.T) {
	const name = "etcd-20260101T000000Z.snapshot"

	g := NewWithT(t)
	out := &strings.Builder{}
	e := &Etcd{
		Client: fake.NewFakeClient(), Cluster: &clusterv1.Cluster{ObjectMeta: metav1.ObjectMeta{Namespace: "ns", Name: "lab"}},
		ControlPlane: &controlplanev1.TalosControlPlane{}, Out: out, DefaultDirectory: t.TempDir(),
	}

	directory := filepath.Join(e.DefaultDirectory, "ns", "lab")
	g.Expect(os.MkdirAll(directory, 0o700)).To(Succeed())
	g.Expect(os.WriteFile(filepath.Join(directory, name), []byte("data"), 0o600)).To(Succeed())

	g.Expect(e.List(t.Context())).To(Succeed())
	g.Expect(out.String()).To(And(MatchRegexp("2026-01-01 00:00:00 .* unknown +"+name), ContainSubstring("etcd restore "+name)))

	from, err := e.fetch(t.Context(), name)
	g.Expect(err).NotTo(HaveOccurred())
	g.Expect(os.ReadFile(from.path)).To(BeEquivalentTo("data"))

	from.remove()
	g.Expect(from.path).NotTo(BeAnExistingFile())
}

func TestLatestSnapshotIsNeitherDiscardedNorAnotherClusters(t *testing.T) {
	g := NewWithT(t)
	own := snapshot.NewOrigin("id", "first")
	store := snapshot.Directory{Root: t.TempDir(), Path: "."}
	good := snapshot.Info{Origin: own, Taken: time.Unix(1, 0)}

	for _, info := range []snapshot.Info{good, {Origin: own, Taken: time.Unix(2, 0), Discarded: true}, {Origin: snapshot.NewOrigin("other", "first"), Taken: time.Unix(3, 0)}} {
		g.Expect(store.Put(t.Context(), info.Name(), strings.NewReader("data"))).To(Succeed())
	}

	stored, err := snapshot.List(t.Context(), store)
	g.Expect(err).NotTo(HaveOccurred())
	g.Expect(stored).To(HaveLen(3))
	g.Expect(latestFor(stored, own)).To(Equal(good.Name()))
}
