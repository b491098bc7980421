// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/maesh-dev/ichor/internal/codegen/load"
	"github.com/maesh-dev/ichor/internal/codegen/model"
	"github.com/maesh-dev/ichor/test/framework/check"
)

// problemKinds are the kinds in testdata/errors/problems.
var problemKinds = []string{
	"Good", "SpecialStruct", "SpecialEnum", "ShortEnum", "OtherMerge", "FreeForm", "AnyField", "FloatField", "IntKeys", "Untagged", "Recursive", "Nameless",
	"SoundsSecret", "SameGoName", "SameWireName", "InlineMap", "NoStruct", "SameTypeName",
}

// only returns generator tables that enable one kind of testdata/errors/problems and exclude the others.
func only(kind string) model.Tables {
	t := base(kind)

	for _, other := range problemKinds {
		if other != kind {
			t.Denied = append(t.Denied, model.DecidedKind{Kind: other, Reason: "not looked at here", Owner: model.Another})
		}
	}

	return t
}

// changed returns generator tables that enable one kind, with a change applied.
func changed(kind string, change func(*model.Tables)) model.Tables {
	t := only(kind)
	change(&t)

	return t
}

// good is changed for the valid kind.
func good(change func(*model.Tables)) model.Tables { return changed("Good", change) }

func refusing(kind string, row model.Refusal) model.Tables {
	return changed(kind, func(t *model.Tables) { t.Refusals = []model.Refusal{row} })
}

func referring(row model.ReferenceRow) model.Tables {
	return good(func(t *model.Tables) { t.References = []model.ReferenceRow{row} })
}

// The generator builds API types from Go source and from tables of decisions about its kinds and fields. It must fail,
// naming the cause, on a field that no row covers or a row that is invalid or unused. The source is a test package with
// one kind per problem. only offers one kind with the default tables; good offers the valid kind Good, and changes the
// tables.
func TestGeneratorReportsUnsupportedFieldsAndInvalidTables(t *testing.T) {
	const owner = "errors/problems.Good."

	row := func(change func(*model.ScalarRow)) model.Tables {
		r := model.ScalarRow{Go: "registry.Size", Examples: []string{"1"}, Reason: "special"}
		change(&r)

		return changed("SpecialStruct", func(t *model.Tables) { t.Scalars = []model.ScalarRow{r} })
	}

	object := func(wire map[string]string) model.Tables {
		r := model.ObjectRow{Go: "registry.Size", Wire: wire, Reason: "encodes itself"}

		return changed("SpecialStruct", func(t *model.Tables) { t.Objects = []model.ObjectRow{r} })
	}

	for name, tc := range map[string]struct {
		tables model.Tables
		want   string
	}{
		"special struct": {only("SpecialStruct"), "kind SpecialStruct.inner.sizes: field errors/problems.struct2.Sizes has the special type registry.Size (it has MarshalText); substitute, override or reject it"},
		"special enum":   {only("SpecialEnum"), "kind SpecialEnum.level: field errors/problems.SpecialEnum.Level has the special type errors/problems.level"},
		"free-form map":  {only("FreeForm"), "kind FreeForm.free: field errors/problems.FreeForm.Free has the special type registry.Free"},
		"any":            {only("AnyField"), "kind AnyField.content: field errors/problems.AnyField.Content has type any, which a schema cannot represent"},
		"float":          {only("FloatField"), "kind FloatField.ratio: field errors/problems.FloatField.Ratio has type float32, which a schema cannot represent"},
		"map of int":     {only("IntKeys"), "field errors/problems.IntKeys.Ports has type map[int]string, which a schema cannot represent"},
		"untagged field": {only("Untagged"), "field errors/problems.Untagged.Text has no yaml tag"},
		"recursion":      {only("Recursive"), "type errors/problems.Node contains itself"},
		"no name":        {only("Nameless"), "kind Nameless: documents are keyed by name, but errors/problems.Nameless has no string field that is called name"},
		"same Go name":   {only("SameGoName"), `errors/problems.SameGoName: field TLSName is wanted for "tlsName" and for "TLSName"`},
		"same wire name": {only("SameWireName"), `errors/problems.SameWireName: wire name text is wanted`},
		"same type name": {only("SameTypeName"), "name RegistryMeta: wanted for registry.Meta and for errors/problems/registry.Meta"},
		"inlined map":    {only("InlineMap"), "field errors/problems.InlineMap.Rest is inlined and not a named struct"},
		"other merge":    {only("OtherMerge"), `field errors/problems.OtherMerge.Text has the unknown merge tag "shuffle"`},
		"no struct":      {only("NoStruct"), "kind NoStruct: errors/problems.NoStruct is not a struct"},

		"kind in no table": {base("Good"), "kind AnyField (errors/problems.AnyField): in no table; add it to Offered, Denied or Later"},
		"kind in two tables": {
			good(func(t *model.Tables) { t.Later = []model.DecidedKind{{Kind: "Good", Reason: "later"}} }),
			"kind Good: both offered and later",
		},
		"kind without a sentence": {
			good(func(t *model.Tables) { t.Offered[0].Doc = "" }), "offered kind Good: the row has no Reason",
		},
		"unknown kind": {
			good(func(t *model.Tables) {
				t.Denied = append(t.Denied, model.DecidedKind{Kind: "Gone", Reason: "why", Owner: model.Bundle})
			}),
			"denied kind Gone: the row matches nothing",
		},
		"denied kind without an owner": {
			good(func(t *model.Tables) { t.Denied = append(t.Denied, model.DecidedKind{Kind: "Gone", Reason: "why"}) }),
			`denied kind Gone: the owner "" is not one of ["SecretsBundle" "Cluster" "AnotherManager"]`,
		},
		"refusal with another owner": {
			refusing("Good", model.Refusal{Go: owner + "Text", Message: "text: secret", Owner: "me"}),
			`refusal of errors/problems.Good.Text: the owner "me" is not one of`,
		},
		"owner of a field in a list": {
			refusing("SoundsSecret", model.Refusal{Go: "errors/problems.sounding.Text", Message: "apiToken: secret", Owner: model.Bundle}),
			"field errors/problems.sounding.Text has an owner and is within a list or map",
		},
		"unused refusal": {
			refusing("Good", model.Refusal{Go: owner + "Gone", Message: "gone: secret"}),
			"refusal of errors/problems.Good.Gone: the row matches nothing",
		},
		"refusal by the wire name": {
			refusing("Good", model.Refusal{Go: owner + "text", Message: "text: secret"}),
			"refusal of errors/problems.Good.text: the row matches nothing",
		},
		"unused override": {
			good(func(t *model.Tables) { t.Overrides = []model.Override{{Go: owner + "Gone", Reason: "why"}} }),
			"override of errors/problems.Good.Gone: the row matches nothing",
		},
		"unused substitution": {
			good(func(t *model.Tables) { t.Scalars = []model.ScalarRow{{Go: "registry.Size", Reason: "why"}} }),
			"substitution of registry.Size: the row matches nothing",
		},
		"unused note": {
			good(func(t *model.Tables) { t.Notes = []model.Note{{Go: owner + "Gone", Text: "text"}} }),
			"note on errors/problems.Good.Gone: the row matches nothing",
		},
		"unused identity": {
			good(func(t *model.Tables) { t.Identity = []model.IdentityRow{{Go: "registry.Meta", Reason: "why"}} }),
			"identity registry.Meta: the row matches nothing",
		},
		"row without a reason": {
			good(func(t *model.Tables) { t.Lists = []model.ListRow{{Go: "registry.Size"}} }),
			"list registry.Size: the row has no Reason",
		},
		"field that has a secret-like name": {
			only("SoundsSecret"),
			"kind SoundsSecret: inner[].apiToken: field errors/problems.sounding.Text has a secret-like name; add it to Refusals, References or Harmless",
		},
		"secret without a secret-like name": {
			good(func(t *model.Tables) { t.Secrets = []model.SecretRow{{Go: owner + "Text", Reason: "why"}} }),
			"kind Good: text: field errors/problems.Good.Text has a secret-like name",
		},
		"unused secret": {
			good(func(t *model.Tables) { t.Secrets = []model.SecretRow{{Go: owner + "Gone", Reason: "why"}} }),
			"secret errors/problems.Good.Gone: the row matches nothing",
		},
		"harmless field without a secret-like name": {
			good(func(t *model.Tables) { t.Harmless = []model.HarmlessRow{{Go: owner + "Text", Reason: "why"}} }),
			"harmless errors/problems.Good.Text: the row matches nothing",
		},
		"unused reference": {
			referring(model.ReferenceRow{Go: owner + "Gone", As: model.Credential, Reason: "why"}),
			"reference for errors/problems.Good.Gone: the row matches nothing",
		},
		"reference without a form": {
			referring(model.ReferenceRow{Go: owner + "Text", Reason: "why"}),
			"reference for errors/problems.Good.Text: the row must set As",
		},
		"reference without a reason": {
			referring(model.ReferenceRow{Go: owner + "Text", As: model.Credential}),
			"reference for errors/problems.Good.Text: the row has no Reason",
		},
		"reference for a forbidden field": {
			good(func(t *model.Tables) {
				t.Refusals = []model.Refusal{{Go: owner + "Text", Message: "text: secret"}}
				t.References = []model.ReferenceRow{{Go: owner + "Text", As: model.Credential, Reason: "why"}}
			}),
			"field errors/problems.Good.Text has both a Refusal and a ReferenceRow; remove one",
		},
		"content that is not a string": {
			referring(model.ReferenceRow{Go: owner + "Flag", As: model.Content, Reason: "why"}),
			"field errors/problems.Good.Flag is not a string, or a list or map of strings",
		},
		"credential that is a boolean": {
			referring(model.ReferenceRow{Go: owner + "Flag", As: model.Credential, Reason: "why"}),
			"field errors/problems.Good.Flag is neither a string nor bytes, so it cannot come from a Secret",
		},
		"unused object": {
			good(func(t *model.Tables) { t.Objects = []model.ObjectRow{{Go: "registry.Gone", Reason: "why"}} }),
			"object registry.Gone: the row matches nothing",
		},
		"object that is not a struct": {
			changed("FreeForm", func(t *model.Tables) { t.Objects = []model.ObjectRow{{Go: "registry.Free", Reason: "why"}} }),
			"registry.Free is in the object table but is not a struct",
		},
		"object with a field without a name": {
			object(map[string]string{}), "the row of registry.Size does not say what the field bytes is called on the wire",
		},
		"object with a field that is gone": {
			object(map[string]string{"bytes": "bytes", "C": "c"}), "registry.Size has no field C, which its row names",
		},
		"two rows for one field": {
			good(func(t *model.Tables) {
				r := model.Refusal{Go: owner + "Text", Message: "text: secret"}
				t.Refusals = []model.Refusal{r, r}
			}),
			"refusal of errors/problems.Good.Text: duplicate row",
		},
		"refusal that names another field": {
			refusing("Good", model.Refusal{Go: owner + "Text", Message: "context: secret"}),
			"the refusal of errors/problems.Good.Text does not begin with the field's name",
		},
		"refusal of a float": {
			refusing("FloatField", model.Refusal{Go: "errors/problems.FloatField.Ratio", Message: "ratio: secret"}),
			"field errors/problems.FloatField.Ratio has type float32, for which no schema type can reject every value",
		},
		"note that is too long": {
			good(func(t *model.Tables) { t.Notes = []model.Note{{Go: owner + "Text", Text: strings.Repeat("x", 41)}} }),
			"note on errors/problems.Good.Text: 41 bytes, at most 40 fit",
		},
		"note that is too long along with the first version": {
			good(func(t *model.Tables) {
				t.Notes = []model.Note{{Go: owner + "Text", Text: strings.Repeat("x", 30)}}
				t.Since = map[string]int{owner + "Text": 14}
			}),
			"note on errors/problems.Good.Text: 48 bytes, at most 40 fit",
		},
		"length of a boolean": {
			good(func(t *model.Tables) { t.Limits = []model.Limit{{Go: owner + "Flag", MaxLength: 1, Reason: "why"}} }),
			"the limit of errors/problems.Good.Flag bounds a length, but the field is not a string",
		},
		"items of a string": {
			good(func(t *model.Tables) { t.Limits = []model.Limit{{Go: owner + "Text", MaxItems: 1, Reason: "why"}} }),
			"the limit of errors/problems.Good.Text bounds items, but the field is not a list or map",
		},
		"substitution without an example": {
			row(func(r *model.ScalarRow) { r.Examples = nil }), "substitution of registry.Size: the row has no example",
		},
		"example that does not match": {
			row(func(r *model.ScalarRow) { r.Pattern = "^x$" }), `substitution of registry.Size: the example "1" does not match`,
		},
		"rule without a message": {
			row(func(r *model.ScalarRow) { r.Rule = "false" }), "substitution of registry.Size: the row must set Rule and Message together",
		},
		"message without a rule": {
			row(func(r *model.ScalarRow) { r.Message = "no" }), "substitution of registry.Size: the row must set Rule and Message together",
		},
		"pattern that does not compile": {
			row(func(r *model.ScalarRow) { r.Pattern = "(" }), "substitution of registry.Size: pattern:",
		},
		"enum without a value that machinery has": {
			changed("ShortEnum", func(t *model.Tables) {
				t.Scalars = []model.ScalarRow{{Go: "errors/problems.Phase", Enum: []string{"waiting"}, Reason: "special"}}
			}),
			"substitution of errors/problems.Phase: the row lists 1 values, machinery has 2",
		},
		"text of a substitution that is too long": {
			row(func(r *model.ScalarRow) { r.Doc = strings.Repeat("x", 41) }), "substitution of registry.Size: the text has 41 bytes",
		},
	} {
		t.Run(name, func(t *testing.T) {
			api, err := model.Build(problems(t), tc.tables)
			check.ErrorContains(t, err, tc.want)

			if api != nil {
				t.Error("got a model along with the error")
			}
		})
	}
}

// loaded caches the package testdata/errors/problems, because loading it takes much longer than all test cases together.
var loaded *load.Catalog

func problems(t *testing.T) *load.Catalog {
	t.Helper()

	if loaded == nil {
		catalog, err := load.Load(t.Context(), source("errors/problems"))
		check.NoError(t, err)

		loaded = catalog
	}

	return loaded
}

// The generator finds Talos' document kinds by reading the calls that register them, and must fail on one that it
// cannot interpret. Each key is a test package with one such defect, and its value is part of the error.
func TestGeneratorReportsInvalidSourcePackages(t *testing.T) {
	for name, want := range map[string]string{
		"notconstant": "the kind is not a constant string",
		"notliteral":  "kind A: registered with something other than a function literal",
		"twotypes":    "kind A: the function returns",
		"nodocument":  "kind A: the function returns no document",
		"notaddress":  "kind A: the function returns something other than nil or &Type{}",
		"twice":       "kind A: registered by",
		"nothing":     "no call of " + register,
		"broken":      "undefined: undefined",
		"missing":     "errors/missing",
	} {
		t.Run(name, func(t *testing.T) {
			_, err := load.Load(t.Context(), source("errors/"+name))
			check.ErrorContains(t, err, want)
		})
	}

	t.Run("cancelled", func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		cancel()

		if _, err := load.Load(ctx, source("errors/problems")); err == nil {
			t.Error("got no error from a run that was cancelled")
		}
	})
}

// write deletes the files that match its pattern and are no longer generated. It keeps other files, and the deepcopy
// file, which another generator writes.
func TestGeneratorRemovesStaleOutputFiles(t *testing.T) {
	dir := t.TempDir()

	for _, name := range []string{"zz_generated.gone.go", "zz_generated.deepcopy.go", "doc.go"} {
		check.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte("old"), 0o600))
	}

	check.NoError(t, write(dir, "zz_generated.*.go", map[string][]byte{"zz_generated.union.go": []byte("new")}))

	got, err := fs.Glob(os.DirFS(dir), "*")
	check.NoError(t, err)

	want := []string{"doc.go", "zz_generated.deepcopy.go", "zz_generated.union.go"}
	check.Equal(t, want, got)
}
