// SPDX-License-Identifier: Apache-2.0

package machineconfig

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/siderolabs/gen/xslices"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	machineconfigv1alpha1 "github.com/maesh-dev/ichor/api/machineconfig/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/machineconfig/merge"
	"github.com/maesh-dev/ichor/internal/core/machineconfig/rules"
	"github.com/maesh-dev/ichor/internal/core/machineconfig/values"
	"github.com/maesh-dev/ichor/internal/core/targeting"
)

// Patch is a parsed TalosConfigPatch, safe for concurrent renders. Documents with references or placeholders are parsed
// during each render, so that the referenced values are never cached.
type Patch struct {
	object    *bootstrapv1.TalosConfigPatch
	layer     Layer
	selects   targeting.Matcher
	documents []*merge.Patch         // nil for a document that is unresolved or omitted
	waiting   []int                  // the documents with references or placeholders
	objects   []ObjectKey            // the objects that they reference
	fields    map[int][]values.Field // the strings with placeholders in each document
	secrets   []machineconfigv1alpha1.Source
	policy    rules.Policy
	accepted  []rules.ID
	variables bool             // whether any document contains "${"
	emptied   map[int][]string // pointers of the empty strings in each document
	warnings  []string
	warned    []Warned
	nodeName  string         // that the documents without references or placeholders set
	hostnames []values.Field // the fields with placeholders that set a hostname
	size      func() int     // of the documents as JSON
	digest    func() string
	err       error
}

// ParsePatch prepares a TalosConfigPatch for merging. It always returns a Patch: an invalid one fails only the renders
// of the machines that it applies to. See Err.
func ParsePatch(object *bootstrapv1.TalosConfigPatch) *Patch {
	patch := &Patch{object: object, layer: Layer(object.Spec.Layer), documents: make([]*merge.Patch, len(object.Spec.Documents))}

	patch.selects = targeting.Machines(object.Spec.MachineTargeting)
	patch.size = sync.OnceValue(func() int { return encodedSize(object) })
	patch.digest = sync.OnceValue(func() string { return contentDigest(object.Spec) })
	patch.emptied = map[int][]string{}
	patch.fields = map[int][]values.Field{}

	patch.policy.Allowed = patch.rulesIn(bootstrapv1.AllowAnnotation)
	patch.accepted = patch.rulesIn(bootstrapv1.AcceptAnnotation)

	var errs []error

	for i := range object.Spec.Documents {
		if invalid := patch.findPlaceholders(i); len(invalid) > 0 {
			errs = append(errs, invalid...)

			continue
		}

		if objects := objectsOf(&object.Spec.Documents[i]); len(objects) > 0 || len(patch.fields[i]) > 0 {
			patch.waiting = append(patch.waiting, i)
			patch.objects = append(patch.objects, objects...)
			patch.secrets = append(patch.secrets, secretsOf(&object.Spec.Documents[i])...)

			continue
		}

		errs = append(errs, patch.read(i, &object.Spec.Documents[i], References{})...)
	}

	patch.objects = sortedObjects(patch.objects)
	patch.nodeName = rules.NodeName(talosDocuments(patch.documents...))
	patch.hostnames = xslices.Filter(patch.allFields(), func(field values.Field) bool { return strings.HasSuffix(field.Pointer, "/hostname") })

	patch.err = errors.Join(slices.Concat(errs, patch.checkDeletions(), patch.checkDeletionValues())...)

	return patch
}

// Sources returns the keys of Secrets and ConfigMaps that the patch references.
func (p *Patch) Sources() (sources []machineconfigv1alpha1.Source) {
	for _, i := range p.waiting {
		for _, reference := range p.object.Spec.Documents[i].References() {
			sources = append(sources, reference.Source)
		}
	}

	return sources
}

// Digest identifies what the patch does, whichever clusters it targets.
func (p *Patch) Digest() string { return p.digest() }

func contentDigest(spec bootstrapv1.TalosConfigPatchSpec) string {
	spec.ClusterTargeting = bootstrapv1.ClusterTargeting{}
	encoded, _ := json.Marshal(spec) // It was decoded from JSON.
	sum := sha256.Sum256(encoded)

	return hex.EncodeToString(sum[:8])
}

// rulesIn returns the rules that an annotation lists, and warns of any other entry.
func (p *Patch) rulesIn(annotation string) []rules.ID {
	ids, err := rules.ParseAllowed(p.object.Annotations[annotation])
	if err != nil {
		p.warnings = append(p.warnings, p.fault("metadata.annotations["+annotation+"]", err).Error())
	}

	return ids
}

func (p *Patch) checkDeletions() []error {
	if len(p.object.Spec.Deletions) == 0 {
		return nil
	}

	var errs []error

	read, _ := p.withPlaceholders()
	documents := talosDocuments(read.documents...)

	for i, deletion := range p.object.Spec.Deletions {
		id := merge.ID{Kind: deletion.Kind, Name: deletion.Name}
		source := p.source(deletionPath(i))
		if err := merge.CheckDeletion(id, deletion.Path); err != nil {
			errs = append(errs, editError(source, err))
		} else {
			errs = append(errs, p.record(source, rules.CheckDeletion(id, deletion.Path, documents))...)
		}
	}

	return errs
}

// record stores the warnings among the findings and returns the errors, at most one per field.
func (p *Patch) record(source Source, findings []rules.Finding) []error {
	var errs []error

	failed := map[string]bool{}

	for _, found := range findings {
		if err := newError(ReasonRenderFailed, source, found); !p.policy.Blocks(found) {
			p.warnings = append(p.warnings, err.Error())
			p.warned = append(p.warned, Warned{found.Rule, source, err.Error()})
		} else if !failed[found.Field] {
			errs = append(errs, err)
			failed[found.Field] = true
		}
	}

	return errs
}

// resolve returns a copy in which the documents with references or placeholders are parsed too.
func (p *Patch) resolve(references References, fill func(values.Field) (string, error)) *Patch {
	if len(p.waiting) == 0 {
		return p
	}

	resolved := *p
	resolved.documents = slices.Clone(p.documents)
	resolved.warnings = slices.Clone(p.warnings)
	resolved.waiting = nil

	resolved.emptied = maps.Clone(p.emptied)
	resolved.warned = slices.Clone(p.warned)
	errs := []error{p.err}
	for _, i := range p.waiting {
		document, unfilled := p.filled(i, fill)
		if len(unfilled) > 0 {
			errs = append(errs, unfilled...)

			continue
		}

		errs = append(errs, resolved.read(i, document, references)...)
	}

	resolved.err = errors.Join(errs...)

	return &resolved
}

// filled returns a document with its placeholders replaced.
func (p *Patch) filled(i int, fill func(values.Field) (string, error)) (*machineconfigv1alpha1.Document, []error) {
	document := &p.object.Spec.Documents[i]
	if len(p.fields[i]) == 0 {
		return document, nil
	}

	var errs []error

	document = values.Fill(document, func(field values.Field) string {
		text, err := fill(field)
		if err != nil {
			errs = append(errs, p.fieldError(ReasonInvalidReference, i, field, err))
		}

		return text
	})

	return document, errs
}

// read parses document i with its references resolved, stores it in p, and returns the errors in its content.
func (p *Patch) read(i int, document *machineconfigv1alpha1.Document, references References) []error {
	source := p.source(documentPath(i))

	data, err := document.TalosJSON(references.value)
	if unusable, ok := errors.AsType[*machineconfigv1alpha1.ReferenceError](err); ok {
		return referenceErrors(source, unusable, references)
	}

	secrets := document.ResolvedSecrets()
	if err == nil {
		p.documents[i], err = merge.LoadSecret(append([]byte(documentStart), data...), secrets)
	}

	if err != nil {
		fault := editError(source, err)
		fault.Document = cmp.Or(fault.Document, string(document.Kind))

		return []error{fault}
	}

	p.emptied[i] = emptyStrings(data)
	p.variables = p.variables || bytes.Contains(data, []byte("${"))

	return p.record(source, rules.CheckContent(p.documents[i], secrets, p.object.Spec.Role))
}

// documentStart signals to the YAML parser that the opening brace of a JSON document does not start a key. Without it,
// parsing takes quadratic time.
const documentStart = "--- "

// Objects returns the Secrets and ConfigMaps that the patch references, sorted by kind and name.
func (p *Patch) Objects() []ObjectKey { return p.objects }

// Without returns a copy that omits the documents referencing any of the objects, and the paths of those documents. Use
// it only for validation: the rendered config is incomplete.
func (p *Patch) Without(objects ...ObjectKey) (*Patch, []string) {
	var paths []string

	trimmed := *p
	trimmed.waiting = nil

	for _, i := range p.waiting {
		if slices.ContainsFunc(objectsOf(&p.object.Spec.Documents[i]), func(key ObjectKey) bool { return slices.Contains(objects, key) }) {
			paths = append(paths, documentPath(i))
		} else {
			trimmed.waiting = append(trimmed.waiting, i)
		}
	}

	trimmed.objects = slices.DeleteFunc(slices.Clone(p.objects), func(key ObjectKey) bool { return slices.Contains(objects, key) })

	return &trimmed, paths
}

// Err returns an Error for each problem that prevents merging the patch, or nil.
func (p *Patch) Err() error { return p.err }

// Object returns the TalosConfigPatch. Callers must not modify it.
func (p *Patch) Object() *bootstrapv1.TalosConfigPatch { return p.object }

// inLayer returns a copy in another layer. A referenced patch always applies in the Pool layer.
func (p *Patch) inLayer(layer Layer) *Patch {
	moved := *p
	moved.layer = layer

	return &moved
}

func (p *Patch) source(path string) Source {
	return Source{Layer: p.layer, Kind: KindTalosConfigPatch, Name: p.object.Name, Path: path}
}

func (p *Patch) fault(path string, err error) *Error {
	return renderError(p.source(path), "", err)
}

// targets reports whether the patch selects the machine. A patch without a cluster target applies only by reference.
func (p *Patch) targets(in *Input) (bool, error) {
	spec := &p.object.Spec
	if spec.ClusterName == "" && spec.ClusterSelector == nil {
		return false, nil
	}

	// Check the role first, so that an invalid selector blocks only the machines that it could apply to.
	if spec.Role != "" && spec.Role != in.Machine.Role() {
		return false, nil
	}

	if ok, err := targeting.Cluster(spec.ClusterTargeting, p.object.Namespace, in.Cluster); !ok || err != nil {
		return false, err
	}

	return p.selects(in.Machine.Labels)
}

func documentPath(index int) string { return fmt.Sprintf("spec.documents[%d]", index) }

func deletionPath(index int) string { return fmt.Sprintf("spec.deletions[%d]", index) }
