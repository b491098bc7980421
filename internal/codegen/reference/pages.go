// SPDX-License-Identifier: Apache-2.0

package reference

import (
	"bytes"
	"cmp"
	"embed"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"text/template"

	"github.com/siderolabs/gen/xslices"

	"github.com/maesh-dev/ichor/internal/codegen/history"
	"github.com/maesh-dev/ichor/internal/codegen/model"
)

// Input is the data for the pages.
type Input struct {
	API   *model.API
	Since *history.Table
	// Denied kinds are listed with their reasons; Later kinds may be named by Wants before they are offered.
	Denied, Later []model.DecidedKind
	// Wants are the rows of the "I want to" table.
	Wants []Want
	// Examples maps each kind to a YAML list of one document, as written in a TalosConfigPatch.
	Examples map[string]string
}

// Want maps a user's task to the documents that accomplish it.
type Want struct {
	// To completes "I want to ...".
	To string
	// Use are kinds, best first.
	Use []string
	// Legacy lists the equivalent legacy fields, as JSON Pointers, for Talos versions that predate the kinds.
	Legacy []string
}

//go:embed *.tmpl examples/*.yaml
var files embed.FS

// Examples returns the embedded examples by kind.
func Examples() map[string]string {
	examples := map[string]string{}
	entries, _ := files.ReadDir("examples") // Embedded files are always readable.

	for _, entry := range entries {
		data, _ := files.ReadFile("examples/" + entry.Name())
		examples[strings.TrimSuffix(entry.Name(), ".yaml")] = string(data)
	}

	return examples
}

// group is a chapter of the index.
type group struct {
	Title, Text string
	packages    []string
	Kinds       []kindPage
}

type kindPage struct {
	*model.Document

	Sentence, Address string
	Since             string
	ControlPlane      bool
	Example           string
	Rows              []row
}

// Addressed reports whether the example has a static address and therefore suits only one machine.
func (p kindPage) Addressed() bool { return strings.Contains(p.Example, "\n    addresses:\n") }

// Virtual reports whether the kind configures a virtual IP.
func (p kindPage) Virtual() bool { return strings.HasSuffix(p.Kind, "VIPConfig") }

// Page is the file's name.
func (p kindPage) Page() string { return p.Kind + ".md" }

// groups maps index sections to machinery packages. The last section takes all remaining kinds.
var groups = []group{
	{"Network", "Links, addresses, routes, names and the firewall.", []string{"network"}, nil},
	{"Storage", "Disks, volumes, swap and filesystem maintenance.", []string{"block", "storage"}, nil},
	{"Kubernetes", "Kubernetes components. Most settings are part of the legacy document, `Config`, up to Talos 1.13.", []string{"k8s"}, nil},
	{"The legacy document", "All settings without a dedicated kind in the node's Talos version. Which settings these are depends on the config contract.", []string{"v1alpha1"}, nil},
	{"Machine", "The system itself: kernel, images, registries, installation, time, security, logs.", nil, nil},
}

// Pages renders all pages by file name.
func Pages(in Input) (map[string][]byte, error) {
	tmpl := template.Must(template.New("").Funcs(template.FuncMap{
		"cell": cell, "indent": indent, "quotePattern": func(s string) string { return "`" + s + "`" },
		"lower": strings.ToLower, "bound": atMost, "oneOf": oneOf, "codes": codes,
	}).ParseFS(files, "*.tmpl"))

	pages := map[string][]byte{}

	var errs []error

	render := func(name, template string, data any) {
		var buf bytes.Buffer

		if err := tmpl.ExecuteTemplate(&buf, template, data); err != nil {
			errs = append(errs, fmt.Errorf("page %s: %w", name, err))
		}

		pages[name] = buf.Bytes()
	}

	chapters, shared := chaptersOf(in)

	for _, chapter := range chapters {
		for _, page := range chapter.Kinds {
			render(page.Page(), "kind.md.tmpl", page)
		}
	}

	// A shared struct belongs to no single kind, so its fields have no first version.
	for _, name := range slices.Sorted(maps.Keys(shared)) {
		r := rowBuilder{in: in}
		r.fields(shared[name], "", "", false)
		render(sharedPage(shared[name]), "type.md.tmpl", map[string]any{"Struct": shared[name], "Rows": r.rows})
	}

	expressions, err := environments()
	errs = append(errs, err)

	render(formsPage, "forms.md.tmpl", map[string]any{"Scalars": in.API.Scalars, "Environments": expressions})

	wants, err := wantRows(in)
	errs = append(errs, err)

	render("README.md", "index.md.tmpl", map[string]any{
		"Groups": chapters, "Wants": wants, "Denied": in.Denied, "Oldest": minor(in.Since.Releases[0].Minor),
		"Newest": in.API.Version, "Later": len(in.Later),
	})

	return pages, errors.Join(append(errs, unknownExamples(in)...)...)
}

// chaptersOf sorts the kinds' pages into chapters. It also returns the structs that get pages of their own.
func chaptersOf(in Input) ([]group, map[string]*model.Struct) {
	chapters := slices.Clone(groups)

	shared := map[string]*model.Struct{}

	for _, doc := range in.API.Documents {
		r := rowBuilder{in: in, kind: doc.TalosKind, shared: shared}
		r.fields(doc.Struct, "", "", false)

		sentence, address, _ := strings.Cut(doc.Doc, "\nSee ")
		page := kindPage{
			Document: doc, Sentence: sentence, Address: address, Rows: r.rows, Since: minor(in.Since.First(doc.TalosKind, "")),
			ControlPlane: in.Since.Newest().ControlPlaneOnly[doc.TalosKind], Example: in.Examples[doc.Kind],
		}

		at := slices.IndexFunc(groups, func(g group) bool { return slices.Contains(g.packages, doc.Struct.Package) })
		if at < 0 {
			at = len(groups) - 1
		}

		chapters[at].Kinds = append(chapters[at].Kinds, page)
	}

	return chapters, shared
}

// unknownExamples reports examples of kinds that are neither supported nor planned.
func unknownExamples(in Input) []error {
	unknown := xslices.Filter(slices.Sorted(maps.Keys(in.Examples)), func(kind string) bool { return in.offers(kind) == nil && !in.later(kind) })

	return xslices.Map(unknown, func(kind string) error { return fmt.Errorf("example of %s: no such kind is offered", kind) })
}

func (in Input) offers(kind string) *model.Document {
	if i := slices.IndexFunc(in.API.Documents, func(doc *model.Document) bool { return doc.Kind == kind }); i >= 0 {
		return in.API.Documents[i]
	}

	return nil
}

func (in Input) later(kind string) bool {
	return slices.ContainsFunc(in.Later, func(row model.DecidedKind) bool { return row.Kind == kind })
}

type wantRow struct{ To, Now, Before string }

// wantRows builds the table rows, with recommendations for the newest format and for older ones.
func wantRows(in Input) ([]wantRow, error) {
	var (
		lines []wantRow
		errs  []error
	)

	for _, want := range in.Wants {
		var now, before []string

		for _, kind := range want.Use {
			doc := in.offers(kind)

			switch {
			case doc != nil:
				link := fmt.Sprintf("[%s](%s.md)", kind, kind)
				now = append(now, link)

				switch first := in.Since.First(doc.TalosKind, ""); {
				case first <= in.Since.Releases[0].Minor:
					before = append(before, link)
				case first < in.Since.Newest().Minor:
					before = append(before, fmt.Sprintf("%s from %s on", link, minor(first)))
				}
			case !in.later(kind):
				errs = append(errs, fmt.Errorf("want %q: no kind %s is offered", want.To, kind))
			}
		}

		for _, pointer := range want.Legacy {
			if _, known := in.Since.Newest().Documents["v1alpha1"][pointer]; !known {
				errs = append(errs, fmt.Errorf("want %q: the legacy document has no field %s", want.To, pointer))
			}

			before = append(before, fmt.Sprintf("[Config](Config.md): `%s`", strings.ReplaceAll(strings.ReplaceAll(pointer[1:], "/*", "[]"), "/", ".")))
		}

		if len(now) > 0 {
			lines = append(lines, wantRow{To: want.To, Now: strings.Join(now, ", "), Before: cmp.Or(strings.Join(before, ", "), "not possible")})
		}
	}

	return lines, errors.Join(errs...)
}

func indent(spaces int, text string) string {
	pad := strings.Repeat(" ", spaces)

	return pad + strings.ReplaceAll(strings.TrimRight(text, "\n"), "\n", "\n"+pad)
}

func codes(values []string) string {
	quoted := xslices.Map(values, func(v string) string { return "`" + cmp.Or(v, `""`) + "`" })

	return strings.Join(quoted, ", ")
}
