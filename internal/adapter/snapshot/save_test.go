// SPDX-License-Identifier: Apache-2.0

package snapshot_test

import (
	"bytes"
	"crypto/sha256"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/snapshot"
	"github.com/maesh-dev/ichor/test/framework/tier"
)

var cluster = types.NamespacedName{Namespace: "team", Name: "c"}

// testStore tests a snapshot store with snapshots large enough for a multipart upload. files is the local directory in which the store's
// objects appear.
func testStore(t *testing.T, store snapshot.Store, files string) {
	t.Helper()

	g := NewWithT(t)
	content := bytes.Repeat([]byte("0123456789"), 1<<20)
	sum := sha256.Sum256(content)
	content = append(content, sum[:]...)
	day := func(n int) string { return snapshot.Name(time.Date(2026, 1, n, 0, 0, 0, 0, time.UTC)) }

	g.Expect(store.Put(t.Context(), "a-manual-backup", bytes.NewReader(content[:1]))).To(Succeed())

	for n := range 3 {
		g.Expect(snapshot.Save(t.Context(), store, day(n+1), bytes.NewReader(content), 2)).To(BeTrue())
	}

	for _, broken := range [][]byte{nil, content[:8<<20], content[:len(content)-1], append([]byte("x"), content[1:]...)} {
		g.Expect(snapshot.Save(t.Context(), store, day(4), bytes.NewReader(broken), 1)).Error().To(MatchError(snapshot.ErrCorrupt))
	}

	g.Expect(store.List(t.Context())).To(ConsistOf("a-manual-backup", day(2), day(3)))
	g.Expect(os.ReadFile(filepath.Join(files, "team", "c", day(3)))).To(WithTransform(sha256.Sum256, Equal(sha256.Sum256(content))))

	g.Expect(snapshot.Save(t.Context(), store, day(5), bytes.NewReader(content), 1, day(2))).To(BeTrue())
	g.Expect(store.List(t.Context())).To(ConsistOf("a-manual-backup", day(2), day(5)), "retention keeps a pinned snapshot")
}

func TestSnapshotsAreSavedToADirectory(t *testing.T) {
	g, root, outside := NewWithT(t), t.TempDir(), t.TempDir()

	store, err := snapshot.NewDirectory(root, root+"/etcd", cluster)
	g.Expect(err).NotTo(HaveOccurred())
	testStore(t, store, root+"/etcd")

	g.Expect(snapshot.NewDirectory("", root, cluster)).Error().To(MatchError(ContainSubstring("--etcd-snapshot-root")))
	g.Expect(snapshot.NewDirectory(root, root+"-other", cluster)).Error().To(MatchError(ContainSubstring("must be inside")))

	g.Expect(os.Symlink(outside, root+"/link")).To(Succeed())
	store, err = snapshot.NewDirectory(root, root+"/link", cluster)
	g.Expect(err).NotTo(HaveOccurred())
	g.Expect(store.Put(t.Context(), "name", bytes.NewReader(nil))).NotTo(Succeed())
	g.Expect(os.ReadDir(outside)).To(BeEmpty())
}

func TestSnapshotsAreSavedToS3(t *testing.T) {
	if _, err := exec.LookPath("rclone"); err != nil && !tier.Long {
		tier.Missing(t, "rclone 1.65 or later is not on the PATH")
	}

	g, files := NewWithT(t), t.TempDir()
	g.Expect(os.Mkdir(files+"/backups", 0o700)).To(Succeed())

	listener, err := net.Listen("tcp", "127.0.0.1:0")
	g.Expect(err).NotTo(HaveOccurred())
	g.Expect(listener.Close()).To(Succeed())

	server := exec.CommandContext(t.Context(), "rclone", "serve", "s3", "--config=", "--addr", listener.Addr().String(), "--auth-key", "access-id,secret-key", files)
	g.Expect(server.Start()).To(Succeed(), "this test needs rclone 1.65 or later on the PATH")
	t.Cleanup(func() { _ = server.Wait() })

	open := func(key string) snapshot.Bucket {
		bucket, err := snapshot.NewBucket(controlplanev1.S3Target{Endpoint: "http://" + listener.Addr().String(), Bucket: "backups", Prefix: "/etcd/"},
			&corev1.Secret{Data: map[string][]byte{"accessKeyID": []byte("access-id"), "secretAccessKey": []byte(key)}}, cluster)
		g.Expect(err).NotTo(HaveOccurred())

		return bucket
	}

	g.Eventually(func() error { return open("wrong").Put(t.Context(), "name", bytes.NewReader(nil)) }, time.Minute).Should(MatchError(ContainSubstring("responded with 403")))
	testStore(t, open("secret-key\n"), files+"/backups/etcd")
}
