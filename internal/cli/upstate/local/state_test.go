// SPDX-License-Identifier: Apache-2.0

package local

import (
	"os"
	"path/filepath"
	"testing"

	. "github.com/onsi/gomega"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
)

var cluster = &clusterv1.Cluster{
	ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: "lab"},
	Spec:       clusterv1.ClusterSpec{ControlPlaneEndpoint: clusterv1.APIEndpoint{Host: "2001:db8::10"}},
}

// record is the state file, and version is the release that opens it. A state is rejected if it has a newer format, is
// from a newer minor release, or is damaged. Patch releases and untagged builds are not compared.
func TestStateFileThatIsTruncatedOrFromANewerReleaseIsRejected(t *testing.T) {
	for name, test := range map[string]struct{ record, version, wantErr string }{
		"format 1":            {record: `{"format":1,"version":"v0.1.0","created":true}`, version: "v0.2.0"},
		"an earlier patch":    {record: `{"format":1,"version":"v0.2.99","created":true}`, version: "v0.2.0-3-gabcdef0"},
		"a build with no tag": {record: `{"format":1,"version":"v0.2.0","created":true}`, version: "abcdef0"},
		"a newer format":      {record: `{"objects":{},"format":2,"version":"v0.9.0"}`, version: "v0.2.0", wantErr: "has format 2"},
		"a newer release":     {record: `{"format":1,"version":"v0.3.0"}`, version: "v0.2.0", wantErr: "install v0.3.0 or later"},
		"a truncated file":    {record: `{"format":1,`, version: "v0.2.0", wantErr: "restore the state directory"},
	} {
		t.Run(name, func(t *testing.T) {
			g := NewWithT(t)
			root := t.TempDir()
			t.Setenv("XDG_STATE_HOME", root)

			dir := filepath.Join(root, "ichor", "default_lab_2001-db8--10")
			g.Expect(os.MkdirAll(dir, 0o700)).To(Succeed())
			g.Expect(os.WriteFile(filepath.Join(dir, recordFile), []byte(test.record), 0o600)).To(Succeed())

			if state, err := Find(cluster, test.version); test.wantErr == "" {
				g.Expect(err).NotTo(HaveOccurred())
				g.Expect(state.Created).To(BeTrue())
			} else {
				g.Expect(err).To(MatchError(ContainSubstring(test.wantErr)))
			}
		})
	}
}

func TestLocalStateLockHasOneHolder(t *testing.T) {
	g := NewWithT(t)
	t.Setenv("XDG_STATE_HOME", t.TempDir())

	first, err := Find(cluster, "v0.1.0")
	g.Expect(err).NotTo(HaveOccurred())

	second := *first

	g.Expect(first.Lock("up")).To(Succeed())
	g.Expect(second.Lock("plan")).To(MatchError(ContainSubstring("in use by 'up' in process %d", os.Getpid())))

	first.Created = true
	g.Expect(first.Save()).To(Succeed())
	first.Unlock()

	g.Expect(second.Lock("plan")).To(Succeed())
	g.Expect(second.Created).To(BeTrue(), "the record is read again under the lock")
	second.Unlock()
}

func TestBinaryMissingFromTheComponentsDirectoryIsNamedInTheError(t *testing.T) {
	g := NewWithT(t)
	dir := t.TempDir()

	for _, name := range []string{"kube-apiserver", "kube-controller-manager"} {
		g.Expect(os.WriteFile(filepath.Join(dir, name), nil, 0o700)).To(Succeed())
	}

	for _, p := range providers {
		g.Expect(os.WriteFile(filepath.Join(dir, p.manager), nil, 0o700)).To(Succeed())
		g.Expect(os.WriteFile(filepath.Join(dir, p.manifest), nil, 0o600)).To(Succeed())
	}

	g.Expect(Components(dir).check()).To(MatchError(ContainSubstring("lacks etcd: unpack the whole release archive")))
	g.Expect(os.WriteFile(filepath.Join(dir, "etcd"), nil, 0o700)).To(Succeed())
	g.Expect(Components(dir).check()).To(Succeed())
}

// A state directory is named after the Cluster's namespace, name and endpoint, here default, lab and 2001:db8::10. To
// detect an edited endpoint, Siblings lists the other directories of that Cluster, but only those whose cluster was
// created.
func TestSiblingsListsStatesOfTheSameClusterWithAnotherEndpoint(t *testing.T) {
	g := NewWithT(t)
	root := t.TempDir()
	t.Setenv("XDG_STATE_HOME", root)

	for name, created := range map[string]string{
		"default_lab_2001-db8--10": "true", "default_lab_192.0.2.10": "true", "default_lab_192.0.2.11": "false", "default_lab2_192.0.2.10": "true",
	} {
		g.Expect(os.MkdirAll(filepath.Join(root, "ichor", name), 0o700)).To(Succeed())
		g.Expect(os.WriteFile(filepath.Join(root, "ichor", name, recordFile), []byte(`{"format":1,"created":`+created+`}`), 0o600)).To(Succeed())
	}

	state, err := Find(cluster, "v0.2.0")
	g.Expect(err).NotTo(HaveOccurred())
	g.Expect(state.Siblings()).To(ConsistOf(filepath.Join(root, "ichor", "default_lab_192.0.2.10")))
}

func TestStateIsFoundByItsHostsAfterAnEditOfTheEndpoint(t *testing.T) {
	g := NewWithT(t)
	t.Setenv("XDG_STATE_HOME", t.TempDir())

	state, err := Find(cluster, "v0.2.0")
	g.Expect(err).NotTo(HaveOccurred())
	g.Expect(os.MkdirAll(state.Dir, 0o700)).To(Succeed())

	state.Record = Record{Created: true, Addresses: []string{"192.0.2.11", "192.0.2.12"}}
	g.Expect(state.Save()).To(Succeed())

	moved := cluster.DeepCopy()
	moved.Spec.ControlPlaneEndpoint.Host = "api.example.com"

	g.Expect(Find(moved, "v0.2.0", "192.0.2.12", "192.0.2.13")).To(HaveField("Dir", state.Dir))
	g.Expect(Find(moved, "v0.2.0", "198.51.100.11")).To(HaveField("Created", false), "it is another cluster of that name")
}
