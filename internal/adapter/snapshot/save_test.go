// SPDX-License-Identifier: Apache-2.0

package snapshot_test

import (
	"bytes"
	"crypto/sha256"
	"os"
	"path/filepath"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/snapshot"
	"github.com/maesh-dev/ichor/test/framework/s3server"
)

var cluster = types.NamespacedName{Namespace: "team", Name: "c"}

// testStore tests a snapshot store with snapshots large enough for a multipart upload. files is the local directory in
// which the store's objects appear.
func testStore(t *testing.T, store snapshot.Store, files string) {
	t.Helper()

	g := NewWithT(t)
	content := bytes.Repeat([]byte("0123456789"), 1<<20)
	sum := sha256.Sum256(content)
	content = append(content, sum[:]...)
	on := func(n int, origin snapshot.Origin) snapshot.Info {
		return snapshot.Info{Origin: origin, Taken: time.Date(2026, 1, n, 0, 0, 0, 0, time.UTC), Kubernetes: "v1.36.1", Talos: "v1.14.0-rc.1"}
	}
	day := func(n int) snapshot.Info { return on(n, snapshot.NewOrigin("id", "first")) }
	others := []string{
		"a-manual-backup", "etcd-20250101T000000Z.snapshot",
		on(1, snapshot.NewOrigin("other id", "first")).Name(), on(1, snapshot.NewOrigin("id", "other etcd")).Name(),
	}
	expectStored := func(days ...int) {
		t.Helper()

		var want []snapshot.Object

		for _, name := range others {
			want = append(want, snapshot.Object{Name: name, Size: 1})
		}

		for _, n := range days {
			want = append(want, snapshot.Object{Name: day(n).Name(), Size: int64(len(content))})
		}

		g.Expect(store.List(t.Context())).To(ConsistOf(want))
	}

	g.Expect(store.List(t.Context())).To(BeEmpty())

	for _, name := range others {
		g.Expect(store.Put(t.Context(), name, bytes.NewReader(content[:1]))).To(Succeed())
	}

	for n := range 3 {
		g.Expect(snapshot.Save(t.Context(), store, day(n+1), bytes.NewReader(content), 2)).To(BeTrue())
	}

	for _, broken := range [][]byte{nil, content[:8<<20], content[:len(content)-1], append([]byte("x"), content[1:]...)} {
		g.Expect(snapshot.Save(t.Context(), store, day(4), bytes.NewReader(broken), 1)).Error().To(MatchError(snapshot.ErrCorrupt))
	}

	expectStored(2, 3)
	g.Expect(os.ReadFile(filepath.Join(files, "team", "c", day(3).Name()))).To(WithTransform(sha256.Sum256, Equal(sha256.Sum256(content))))

	var read bytes.Buffer

	g.Expect(store.Get(t.Context(), day(3).Name(), &read)).To(Succeed())
	g.Expect(bytes.Equal(read.Bytes(), content)).To(BeTrue())
	g.Expect(store.Get(t.Context(), day(1).Name(), &read)).NotTo(Succeed())

	g.Expect(snapshot.Save(t.Context(), store, day(5), bytes.NewReader(content), 1, day(2).Name())).To(BeTrue())
	expectStored(2, 5)

	listed, err := snapshot.List(t.Context(), store)
	g.Expect(err).NotTo(HaveOccurred())
	g.Expect(listed).To(HaveLen(5))
	g.Expect(listed[0].Info).To(Equal(snapshot.Info{Taken: time.Date(2025, 1, 1, 0, 0, 0, 0, time.UTC)}), "of an earlier release")
	g.Expect(listed[4].Info).To(Equal(day(5)))
}

func TestSnapshotsAreSavedToADirectory(t *testing.T) {
	g := NewWithT(t)
	root := t.TempDir()
	outside := t.TempDir()

	store, err := snapshot.NewDirectory(root, root+"/etcd", cluster)
	g.Expect(err).NotTo(HaveOccurred())
	// testStore saves snapshots through the store, and checks the files in the given directory.
	testStore(t, store, root+"/etcd")

	// The manager must have a snapshot root, the first argument, and the directory must be inside it.
	g.Expect(snapshot.NewDirectory("", root, cluster)).Error().To(MatchError(ContainSubstring("--etcd-snapshot-root")))
	g.Expect(snapshot.NewDirectory(root, root+"-other", cluster)).Error().To(MatchError(ContainSubstring("must be inside")))

	// A symbolic link must not lead out of the root.
	g.Expect(os.Symlink(outside, root+"/link")).To(Succeed())
	store, err = snapshot.NewDirectory(root, root+"/link", cluster)
	g.Expect(err).NotTo(HaveOccurred())
	g.Expect(store.Put(t.Context(), "name", bytes.NewReader(nil))).NotTo(Succeed())
	g.Expect(os.ReadDir(outside)).To(BeEmpty())
}

// A local S3 server rejects a wrong secret key, and the error gives the status. With the right key, whose trailing
// newline must be ignored, the bucket passes testStore, the checks that every snapshot store must pass.
func TestSnapshotsAreSavedToS3(t *testing.T) {
	g := NewWithT(t)
	endpoint, files := s3server.Start(t)

	open := func(key string) snapshot.Bucket {
		bucket, err := snapshot.NewBucket(controlplanev1.S3Target{Endpoint: endpoint, Bucket: s3server.Bucket, Prefix: "/etcd/"},
			&corev1.Secret{Data: map[string][]byte{"accessKeyID": []byte(s3server.AccessKeyID), "secretAccessKey": []byte(key)}}, cluster)
		g.Expect(err).NotTo(HaveOccurred())

		return bucket
	}

	g.Eventually(func() error { return open("wrong").Put(t.Context(), "name", bytes.NewReader(nil)) }, time.Minute).Should(MatchError(ContainSubstring("responded with 403")))
	testStore(t, open(s3server.SecretAccessKey+"\n"), files+"/etcd")
}
