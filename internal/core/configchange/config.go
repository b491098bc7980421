// SPDX-License-Identifier: Apache-2.0

package configchange

import (
	"bytes"
	"cmp"
	"errors"
	"maps"
	"slices"

	"github.com/siderolabs/gen/xslices"
	"go.yaml.in/yaml/v4"

	"github.com/maesh-dev/ichor/internal/core/text/memo"
	"github.com/maesh-dev/ichor/internal/core/version"
)

// legacyKind is the name that Ichor gives Talos' v1alpha1 document, which has no kind.
const legacyKind = "Config"

// Config is a parsed machine config. It is untyped, so that it can hold a node's fields that this build lacks.
type Config struct {
	source    []byte
	documents []*document
}

// Parse reads a multi-document machine config.
func Parse(source []byte) (Config, error) { return Parser{}.Parse(source) }

// Parser parses each distinct document of many configs once, and holds their secrets. It is safe for concurrent use.
// The zero value keeps nothing.
type Parser struct {
	documents *memo.Cache[[]*document]
}

// NewParser returns a Parser that keeps the most recent documents.
func NewParser() Parser { return Parser{memo.New[[]*document](memo.Documents)} }

// Parse reads a multi-document machine config.
func (p Parser) Parse(source []byte) (Config, error) {
	documents, err := memo.ParseStream(p.documents, source, parseDocuments)
	if err != nil {
		return Config{}, errors.New("the machine config is not valid YAML")
	}

	return Config{source: source, documents: documents}, nil
}

// InstallerImage returns the installer image, or an empty string if the config has none.
func (c Config) InstallerImage() string {
	return cmp.Or(c.text("UnattendedInstallConfig", "installer", "image"), c.text(legacyKind, "machine", "install", "image"))
}

// HasKernelArgs reports whether the config has kernel arguments that only Talos' legacy Upgrade call installs.
func (c Config) HasKernelArgs() bool {
	arguments, _ := lookup(c.fields(legacyKind, ""), []string{"machine", "install", "extraKernelArgs"}).([]any)

	return len(arguments) > 0 && !c.GRUBUsesImageArgs(version.Talos{}) // With an install section, all releases agree.
}

// GRUBUsesImageArgs reports whether a release's installer gives GRUB the kernel arguments of its image, and so those of
// the schematic. Otherwise it uses only those of the config (Talos, cmd/installer/cmd/installer/install.go).
func (c Config) GRUBUsesImageArgs(talos version.Talos) bool {
	fromImage, _ := lookup(c.fields(legacyKind, ""), []string{"machine", "install", "grubUseUKICmdline"}).(bool)
	noInstallSection := lookup(c.fields(legacyKind, ""), []string{"machine", "install"}) == nil

	return fromImage || c.index("UnattendedInstallConfig", "") >= 0 || (noInstallSection && talos.Since("v1.14.0"))
}

// StaticPods returns the user's static pods as NAMESPACE/NAME.
func (c Config) StaticPods() []string {
	pods, _ := lookup(c.fields(legacyKind, ""), []string{"machine", "pods"}).([]any)
	pods = slices.Clone(pods)

	for _, d := range c.documents {
		if d.kind == "KubeStaticPodConfig" {
			pods = append(pods, d.fields["pod"])
		}
	}

	return xslices.Map(pods, func(pod any) string {
		namespace := stringOf(lookup(pod, []string{"metadata", "namespace"}))

		return cmp.Or(namespace, "default") + "/" + stringOf(lookup(pod, []string{"metadata", "name"}))
	})
}

// Value returns the field or document that a change concerns, or nil. Print it only if the config is masked.
func (c Config) Value(change Change) any {
	if fields := c.fields(change.Kind, change.Name); fields != nil {
		return lookup(fields, change.Path)
	}

	return nil
}

func (c Config) isWorker() bool { return c.text(legacyKind, "machine", "type") == "worker" }

func (c Config) text(kind string, path ...string) string {
	return stringOf(lookup(c.fields(kind, ""), path))
}

func (c Config) index(kind, name string) int {
	return slices.IndexFunc(c.documents, func(d *document) bool { return d.kind == kind && d.name == name })
}

func (c Config) fields(kind, name string) map[string]any {
	if i := c.index(kind, name); i >= 0 {
		return c.documents[i].fields
	}

	return nil
}

func lookup(value any, path []string) any {
	for _, key := range path {
		fields, _ := value.(map[string]any)
		value = fields[key]
	}

	return value
}

// with returns a copy of c in which the field or document that change locates is taken from other. A whole document is
// only added or removed: if both configs have it, nothing changes. Nothing changes either if the field is in a document
// that c lacks.
func (c Config) with(change Change, other Config) Config {
	documents := slices.Clone(c.documents)
	fields := other.fields(change.Kind, change.Name)
	i := c.index(change.Kind, change.Name)

	switch whole := len(change.Path) == 0; {
	case !whole && i >= 0:
		documents[i] = &document{kind: change.Kind, name: change.Name, fields: copyField(documents[i].fields, fields, change.Path)}
	case whole && i >= 0 && fields == nil:
		documents = slices.Delete(documents, i, i+1)
	case whole && i < 0:
		documents = append(documents, &document{kind: change.Kind, name: change.Name, fields: fields})
	}

	return Config{documents: documents}
}

// copyField returns a copy of fields in which a path has the value that it has in source. If source lacks the path, it
// is deleted, along with each parent map that becomes empty and that source lacks too.
func copyField(fields, source map[string]any, path []string) map[string]any {
	key := path[0]
	result := map[string]any{}
	maps.Copy(result, fields)

	value := source[key]

	if len(path) > 1 {
		inner, _ := fields[key].(map[string]any)
		innerSource, _ := value.(map[string]any)

		if inner = copyField(inner, innerSource, path[1:]); len(inner) > 0 || value != nil {
			value = inner
		}
	}

	if value == nil {
		delete(result, key)
	} else {
		result[key] = value
	}

	return result
}

func (c Config) encode() ([]byte, error) {
	encoded := make([][]byte, len(c.documents))

	for i, d := range c.documents {
		var err error
		if encoded[i], err = yaml.Marshal(d.fields); err != nil {
			return nil, errors.New("failed to encode document " + d.kind)
		}
	}

	return bytes.Join(encoded, []byte("---\n")), nil
}
