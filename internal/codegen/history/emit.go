// SPDX-License-Identifier: Apache-2.0

package history

import (
	"bytes"
	_ "embed"
	"fmt"
	"go/format"
	"strings"
	"text/template"

	"github.com/siderolabs/gen/xslices"
)

//go:embed tables.go.tmpl
var tablesTemplate string

// Source renders the table as a Go file. The output is deterministic.
func (t *Table) Source(goPackage string) ([]byte, error) {
	tmpl := template.Must(template.New("tables").Parse(tablesTemplate))

	versions := xslices.Map(t.Releases, func(r *Release) string { return r.Version })

	var buf bytes.Buffer

	if err := tmpl.Execute(&buf, map[string]any{"Package": goPackage, "Module": t.Newest().Module, "Versions": strings.Join(versions, ", "), "Table": t}); err != nil {
		return nil, fmt.Errorf("table of first versions: %w", err)
	}

	source, err := format.Source(buf.Bytes())
	if err != nil {
		return nil, fmt.Errorf("table of first versions: the template produced invalid Go: %w", err)
	}

	return source, nil
}
