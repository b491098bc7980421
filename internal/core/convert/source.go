// SPDX-License-Identifier: Apache-2.0

package convert

import (
	"bytes"
	"errors"
	"io"
	"path"
	"slices"
	"strings"

	"github.com/siderolabs/talos/pkg/machinery/config/config"
	"go.yaml.in/yaml/v4"

	"github.com/maesh-dev/ichor/internal/core/machineconfig/merge"
	"github.com/maesh-dev/ichor/internal/core/machineconfig/rules"
	"github.com/maesh-dev/ichor/internal/core/text/yamlsyntax"
)

const maxFaults = 50

type source struct {
	place Place
	id    merge.ID

	// root is the document without aliases, and after load without its deletions.
	root     *yaml.Node
	comments bool

	// document is the decoded Talos document, or nil if there are only deletions.
	document config.Document
	removed  []removal

	order  int
	faults []Fault

	policy   rules.Policy
	warnings []Fault
	// pruned is set once root no longer matches the text that it was parsed from.
	pruned bool
	data   []byte
	cache  *Cache
	// quoted is set if the document is the content of a quoted string, whose lines are not lines of the file.
	quoted bool
	// running is set if a node runs the document, so that Talos has accepted its syntax and its keys.
	running bool
	// done is set if the document failed, or has nothing left to convert.
	done bool

	// takesValues is set if the document has placeholders. samples replace some of them while it is decoded, by pointer.
	takesValues bool
	samples     map[string]string
}

func (s *source) addError(pointer string, line int, message string) {
	place := s.place
	place.Pointer = pointer

	if line > 0 && !s.quoted {
		place.Line = line
	}

	if s.id.Kind != "" {
		place.Document = s.id.String()
	}

	if len(s.faults) < maxFaults {
		s.faults = append(s.faults, Fault{Place: place, Message: message})
	}
}

func (s *source) addErrorAt(pointer, message string) {
	s.addError(pointer, s.at(pointer).Line, message)
}

// parse reads the YAML and reports whether it succeeded. An empty document is not an error and leaves root nil.
func (s *source) parse(data []byte) bool {
	documents, ok := s.readStream(data)
	if !ok || len(documents) == 0 {
		return ok
	}

	if len(documents) > 1 {
		s.addError("", documents[1].Line, `a second document begins here: put a line with "---" before it`)

		return false
	}

	return s.setRoot(documents[0].Content[0])
}

// readStream returns the non-empty documents of a YAML stream.
func (s *source) readStream(data []byte) (documents []*yaml.Node, ok bool) {
	// The parser has been known to panic on malformed input.
	defer func() {
		if recover() != nil {
			s.addError("", 0, "cannot be read: the YAML parser failed on it")

			ok = false
		}
	}()

	decoder := yaml.NewDecoder(bytes.NewReader(data))

	for {
		var node yaml.Node

		err := decoder.Decode(&node)
		if errors.Is(err, io.EOF) {
			return documents, true
		}

		if err != nil {
			broken := yamlsyntax.Explain(data, err)
			s.addError("", broken.Line, broken.Message)

			return nil, false
		}

		if slip := yamlsyntax.FindSlip(&node, data, 1); slip != nil && !s.running {
			s.addError("", slip.Line, slip.Message)

			return nil, false
		}

		s.comments = s.comments || hasComments(&node)

		if node.Kind == yaml.DocumentNode && len(node.Content) == 1 && !yamlsyntax.IsNull(node.Content[0]) {
			documents = append(documents, &node)
		}
	}
}

// setRoot expands the node's aliases and reports whether it succeeded.
func (s *source) setRoot(node *yaml.Node) bool {
	e := expander{}

	root, err := e.copy(node, 0)
	if err != nil {
		s.addError("", e.line, err.Error())

		return false
	}

	s.root = root
	s.place.Line = root.Line

	return true
}

// load decodes the Talos document. It returns false if there are errors.
func (s *source) load() bool {
	if reason := describeForeign(s.root); reason != "" {
		s.id = merge.ID{}
		s.addError("", 0, reason)

		return false
	}

	if reason := describeDeniedKind(s.id.Kind); reason != "" {
		s.addError("", 0, reason)

		return false
	}

	if s.findEscapedPatch() {
		return false
	}

	s.reportPlaceholders(s.root, "")

	patch, err := s.decode()
	if err != nil {
		patch = s.reportLoadErrors(err)
	}

	if patch == nil || len(patch.Documents()) != 1 {
		return false
	}

	loaded := patch.Documents()[0]
	s.id = loaded.ID
	s.document = loaded.Document

	deletions, err := merge.TakeDeletions(s.root)
	if err != nil {
		s.addError("", s.root.Line, err.Error())

		return false
	}

	for _, deletion := range deletions {
		s.removed = append(s.removed, removal{Deletion: deletion, id: s.id, place: s.place})
	}

	return true
}

var errTemplate = errors.New("contains template braces ({{ }}): render the template first, or pass --allow " + string(rules.TemplateSyntax) +
	" if they are meant for a program on the node")

// decode loads the document as Talos would.
func (s *source) decode() (*merge.Patch, error) {
	if !s.pruned {
		return s.cache.Parse(s.data, merge.Load)
	}

	// The encoder drops the tags of the nodes that it is given, which tell a null from a string.
	data, err := yaml.Marshal(s.withSamples())
	if err != nil {
		return nil, err
	}

	return s.cache.Parse(data, merge.Load)
}

// report records a finding as an error or a warning, depending on the policy.
func (s *source) report(found rules.Finding) {
	if place := s.at(found.Field); s.policy.Blocks(found) {
		s.addError(found.Field, place.Line, found.Detail().Error())
	} else {
		s.warnings = append(s.warnings, Fault{Place: place, Message: found.Detail().Error()})
	}
}

// findEscapedPatch reports each $$patch key, and returns whether there was one.
func (s *source) findEscapedPatch() (found bool) {
	for _, pointer := range pointersIn(s.root) {
		if strings.HasSuffix(pointer, "/$$patch") {
			s.addErrorAt(pointer, "$$patch is talhelper's spelling of $patch: write it with one $")

			found = true
		}
	}

	return found
}

// reportLoadErrors records a load error and any further ones. merge.Load stops at the first error, so reportLoadErrors
// removes the invalid field and retries. It returns the remaining patch, or nil if that cannot be loaded.
func (s *source) reportLoadErrors(err error) *merge.Patch {
	tree := s.withSamples()
	pointers := pointersOf(tree)

	for {
		detail, ok := errors.AsType[*merge.Error](err)
		if !ok {
			s.addError("", 0, err.Error())

			return nil
		}

		s.addLoadError(detail, tree, pointers)

		if detail.FullPointer() == "" || len(s.faults) >= maxFaults || !prune(tree, detail.FullPointer()) {
			return nil
		}

		rest, marshalErr := yaml.Marshal(tree)
		if marshalErr != nil {
			return nil
		}

		patch, loadErr := merge.Load(rest)
		if loadErr == nil {
			s.root = tree

			return patch
		}

		err = loadErr
	}
}

// addLoadError records an error in tree, from which earlier errors have pruned fields. pointers has the original places.
func (s *source) addLoadError(detail *merge.Error, tree *yaml.Node, pointers map[*yaml.Node]string) {
	pointer := detail.FullPointer()
	line := detail.Line
	if s.pruned {
		line = s.at(pointer).Line // the error's line is one of the encoded tree
	}

	if node := yamlsyntax.Find(tree, pointer); node != nil {
		pointer = pointers[node]
		line = s.at(pointer).Line
	}

	advice := hint(s.root, s.id, detail)
	message := detail.Err.Error() + advice

	// Advice shows that an unknown key is the name of a field, and no password.
	if detail.Pointer != detail.FullPointer() && advice == "" && !s.running {
		pointer = pointer[:strings.LastIndexByte(pointer, '/')]
	}

	// If the field is forbidden, report that instead of its invalid format.
	if above, why := rejectedAt(s.id, pointer); why != "" {
		pointer = above
		message = why
	}

	s.addError(pointer, line, message)
}

// reportPlaceholders finds template braces, masked values, and the YAML tags of other tools, which Talos ignores.
func (s *source) reportPlaceholders(node *yaml.Node, pointer string) {
	switch tag := node.ShortTag(); {
	case strings.HasPrefix(tag, "!") && !strings.HasPrefix(tag, "!!") && tag != "!":
		// The tag may be an unquoted password.
		s.addError(pointer, node.Line, "has a YAML tag, which another tool resolves: run that tool first, or quote a string that begins with !")
	case node.Kind != yaml.ScalarNode:
		for below, value := range yamlsyntax.Children(node, pointer) {
			s.reportPlaceholders(value, below)
		}
	case node.Value == merge.Mask:
		s.addError(pointer, node.Line, "is masked: use the real value (render --show-secrets prints it)")
	case strings.HasPrefix(node.Value, "ENC[AES256_GCM,"):
		s.addError(pointer, node.Line, "is encrypted with SOPS: decrypt the file first (sops --decrypt FILE), and convert the output")
	case isTemplate(node.Value):
		s.report(rules.Finding{Rule: rules.TemplateSyntax, Field: pointer, Err: errTemplate})
	}
}

// isTemplate reports whether a one-line value has {{ and }}. In a file or a manifest, braces may be intentional.
func isTemplate(text string) bool {
	_, rest, ok := strings.Cut(text, "{{")

	return ok && strings.Contains(rest, "}}") && !strings.Contains(text, "\n")
}

// at returns the location of a field or, if it is missing, of its closest existing ancestor.
func (s *source) at(pointer string) Place {
	place := s.place
	place.Document = s.id.String()
	place.Pointer = pointer
	node := s.root

	for _, token := range merge.PointerTokens(pointer) {
		key, next := yamlsyntax.Child(node, token)
		if next == nil {
			break
		}

		node = next
		place.Line = key.Line
	}

	return place
}

// drop removes a field and the ancestors that this leaves empty.
func (s *source) drop(pointer string) {
	for prune(s.root, pointer) {
		if pointer = path.Dir(pointer); pointer == "/" || len(yamlsyntax.Find(s.root, pointer).Content) > 0 {
			break
		}
	}

	s.pruned = true
	s.done = !hasSettings(s.root)
}

// isEmpty reports whether a legacy document has only null settings. Other kinds can be meaningful with just a name.
func (s *source) isEmpty() bool {
	if s.id.Kind != merge.LegacyKind {
		return false
	}

	for pair := range slices.Chunk(s.root.Content, 2) {
		if pair[0].Value != "version" && !yamlsyntax.IsNull(pair[1]) {
			return false
		}
	}

	return true
}

// documentID determines a document's kind and name as Talos does.
func documentID(root *yaml.Node) merge.ID {
	if root.Kind != yaml.MappingNode {
		return merge.ID{}
	}

	kind := scalarField(root, "kind")
	if kind == "" && scalarField(root, "apiVersion") == "" && slices.ContainsFunc(legacyKeys, func(key string) bool { return has(root, key) }) {
		return merge.ID{Kind: merge.LegacyKind}
	}

	return merge.ID{Kind: kind, Name: scalarField(root, "name")}
}

var legacyKeys = []string{"machine", "cluster", "debug", "persist", "version"}
