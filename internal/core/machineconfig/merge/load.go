// SPDX-License-Identifier: Apache-2.0

package merge

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"reflect"
	"regexp"
	"sync"

	"github.com/siderolabs/talos/pkg/machinery/config/config"
	"github.com/siderolabs/talos/pkg/machinery/config/configloader"
	"github.com/siderolabs/talos/pkg/machinery/config/types/v1alpha1"
	"go.yaml.in/yaml/v4"

	"github.com/maesh-dev/ichor/internal/core/text/yamlsyntax"
)

// Load parses a patch of one or more modern or legacy Talos documents in YAML or JSON. Unknown kinds and fields, wrong
// types and duplicate keys are errors of type *Error, which name the document and field. All of Talos' `$patch: delete`
// forms are accepted. A patch without documents is an error.
func Load(data []byte) (_ *Patch, err error) {
	// Talos guards its own loader in the same way: the parser has panicked on
	// malformed input before, and a panic here would stop a controller.
	defer func() {
		if r := recover(); r != nil {
			err = errors.New("the patch cannot be read: the YAML parser failed on it")
		}
	}()

	decoder := yaml.NewDecoder(bytes.NewReader(data))
	patch := &Patch{}

	for index := 0; ; index++ {
		var node yaml.Node

		if err := decoder.Decode(&node); errors.Is(err, io.EOF) {
			break
		} else if err != nil {
			broken := yamlsyntax.Explain(data, err)

			return nil, &Error{Index: index, Line: broken.Line, Err: broken}
		}

		if node.Kind != yaml.DocumentNode || len(node.Content) != 1 || yamlsyntax.IsNull(node.Content[0]) {
			continue
		}

		doc, err := readDocument(node.Content[0], index)
		if err != nil {
			return nil, err
		}

		patch.documents = append(patch.documents, doc)
	}

	if len(patch.documents) == 0 {
		return nil, errors.New("the patch is empty: want at least one Talos document")
	}

	return patch, nil
}

func readDocument(node *yaml.Node, index int) (*patchDocument, error) {
	node = unaliased(node)

	if node.Kind == yaml.SequenceNode {
		return nil, &Error{Index: index, Line: node.Line, Err: errors.New(
			"a list is not a Talos document; JSON patches (RFC 6902) are not supported, write the fields to change as a document")}
	}

	if node.Kind != yaml.MappingNode {
		return nil, &Error{Index: index, Line: node.Line, Err: fmt.Errorf("want a Talos document, found %s", describeNode(node))}
	}

	head := readHead(node)

	empty, p, err := head.plan()
	if err != nil {
		return nil, &Error{Index: index, ID: head.id, Line: node.Line, Err: err}
	}

	if _, named := empty.(config.NamedDocument); !named {
		head.id.Name = ""
	}

	doc := &patchDocument{index: index, id: head.id, plan: p}

	if err := doc.read(node, empty); err != nil {
		err = inDocument(index, head.id, err)
		if secretsOf(empty).hasSecrets() {
			omitUnknownKey(err, p)
		}

		return nil, err
	}

	return doc, nil
}

// read fills d from YAML: its deletions, the fields that are set, and the document, decoded into a clone of empty.
func (d *patchDocument) read(node *yaml.Node, empty config.Document) error {
	var err error

	if d.deletions, err = TakeDeletions(node); err != nil {
		return err
	}

	for _, deletion := range d.deletions {
		if err := d.checkDeletion(deletion, empty); err != nil {
			return err
		}
	}

	if len(d.deletions) > 0 && isBare(node) {
		return nil
	}

	var r reader

	if d.presence, err = r.read(node, d.plan); err != nil {
		return err
	}

	target := empty.Clone()

	if err := CheckKeys(node); err != nil {
		return err
	}

	if err := node.Load(target, yaml.WithUniqueKeys(false)); err != nil {
		return d.decodeError(target)
	}

	d.doc = target

	return nil
}

// head holds the fields that determine a document's type.
type head struct {
	id         ID
	apiVersion string
	legacy     bool
}

func readHead(node *yaml.Node) head {
	var h head

	for i := 0; i+1 < len(node.Content); i += 2 {
		key := node.Content[i].Value
		value := unaliased(node.Content[i+1])

		switch key {
		case "kind":
			h.id.Kind = value.Value
		case "apiVersion":
			h.apiVersion = value.Value
		case "name":
			h.id.Name = value.Value
		case "machine", "cluster", "debug", "persist", "version":
			h.legacy = true
		}
	}

	// The legacy document has no kind or apiVersion. Detect it here, because extracting deletions may leave it empty.
	if h.id.Kind == "" && h.apiVersion == "" && h.legacy {
		h.id = ID{Kind: LegacyKind}
	} else {
		h.legacy = false
	}

	return h
}

var kindName = regexp.MustCompile(`^[A-Za-z][A-Za-z0-9]{0,62}$`)

// prototypes caches an empty document per valid kind.
var prototypes sync.Map

func headOf(id ID) head { return head{id: id, apiVersion: "v1alpha1", legacy: id.Kind == LegacyKind} }

// plan returns an empty document of the kind, and the plan of its type.
func (h head) plan() (config.Document, *plan, error) {
	empty, err := h.prototype()
	if err != nil {
		return nil, nil, err
	}

	p, err := planFor(reflect.TypeOf(empty).Elem())

	return empty, p, err
}

// prototype returns an empty document of the kind. Machinery hides its registry, so each kind is loaded once.
func (h head) prototype() (config.Document, error) {
	switch {
	case h.legacy:
		return &v1alpha1.Config{}, nil
	case h.id.Kind == "":
		return nil, errors.New("kind is missing; set apiVersion and kind, or machine/cluster for the legacy document")
	case h.apiVersion == "":
		return nil, errors.New("apiVersion is missing; set it to v1alpha1")
	case h.apiVersion != "v1alpha1":
		return nil, errors.New("unknown apiVersion; set it to v1alpha1")
	case !kindName.MatchString(h.id.Kind):
		return nil, errors.New("unknown kind")
	}

	if known, ok := prototypes.Load(h.id.Kind); ok {
		return known.(config.Document), nil //nolint:forcetypeassert // only documents are stored
	}

	stub := "apiVersion: v1alpha1\nkind: " + h.id.Kind + "\n"

	provider, err := configloader.NewFromBytes([]byte(stub), configloader.WithNoValidation())
	if err != nil || len(provider.Documents()) != 1 {
		return nil, unknownKind(h.id.Kind)
	}

	doc := provider.Documents()[0]
	prototypes.Store(h.id.Kind, doc)

	return doc, nil
}
