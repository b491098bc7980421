// SPDX-License-Identifier: Apache-2.0

package history

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/maesh-dev/ichor/test/framework/check"
)

// prologue is the package clause and imports of each fake Talos machinery source file in these tests.
const prologue = `package p

import (
	"net/netip"

	"example.com/m/config/internal/registry"
	"example.com/m/nethelpers"
)

var _ netip.Addr
`

// registered returns a package that registers kind A as a struct with the given fields, plus other declarations.
func registered(fields, rest string) map[string]string {
	return map[string]string{
		"config/types/p/p.go": prologue + `
const KindA = "A"

func init() { registry.Register(KindA, func(version string) registry.Document { return &AV1{} }) }

type AV1 struct {
` + fields + "\n}\n" + rest,
		"nethelpers/mode.go": `package nethelpers

type Mode int

const (
	ModeOff Mode = iota // off
	ModeOn              // on
	modeLast
)

func (m *Mode) UnmarshalText(text []byte) error { return nil }
`,
	}
}

func readTree(t *testing.T, files map[string]string) (map[string]Document, error) {
	t.Helper()

	dir := t.TempDir()

	for name, content := range files {
		path := filepath.Join(dir, filepath.FromSlash(name))
		check.NoError(t, os.MkdirAll(filepath.Dir(path), 0o700))

		check.NoError(t, os.WriteFile(path, []byte(content), 0o600))
	}

	r := &Release{Module: "example.com/m", Documents: map[string]Document{}, ControlPlaneOnly: map[string]bool{}}

	return r.Documents, r.read(dir)
}

// The history reads a Talos release's source without compiling it. registered returns a package that registers kind A
// with the given fields and further types. Each field that YAML sees must be listed by JSON pointer, with its Go name,
// its type, and its Form, which is how it is decoded.
func TestDocumentFieldsAreReadFromSource(t *testing.T) {
	t.Parallel()

	files := registered(
		"Meta `yaml:\",inline\"`\n"+
			"Mode nethelpers.Mode `yaml:\"mode,omitempty\"`\n"+
			"Peers []*Peer `yaml:\"peers\" merge:\"replace\"`\n"+
			"Labels map[string]string `yaml:\"labels\"`\n"+
			"Addr netip.Addr `yaml:\"addr\"`\n"+
			"Plain bool\n"+
			"Hidden string `yaml:\"-\"`\n"+
			"private string",
		"type Meta struct { Kind string `yaml:\"kind\"` }\n"+
			"type Peer struct { Key Bytes `yaml:\"key\"`; Wrapped Wrapped `yaml:\"wrapped\"` }\n"+
			"type Bytes []byte\ntype Wrapped struct { netip.Addr }\n")

	got, err := readTree(t, files)
	check.NoError(t, err)

	const a = "config/types/p.AV1."

	want := map[string]Document{"A": {
		"/kind":            {Go: "config/types/p.Meta.Kind", Type: "string", Form: "string"},
		"/mode":            {Go: a + "Mode", Type: "nethelpers.Mode", Form: "nethelpers.Mode (UnmarshalText)", Values: []string{"off", "on"}},
		"/peers":           {Go: a + "Peers", Form: FormList, Merge: "replace"},
		"/peers/*":         {Type: "config/types/p.Peer", Form: FormObject},
		"/peers/*/key":     {Go: "config/types/p.Peer.Key", Type: "[]byte", Form: "[]byte"},
		"/peers/*/wrapped": {Go: "config/types/p.Peer.Wrapped", Type: "config/types/p.Wrapped", Form: "config/types/p.Wrapped (embedded)"},
		"/labels":          {Go: a + "Labels", Form: FormMap},
		"/labels/*":        {Type: "string", Form: "string"},
		"/addr":            {Go: a + "Addr", Type: "net/netip.Addr", Form: "net/netip.Addr"},
		"/plain":           {Go: a + "Plain", Type: "bool", Form: "bool"},
	}}

	check.Equal(t, want, got)
}

// If the history misread a Talos release's source, the version tables would silently be wrong. A registration or field
// that it cannot interpret must be an error. registered returns a package whose one kind has the given fields.
func TestUnparsableDocumentPackagesAreErrors(t *testing.T) {
	t.Parallel()

	register := func(call string) map[string]string {
		return map[string]string{"config/types/p/p.go": prologue + "type B struct{}\ntype C struct{}\nfunc init() { " + call + " }\n"}
	}

	for name, tc := range map[string]struct {
		files map[string]string
		want  string
	}{
		"no registration":       {register(""), "no package below config/types registers a document"},
		"kind that is computed": {register("registry.Register(kind(), func() any { return &B{} })"), "not a string constant"},
		"two types":             {register(`registry.Register("B", func() any { if x { return &C{} }; return &B{} })`), "both C and B"},
		"no type":               {register(`registry.Register("B", makeB)`), "no type of its document"},
		"another argument":      {register(`registry.Register("B")`), "must have a kind and a function as its arguments"},
		"kind twice": {
			register(`registry.Register("B", func() any { return &B{} }); registry.Register("B", func() any { return &C{} })`),
			"kind B: registered twice",
		},
		"recursion":      {registered("Next *AV1 `yaml:\"next\"`", ""), "config/types/p.AV1 contains itself"},
		"function":       {registered("F func() `yaml:\"f\"`", ""), "/f: unsupported type expression"},
		"missing import": {registered("F other.Type `yaml:\"f\"`", ""), "no import has this name"},
		"missing type":   {registered("F Nowhere `yaml:\"f\"`", ""), "declares no type Nowhere"},
		"broken syntax":  {map[string]string{"config/types/p/p.go": "package p\nfunc {"}, "expected"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			_, err := readTree(t, tc.files)
			check.ErrorContains(t, err, tc.want)
		})
	}
}

// release returns a fake Talos machinery release v1.<minor>.0 in which document kind A has the given fields. If fields
// is nil, the release has no kind A.
func release(minor int, fields Document) *Release {
	r := &Release{Module: "example.com/m", Version: fmt.Sprintf("v1.%d.0", minor), Minor: minor, Documents: map[string]Document{"Other": {}}}
	if fields != nil {
		r.Documents["A"] = fields
	}

	return r
}

func forms(pairs ...string) Document {
	d := Document{}
	for i := 0; i < len(pairs); i += 2 {
		d[pairs[i]] = Field{Go: "p.A" + strings.ReplaceAll(pairs[i], "/", "."), Form: pairs[i+1]}
	}

	return d
}

// Compare finds the minor release that introduced each field of kind A. release takes a minor version, and forms takes
// pairs of a JSON pointer and its form. Fields of the oldest release, and those that arrive with their parent, get no
// entry and inherit one. The FormChange declares that /a accepts list items from 1.4.
func TestFirstTalosReleaseOfEachFieldIsFound(t *testing.T) {
	t.Parallel()

	table, err := Compare([]*Release{
		release(2, forms("/a", "string", "/list", FormList, "/list/*", FormObject, "/list/*/x", "string", "/mode", "Mode")),
		release(3, forms("/a", "Args", "/list", FormList, "/list/*", FormObject, "/list/*/x", "string", "/list/*/y", "string",
			"/new", FormObject, "/new/along", "string", "/mode", "Mode")),
		release(4, forms("/a", "Args", "/list", FormList, "/list/*", FormObject, "/list/*/x", "string", "/list/*/y", "string",
			"/new", FormObject, "/new/along", "string", "/new/later", "string", "/mode", "Mode")),
	}, []FormChange{{From: "string", To: "Args", Items: 4, Reason: "a list"}})
	check.NoError(t, err)

	want := map[string]map[string]int{"A": {"/a/*": 4, "/list/*/y": 3, "/new": 3, "/new/later": 4}}
	check.Equal(t, want, table.FirstFields)

	since := map[string]int{"p.A.list.*.y": 3, "p.A.new": 3, "p.A.new.later": 4}
	check.Equal(t, since, table.Fields())

	for pointer, want := range map[string]int{"": 2, "/a": 2, "/new/along": 3, "/new/later": 4, "/list/*/x": 2, "/list/*/y": 3} {
		t.Run(pointer, func(t *testing.T) {
			check.Equal(t, want, table.First("A", pointer))
		})
	}
}

// Compare records the minor release that introduced each later enum value and each kind. release takes a minor version
// and the fields of kind A, or nil if it lacks that kind; it always has the kind Other.
func TestEnumValuesAndKindsAreTrackedAcrossTalosReleases(t *testing.T) {
	t.Parallel()

	mode := func(values ...string) Document { return Document{"/mode": {Form: "Mode", Values: values}} }

	table, err := Compare([]*Release{release(2, mode("off")), release(3, mode("off", "on"))}, nil)
	check.NoError(t, err)

	check.Equal(t, map[string]map[string]map[string]int{"A": {"/mode": {"on": 3}}}, table.FirstValues)

	table, err = Compare([]*Release{release(2, nil), release(3, mode("off")), release(4, mode("off", "on"))}, nil)
	check.NoError(t, err)

	check.Equal(t, map[string]int{"A": 3, "Other": 2}, table.FirstKinds)
}

// The version tables assume that consecutive Talos releases only add things. Compare must fail on anything else, and on
// a declared FormChange that no longer applies. release takes a minor version and the fields of kind A, or nil if it
// lacks that kind.
func TestIncompatibleChangesBetweenTalosReleasesAreReported(t *testing.T) {
	t.Parallel()

	values := func(pointer string, values ...string) Document {
		return Document{pointer: {Form: "Mode", Values: values}}
	}

	for name, tc := range map[string]struct {
		old, now *Release
		changes  []FormChange
		want     string
	}{
		"lost kind":     {release(2, forms()), release(3, nil), nil, "kind A: v1.2.0 has it, but v1.3.0 does not"},
		"lost field":    {release(2, forms("/a", "string")), release(3, forms()), nil, "A, field /a: v1.2.0 has it, but v1.3.0 does not"},
		"new form":      {release(2, forms("/a", "string")), release(3, forms("/a", "int")), nil, "A, field /a: v1.3.0 reads int, but the previous minor read string"},
		"obsolete row":  {release(2, forms()), release(3, forms()), []FormChange{{From: "x", To: "y"}}, "change from x to y: the row matches nothing"},
		"missing minor": {release(2, forms()), release(4, forms()), nil, "a minor between them is missing"},
		"wrong order":   {release(3, forms()), release(2, forms()), nil, "does not follow"},
		"value in list": {release(2, values("/l/*", "off")), release(3, values("/l/*", "off", "on")), nil, "A, field /l/*: the value on is new"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			_, err := Compare([]*Release{tc.old, tc.now}, tc.changes)
			check.ErrorContains(t, err, tc.want)
		})
	}
}

func TestUnavailableMachineryModuleIsNamedInTheError(t *testing.T) {
	t.Setenv("GOPROXY", "off")

	dir := t.TempDir()
	check.NoError(t, os.WriteFile(filepath.Join(dir, "go.mod"), []byte("module example.com/none\n\ngo 1.26\n"), 0o600))

	_, err := Read(t.Context(), Source{Dir: dir, Module: "example.com/none/absent"})
	check.ErrorContains(t, err, "module example.com/none/absent")
}
