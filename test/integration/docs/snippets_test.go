// SPDX-License-Identifier: Apache-2.0

package docs_test

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"runtime/debug"
	"slices"
	"strings"
	"testing"

	"golang.org/x/tools/go/packages"

	"github.com/maesh-dev/ichor/test/framework/check"
)

// snippetPages lists the pages whose Go snippets must compile.
var snippetPages = []string{"test/framework/README.md", "test/sim/longhornsim/README.md"}

// snippetImports maps the package names that snippets may use to import paths.
var snippetImports = map[string]string{
	"bubble":         "github.com/maesh-dev/ichor/test/framework/bubble",
	"builder":        "github.com/maesh-dev/ichor/test/framework/builder",
	"clusterctl":     "github.com/maesh-dev/ichor/test/framework/clusterctl",
	"clusterv1":      "sigs.k8s.io/cluster-api/api/core/v1beta2",
	"controlplanev1": "github.com/maesh-dev/ichor/api/controlplane/v1alpha1",
	"harness":        "github.com/maesh-dev/ichor/test/framework/harness",
	"infrav1":        "github.com/maesh-dev/ichor/test/sim/infrastructure/api/v1alpha1",
	"metav1":         "k8s.io/apimachinery/pkg/apis/meta/v1",
	"longhornsim":    "github.com/maesh-dev/ichor/test/sim/longhornsim",
	"machine":        "github.com/siderolabs/talos/pkg/machinery/config/machine",
	"machineapi":     "github.com/siderolabs/talos/pkg/machinery/api/machine",
	"model":          "github.com/maesh-dev/ichor/test/sim/longhornsim/model",
	"pods":           "github.com/maesh-dev/ichor/test/sim/pods",
	"role":           "github.com/siderolabs/talos/pkg/machinery/role",
	"scenario":       "github.com/maesh-dev/ichor/test/framework/scenario",
	"stage":          "github.com/maesh-dev/ichor/test/framework/stage",
	"talossim":       "github.com/maesh-dev/ichor/test/sim/talossim",
	"testing":        "testing",
	"time":           "time",
}

// snippetGiven declares the variables that a page's snippets assume.
const snippetGiven = `
import (
	"context"
	"testing"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/client-go/rest"
	testclock "k8s.io/utils/clock/testing"

	"github.com/maesh-dev/ichor/test/framework/harness"
	"github.com/maesh-dev/ichor/test/framework/scenario"
)

var (
	t       *testing.T
	ctx     context.Context
	suite   *scenario.Suite
	cluster *harness.ManagementCluster
	config  *rest.Config
	clock   *testclock.FakeClock
	ours    []*apiextensionsv1.CustomResourceDefinition
	program string
)
`

var snippetPattern = regexp.MustCompile("(?ms)^```go\n(.*?)^```$")

// Every Go snippet in snippetPages must compile. The deliberately broken snippets are compiled with them and must each
// fail, which shows that the check works.
func TestDocumentedSnippetsCompile(t *testing.T) {
	sources := map[string]string{}

	for _, name := range snippetPages {
		content, err := os.ReadFile(filepath.Join(root, name))
		check.NoError(t, err)

		found := snippetPattern.FindAllSubmatchIndex(content, -1)
		if len(found) == 0 {
			t.Errorf("%s has no Go snippet: take it off the list", name)
		}

		for _, at := range found {
			// Report errors by the page's line number.
			line := 1 + strings.Count(string(content[:at[2]]), "\n")
			sources[fmt.Sprintf("%s:%d", name, line)] = string(content[at[2]:at[3]])
		}
	}

	for name, tc := range brokenSnippets {
		sources[name+":10"] = tc.snippet
	}

	faults := compileSnippets(t, sources)

	for name, tc := range brokenSnippets {
		t.Run(name, func(t *testing.T) {
			if !slices.ContainsFunc(faults, func(fault string) bool { return strings.Contains(fault, name+tc.want) }) {
				t.Errorf("%s: what no longer compiles is not found: %q", name, faults)
			}
		})
	}

	for _, fault := range faults {
		if !slices.ContainsFunc(slices.Collect(maps.Keys(brokenSnippets)), func(name string) bool { return strings.Contains(fault, name+":") }) {
			t.Error(fault)
		}
	}
}

// brokenSnippets must fail to compile with the given error, which shows that the test can fail.
var brokenSnippets = map[string]struct{ snippet, want string }{
	"field.md":    {"mc := harness.ForTest(t, harness.Options{Kubernetes: true})\nmc.Client()\n", ":10:"},
	"function.md": {"\nerr := clusterctl.Begin(ctx)\n", ":11:"},
	"result.md":   {"mc := harness.ForTest(t, harness.Options{})\nmc, err := mc.Client()\n", ":11:"},
	"package.md":  {"x := unheard.Of()\n", ":10:"},
	"syntax.md":   {"x := := 1\n", ":10:"},
}

// compileSnippets type-checks each snippet as its own package and returns the errors. The keys have the form PAGE:LINE.
func compileSnippets(t *testing.T, snippets map[string]string) []string {
	t.Helper()

	fset := token.NewFileSet()

	given, err := parser.ParseFile(fset, "given.go", "package snippet\n"+snippetGiven, 0)
	check.NoError(t, err)

	var (
		faults []string
		files  []*ast.File
	)

	for at, snippet := range snippets {
		if file, err := parser.ParseFile(fset, "snippet.go", snippetFile(at, snippet), 0); err != nil {
			faults = append(faults, err.Error())
		} else {
			files = append(files, file)
		}
	}

	checker := types.Config{Importer: loadImports(t, fset, append(files, given)), Error: func(err error) {
		// A snippet need not use what it declares.
		if !strings.Contains(err.Error(), "declared and not used") {
			faults = append(faults, err.Error())
		}
	}}

	for _, file := range files {
		_, _ = checker.Check("snippet", fset, []*ast.File{given, file}, nil)
	}

	return faults
}

// importer holds packages by import path.
type importer map[string]*types.Package

func (i importer) Import(path string) (*types.Package, error) { return i[path], nil }

// loadImports loads the files' imports from export data. An overlay would type-check all their dependencies from source instead.
func loadImports(t *testing.T, fset *token.FileSet, files []*ast.File) importer {
	t.Helper()

	var paths []string

	for _, file := range files {
		for _, spec := range file.Imports {
			paths = append(paths, strings.Trim(spec.Path.Value, `"`))
		}
	}

	loaded, err := packages.Load(&packages.Config{
		Mode: packages.NeedName | packages.NeedImports | packages.NeedTypes, Fset: fset, BuildFlags: raceFlag(),
	}, paths...)
	check.NoError(t, err)

	imports := importer{}

	for _, p := range loaded {
		if len(p.Errors) > 0 {
			t.Fatal(p.Errors)
		}

		imports[p.PkgPath] = p.Types
	}

	return imports
}

// snippetFile returns a snippet as a Go file: its imports, its declarations, and its statements in a function.
func snippetFile(at, snippet string) string {
	statements := !strings.HasPrefix(snippet, "func ")

	text := "//line " + at + "\n" + snippet
	if statements {
		text = "func _() {\n" + text + "\n}\n"
	}

	var imports strings.Builder
	if strings.Contains(snippet, ".Should(") || strings.Contains(snippet, ".To(") {
		imports.WriteString("import . \"github.com/onsi/gomega\"\n")
	}

	named := map[string]bool{}

	// Ignore the parser's error, because the type checker reports syntax errors later.
	parsed, _ := parser.ParseFile(token.NewFileSet(), "", "package snippet\n"+text, 0)
	if parsed != nil {
		for _, name := range parsed.Unresolved {
			named[name.Name] = true
		}
	}

	for _, name := range slices.Sorted(maps.Keys(named)) {
		if path := snippetImports[name]; path != "" {
			fmt.Fprintf(&imports, "import %s %q\n", name, path)
		}
	}

	return "package snippet\n" + imports.String() + text
}

// raceFlag returns the -race flag if this test was built with it, so that loading the snippets' imports reuses the build cache.
func raceFlag() []string {
	info, _ := debug.ReadBuildInfo()
	if info != nil && slices.ContainsFunc(info.Settings, func(s debug.BuildSetting) bool { return s.Key == "-race" && s.Value == "true" }) {
		return []string{"-race"}
	}

	return nil
}
