// SPDX-License-Identifier: Apache-2.0

package sidero

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"
	"k8s.io/utils/clock"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/convert"
	"github.com/maesh-dev/ichor/internal/core/machineconfig/modern"
	"github.com/maesh-dev/ichor/internal/core/machineconfig/rules"
	"github.com/maesh-dev/ichor/internal/core/secrets"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
	"github.com/maesh-dev/ichor/internal/core/text/yamlsyntax"
	"github.com/maesh-dev/ichor/internal/core/version"
)

// Options are the choices of the user.
type Options struct {
	// Contract is for objects whose talosVersion is missing, a variable or newer. Zero selects one that fits the patches.
	Contract version.Contract

	// Secrets allows moving credentials to Secrets. Otherwise, they are errors.
	Secrets bool

	// KeepInstallers leaves installer images in the patches, and generates no TalosClusterConfig.
	KeepInstallers bool

	Allow []rules.ID
}

// Result holds the manifests for Ichor.
type Result struct {
	// Documents has the text that replaces each input document, without leading newlines. It may have several documents.
	Documents [][]byte

	// Secrets is a YAML stream with the credentials, or empty.
	Secrets []byte

	Warnings, Notes []convert.Fault
}

type conversion struct {
	Options
	Result

	variables variables
	objects   []*object
	faults    []convert.Fault

	// bundle is a throwaway secrets bundle for both the old and the new configs.
	bundle *secrets.Bundle

	// credentials holds the manifest of each Secret, by namespace and name.
	credentials map[string]string

	// patchOwners holds the kind and name of the object for which each patch is generated.
	patchOwners map[string]string
}

// object is a document of the input that may concern the conversion. Placeholders stand for its variables.
type object struct {
	convert.Document

	// position is the index among all documents.
	position int

	text string
	root *yaml.Node

	// talos is the TalosClusterConfig's spec for an old object's machines. clusterConfig is written after a control plane.
	talos         *bootstrapv1.TalosSpec
	clusterConfig *bootstrapv1.TalosClusterConfig
}

func (o *object) field(pointer string) string { return yamlsyntax.Text(o.root, pointer) }
func (o *object) kind() string                { return o.field("/kind") }
func (o *object) name() string                { return o.field("/metadata/name") }
func (o *object) namespace() string           { return o.field("/metadata/namespace") }

// parse returns a new tree of the object's text, with the line numbers of its file.
func (o *object) parse() ([]*yaml.Node, error) {
	parsed, err := convert.Parse([]byte(o.text))
	for _, document := range parsed {
		yamlsyntax.MoveDown(document, o.LinesBefore)
	}

	return parsed, err
}

// Convert replaces the old providers' objects with Ichor's, and switches the references to them. If that fails, it
// returns a *convert.Error with every problem. What Ichor's validation finds in an equivalent result is a warning.
func Convert(documents []convert.Document, options Options) (*Result, error) {
	bundle, err := secrets.New(clock.RealClock{}, version.Newest(), secrets.WithECDSAServiceAccountKey())
	if err != nil {
		return nil, err
	}

	c := &conversion{Options: options, bundle: bundle, credentials: map[string]string{}, patchOwners: map[string]string{}}

	for i, document := range documents {
		c.Documents = append(c.Documents, document.Data)
		c.read(i, document)
	}

	if !c.KeepInstallers {
		c.planImages()
	}

	for _, o := range c.objects {
		c.rewrite(o)
	}

	c.warnOfLeftovers(documents)

	if len(c.faults) > 0 {
		return nil, &convert.Error{Faults: c.faults}
	}

	c.Result.Secrets = []byte(strings.Join(slices.Sorted(maps.Values(c.credentials)), "---\n"))

	return &c.Result, nil
}

// relevant matches the objects of a cluster, and those whose name a generated object could take.
var relevant = regexp.MustCompile(`cluster\.x-k8s\.io|TalosC|` + valuesSuffix)

// read parses a document that may concern the conversion. It reports syntax errors only if it mentions an old kind.
func (c *conversion) read(position int, document convert.Document) {
	if !relevant.Match(document.Data) {
		return
	}

	o := &object{Document: document, position: position, root: modern.Mapping()}

	// The parser loses comments at Windows line ends.
	o.text = c.variables.toPlaceholders(strings.ReplaceAll(string(document.Data), "\r\n", "\n"))

	parsed, err := o.parse()
	if invalid, ok := errors.AsType[*convert.Error](err); ok && Mentioned(document.Data) {
		c.faults = append(c.faults, c.fault(o, o.LinesBefore+invalid.Faults[0].Line, "%v", err))
	}

	if len(parsed) != 1 {
		return
	}

	o.root = parsed[0].Content[0]
	if o.kind() != "CustomResourceDefinition" {
		c.objects = append(c.objects, o)
	}
}

// rewrite replaces an object's output with its conversion, or with its text after switching the references in it.
func (c *conversion) rewrite(o *object) {
	var text string

	if o.isSideroKind() {
		var err error
		if text, err = c.convertObject(o); err != nil {
			c.fail(o, err)
		}
	} else {
		text = c.switchReferences(o)
		c.warnOfSideroMetal(o)
	}

	if text == o.text {
		return
	}

	if yamlsyntax.Find(o.root, "/sops") != nil {
		c.fail(o, errors.New("is encrypted with SOPS, which rejects an edited file: decrypt it first, and encrypt the result"))
	}

	if bytes.Contains(o.Data, []byte("\r\n")) {
		text = strings.ReplaceAll(strings.TrimLeft(text, "\n"), "\n", "\r\n")
	}

	c.Documents[o.position] = []byte(c.variables.restore(strings.TrimLeft(text, "\n")))
}

func (c *conversion) fault(o *object, line int, format string, args ...any) convert.Fault {
	place := convert.Place{File: o.File, Index: o.Index, Line: line, Document: c.variables.restore(prose.JoinNonEmpty(" ", o.kind(), o.name()))}

	return convert.Fault{Place: place, Message: c.variables.restore(fmt.Sprintf(format, args...))}
}

// fail records each line of an error.
func (c *conversion) fail(o *object, err error) {
	for message := range strings.SplitSeq(err.Error(), "\n") {
		c.faults = append(c.faults, c.fault(o, o.root.Line, "%s", message))
	}
}

func (c *conversion) warn(o *object, format string, args ...any) {
	c.Warnings = append(c.Warnings, c.fault(o, o.root.Line, format, args...))
}

// note records advice that applies to the whole input, once.
func (c *conversion) note(message string) {
	if note := (convert.Fault{Message: message}); !slices.Contains(c.Notes, note) {
		c.Notes = append(c.Notes, note)
	}
}

// visit calls a function for a node and all values below it. The path has "-" for each list item.
func visit(node *yaml.Node, path []string, each func(*yaml.Node, []string)) {
	if node == nil {
		return
	}

	content := node.Content
	each(node, path)

	for i, child := range content {
		if node.Kind != yaml.MappingNode {
			visit(child, append(slices.Clip(path), "-"), each)
		} else if i%2 == 1 {
			visit(child, append(slices.Clip(path), content[i-1].Value), each)
		}
	}
}
