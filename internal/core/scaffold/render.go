// SPDX-License-Identifier: Apache-2.0

package scaffold

import (
	"bytes"
	"embed"
	"encoding/json"
	"regexp"
	"strconv"
	"strings"
	"text/template"

	"sigs.k8s.io/yaml"
)

//go:embed templates/*.yaml
var files embed.FS

var templates = template.Must(template.New("").Funcs(template.FuncMap{
	"quote": quote, "flow": flow, "list": func(items ...string) []string { return items },
}).ParseFS(files, "templates/*.yaml"))

var plain = regexp.MustCompile(`^[A-Za-z/][A-Za-z0-9./_-]*$`)

// quote returns a YAML string, unquoted where safe. Hosts are unauthenticated, so all their values go through it.
func quote(value string) string {
	var decoded any

	if plain.MatchString(value) && yaml.Unmarshal([]byte(value), &decoded) == nil && decoded == value {
		return value
	}

	if strconv.CanBackquote(value) && strings.Contains(value, `"`) {
		return "'" + strings.ReplaceAll(value, "'", "''") + "'"
	}

	return strconv.Quote(value)
}

// flow returns a value on one line.
func flow(value any) (string, error) {
	encoded, err := json.Marshal(value)

	return string(encoded), err
}

// validUUID matches what TalosHost accepts. Some firmware reports no UUID.
var validUUID = regexp.MustCompile(`^[0-9a-fA-F]{8}(-[0-9a-fA-F]{4}){3}-[0-9a-fA-F]{12}$`)

// HasUUID reports whether a UUID identifies the host.
func (h host) HasUUID() bool { return validUUID.MatchString(h.SystemUUID) && !h.sharedUUID }

func (c *cluster) render(hosts []host) ([]File, error) {
	var rendered []File

	add := func(file, template string, values any) error {
		var content bytes.Buffer

		err := templates.ExecuteTemplate(&content, template, values)
		rendered = append(rendered, File{file, content.Bytes()})

		return err
	}

	if err := add("cluster.yaml", "cluster.yaml", c); err != nil {
		return nil, err
	}

	for _, h := range hosts {
		if err := add("host-"+h.Name+".yaml", "host.yaml", h); err != nil {
			return nil, err
		}
	}

	return rendered, nil
}
