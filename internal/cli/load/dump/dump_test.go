// SPDX-License-Identifier: Apache-2.0

package dump

import (
	"archive/zip"
	"bytes"
	"encoding/json"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"testing/fstest"

	. "github.com/onsi/gomega"
	"sigs.k8s.io/yaml"

	"github.com/maesh-dev/ichor/internal/core/storage"
)

const longhornFolder = "bundle/yamls/namespaced/longhorn-system/longhorn.io/v1beta2/"

// bundle returns a support bundle with more files, given as names and contents.
func bundle(g Gomega, more map[string]string) fstest.MapFS {
	files := fstest.MapFS{}
	source := os.DirFS("testdata/support-bundle")

	g.Expect(fs.WalkDir(source, ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}

		data, err := fs.ReadFile(source, name)
		files["bundle/"+name] = &fstest.MapFile{Data: data}

		return err
	})).To(Succeed())

	for name, content := range more {
		files[name] = &fstest.MapFile{Data: []byte(content)}
	}

	return files
}

func zipped(g Gomega, files fs.FS) []byte {
	var data bytes.Buffer

	archive := zip.NewWriter(&data)
	g.Expect(archive.AddFS(files)).To(Succeed())
	g.Expect(archive.Close()).To(Succeed())

	return data.Bytes()
}

func piped(data []byte) Files {
	return Files{Names: []string{stdinName}, Stdin: bytes.NewReader(data), Note: func(string) {}}
}

// outcome returns the reader's notes, followed by its error or by whether node w1 can safely reboot.
func outcome(files Files) string {
	var lines []string

	files.Note = func(message string) { lines = append(lines, message) }

	state, err := Read(files)
	if err != nil {
		return err.Error()
	}

	verdict := state.Reboot(storage.Request{Node: "w1", Policy: storage.PolicyOf(nil)})

	return strings.Join(append(lines, strings.TrimSpace(string(verdict.Result)+" "+verdict.Detail)), "\n")
}

// A support bundle must give the same result as a folder and as a zip file. Each case adds files (more) to a valid
// bundle, and want matches the notes and the outcome. Broken files that the check does not need are ignored.
func TestFolderAndZipAreBothRead(t *testing.T) {
	const (
		log    = "bundle/" + bundleErrorLog
		failed = "Failed to get /apis/longhorn.io/v1beta2/namespaces/longhorn-system/"
		broken = "a: ["
	)

	for name, test := range map[string]struct {
		more map[string]string
		want string
	}{
		"other parts of a bundle": {map[string]string{
			log: failed + "snapshots: timeout\n", "bundle/metadata.yaml": broken, "bundle/logs/a/b.json": broken, "bundle/nodes/w1.zip": broken,
			"bundle/yamls/namespaced/default/v1/events.yaml": broken, longhornFolder + "snapshots.yaml": broken,
			"__MACOSX/bundle/._nodes.yaml": broken, "manager.log.1": broken,
		}, "^ok$"},
		"unrelated files": {
			map[string]string{"alerts.json": "[]", "dump.txt": listA, "values.yaml": "a: 1"}, "skipped .*: alerts.json, dump.txt, values.yaml\nok$",
		},
		"failed collection": {map[string]string{log: failed + "backingimages: timeout\n"}, "^unknown The support bundle lacks backingimages"},
		"empty file":        {map[string]string{longhornFolder + "backingimages.yaml": ""}, "backingimages.yaml: contains no objects"},
		"damaged file":      {map[string]string{longhornFolder + "backingimages.yaml": "apiVersion: v1\n"}, "backingimages.yaml: document 1: not a Kubernetes"},
		"truncated dump":    {map[string]string{"more/DUMP.YML": "apiVersion: v1\nitems:\n"}, "more/DUMP.YML: document 1: not a Kubernetes"},
		"two dumps":         {map[string]string{"copy.yaml": strings.Replace(nodeA, "name: a", "name: w1", 1)}, "copy.yaml: .*Node w1 appears twice"},
	} {
		t.Run(name, func(t *testing.T) {
			g := NewWithT(t)
			folder := t.TempDir()
			files := bundle(g, test.more)
			g.Expect(os.CopyFS(folder, files)).To(Succeed())
			g.Expect(outcome(Files{Names: []string{folder}})).To(MatchRegexp(test.want))
			g.Expect(outcome(piped(zipped(g, files)))).To(MatchRegexp(test.want))
		})
	}
}

func TestUnusableArchiveIsRejected(t *testing.T) {
	g := NewWithT(t)
	archive := zipped(g, bundle(g, nil))
	g.Expect(outcome(piped(archive[:len(archive)/2]))).To(Equal("standard input: zip: not a valid zip file; download it again"))
	g.Expect(outcome(piped(zipped(g, fstest.MapFS{"a.txt": {}})))).To(ContainSubstring("contains no .yaml, .yml or .json files"))
}

// The input is both too large and malformed. Getting errTooLarge rather than a syntax error shows that the size is
// checked before decoding.
func TestSizeLimitAppliesBeforeDecoding(t *testing.T) {
	const limit = maxPipeBuffer + 1

	g := NewWithT(t)
	folder := t.TempDir()
	temporary := t.TempDir()
	file := filepath.Join(folder, "dump.yaml")
	large := bytes.Repeat([]byte("]\n"), limit)
	g.Expect(os.WriteFile(file, large, 0o600)).To(Succeed())
	t.Setenv("TMPDIR", temporary)

	for name, files := range map[string]Files{
		"file":         {Names: []string{file}},
		"folder":       {Names: []string{folder}},
		"pipe":         piped(large),
		"decompressed": piped(zipped(g, fstest.MapFS{"a.yaml": {Data: large[:limit]}, "b.yaml": {Data: large[:limit]}})),
	} {
		t.Run(name, func(t *testing.T) {
			g := NewWithT(t)

			_, err := (&loader{Files: files, remaining: limit}).load()
			g.Expect(err).To(MatchError(errTooLarge), name)
		})
	}

	// An input of exactly the limit is accepted. It is too large for the pipe buffer, and its temporary file must be
	// removed.
	_, err := (&loader{Files: piped([]byte(strings.Repeat(" ", limit-len(nodeB)) + nodeB)), remaining: limit}).load()
	g.Expect(err).NotTo(HaveOccurred())
	g.Expect(os.ReadDir(temporary)).To(BeEmpty())
}

// asBundleFile encodes a list as Longhorn's support-bundle-kit does, which also turns large integers into floats.
func asBundleFile(g Gomega, list []byte) string {
	list = regexp.MustCompile(`("[a-zA-Z]+":)null,`).ReplaceAll(list, []byte(`$1"null",`))
	list = bytes.ReplaceAll(list, []byte(`""`), []byte(`"null"`))
	list, err := yaml.JSONToYAML(list)
	g.Expect(err).NotTo(HaveOccurred())

	return strings.ReplaceAll(string(list), ": 10737418240\n", ": 1.073741824e+10\n")
}

// A Longhorn support bundle writes empty and null values differently from kubectl, as asBundleFile does. With random
// values in the fields where that matters, and in any order, a bundle must yield the same state as the plain list of
// its objects.
func TestSupportBundleYieldsTheSameStateAsItsObjects(t *testing.T) {
	g := NewWithT(t)
	data, err := os.ReadFile("testdata/appended-dump.yaml")
	g.Expect(err).NotTo(HaveOccurred())

	for seed := range uint64(seeds / 10) {
		r := rand.New(rand.NewPCG(seed, 0))
		objects, err := decodeAll(strings.NewReplacer(
			"healthyAt: '2026-11-02T09:00:00Z'", pick(r, `healthyAt: ""`, "healthyAt: today"),
			`failedAt: ""`, pick(r, `failedAt: ""`, "failedAt: today"),
			"rebuildStatus: null", pick(r, "rebuildStatus: null", "rebuildStatus: {}"),
			"tags: []", pick(r, "tags: null", `tags: ["null"]`),
		).Replace(string(data)))
		g.Expect(err).NotTo(HaveOccurred())

		list, err := json.Marshal(listOf(objects))
		g.Expect(err).NotTo(HaveOccurred())
		want, err := Read(piped(list))
		g.Expect(err).NotTo(HaveOccurred())
		g.Expect(want.Installed()).To(BeTrue())

		r.Shuffle(len(objects), func(i, j int) { objects[i], objects[j] = objects[j], objects[i] })
		list, err = json.Marshal(listOf(objects))
		g.Expect(err).NotTo(HaveOccurred())

		archive := zipped(g, fstest.MapFS{"all.yaml": {Data: []byte(asBundleFile(g, list))}})
		g.Expect(Read(piped(archive))).To(Equal(want), "seed %d", seed)
	}
}

// FuzzRead checks that no dump or zip file makes the reader or the storage check panic.
func FuzzRead(f *testing.F) {
	g := NewWithT(f)
	data, err := os.ReadFile("testdata/appended-dump.yaml")
	g.Expect(err).NotTo(HaveOccurred())

	f.Add(data)
	f.Add(zipped(g, bundle(g, nil)))
	f.Fuzz(func(_ *testing.T, input []byte) { outcome(piped(input)) })
}
