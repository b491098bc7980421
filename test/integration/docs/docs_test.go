// SPDX-License-Identifier: Apache-2.0

package docs_test

import (
	"go/ast"
	"go/constant"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"golang.org/x/tools/go/packages"

	"github.com/maesh-dev/ichor/internal/controller/metrics"
	"github.com/maesh-dev/ichor/internal/core/reasons"
	"github.com/maesh-dev/ichor/test/framework/check"
)

var root = filepath.Join("..", "..", "..")

func page(t *testing.T, name string) string {
	t.Helper()

	content, err := os.ReadFile(filepath.Join(root, "docs", name))
	check.NoError(t, err)

	return string(content)
}

// Every condition reason in the code must have a class, and a row with that class in docs/reasons.md.
func TestEveryConditionReasonIsDocumented(t *testing.T) {
	loaded, err := packages.Load(&packages.Config{Mode: packages.NeedName | packages.NeedTypes | packages.NeedImports},
		"github.com/maesh-dev/ichor/api/bootstrap/v1alpha1", "github.com/maesh-dev/ichor/api/controlplane/v1alpha1",
		"github.com/maesh-dev/ichor/api/infrastructure/v1alpha1")
	if err != nil || len(loaded) != 3 {
		t.Fatal(err, loaded)
	}

	documented := documentedReasons(t)

	for _, group := range loaded {
		if len(group.Errors) > 0 {
			t.Fatal(group.Errors)
		}

		found := 0

		for _, name := range group.Types.Scope().Names() {
			value, ok := group.Types.Scope().Lookup(name).(*types.Const)
			if !ok || !strings.HasSuffix(name, "Reason") {
				continue
			}

			found++

			reason := constant.StringVal(value.Val())
			if reasons.Of(reason).Class == "" {
				t.Errorf("internal/core/reasons: the table has no row for %s", name)
			}

			if !documented[reason] {
				t.Errorf("docs/reasons.md: no row of the table has the reason %s (%s): say what it means and what to do", reason, name)
			}
		}

		if found < 15 {
			t.Errorf("only %d constants of reasons were found in %s", found, group.Name)
		}
	}
}

// documentedReasons returns the reasons in docs/reasons.md, and compares their classes with the code's.
func documentedReasons(t *testing.T) map[string]bool {
	documented := map[string]bool{}

	for _, row := range regexp.MustCompile(`(?m)^\| ([\w, ]+) \| ([\w ]+) \|[^|\n]+\|[^|\n]+\|$`).FindAllStringSubmatch(page(t, "reasons.md"), -1) {
		if isHeader := row[2] == "Class"; isHeader {
			continue
		}

		for reason := range strings.SplitSeq(row[1], ", ") {
			documented[reason] = true

			check.EqualIn(t, "the class of "+reason+" in internal/core/reasons and in docs/reasons.md", string(reasons.Of(reason).Class), row[2])
		}
	}

	return documented
}

// Every event reason in the code must be in the table in docs/observability.md.
func TestEveryEventIsDocumented(t *testing.T) {
	text := page(t, "observability.md")
	found := 0

	for _, directory := range []string{"bootstrap", "controlplane", "internal"} {
		for name, reason := range eventReasons(t, filepath.Join(root, directory)) {
			found++

			if !strings.Contains(text, "| `"+reason+"` |") {
				t.Errorf("docs/observability.md: no row of the table has the event %s (%s)", reason, name)
			}
		}
	}

	if found < 4 {
		t.Errorf("only %d constants of events were found", found)
	}
}

// eventReasons returns the constants whose names begin with "event" or "Event" and whose values are names.
func eventReasons(t *testing.T, directory string) map[string]string {
	t.Helper()

	found := map[string]string{}

	err := filepath.WalkDir(directory, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() || filepath.Ext(path) != ".go" || strings.HasSuffix(path, "_test.go") || strings.Contains(path, "testdata") {
			return err
		}

		file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
		if err != nil {
			return err
		}

		ast.Inspect(file, func(node ast.Node) bool {
			spec, ok := node.(*ast.ValueSpec)
			if !ok {
				return true
			}

			for i, name := range spec.Names {
				if i < len(spec.Values) && regexp.MustCompile(`^[eE]vent[A-Z]`).MatchString(name.Name) {
					if literal, ok := spec.Values[i].(*ast.BasicLit); ok && literal.Kind == token.STRING {
						found[name.Name], _ = strconv.Unquote(literal.Value)
					}
				}
			}

			return true
		})

		return nil
	})
	check.NoError(t, err)

	return found
}

func TestIndexListsEveryPage(t *testing.T) {
	index := page(t, "README.md")

	for _, pattern := range []string{"*.md", "how-to/*.md", "kinds/*.md", "*/README.md"} {
		names, err := fs.Glob(os.DirFS(filepath.Join(root, "docs")), pattern)
		check.NoError(t, err)

		for _, name := range names {
			if name != "README.md" && !strings.Contains(index, "]("+name+")") {
				t.Errorf("docs/README.md has no link to %s", name)
			}
		}
	}
}

func TestMetricsTableMatchesTheCode(t *testing.T) {
	if !strings.Contains(page(t, "observability.md"), "\n"+metrics.Markdown()+"\n") {
		t.Error("docs/observability.md: the table of metrics is not that of the code: make generate-metrics")
	}
}
