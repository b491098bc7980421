// SPDX-License-Identifier: Apache-2.0

package machineconfig

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"slices"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	machineconfigv1alpha1 "github.com/maesh-dev/ichor/api/machineconfig/v1alpha1"
	"github.com/maesh-dev/ichor/internal/machineconfig/merge"
	"github.com/maesh-dev/ichor/internal/machineconfig/rules"
	"github.com/maesh-dev/ichor/internal/targeting"
)

// Patch is a TalosConfigPatch made ready to be merged. It is made once for a generation of the object and may then be
// used by many renders at once. Documents with references are made ready by each render: their values are kept nowhere.
type Patch struct {
	object    *bootstrapv1.TalosConfigPatch
	layer     Layer
	documents []*merge.Patch // nil for one that waits for the values of its references, or is left out
	waiting   []int          // the documents with references
	objects   []ObjectKey    // what they refer to
	secrets   []machineconfigv1alpha1.Source
	policy    rules.Policy
	variables bool             // whether any document contains "${"
	emptied   map[int][]string // pointers of the empty strings in each document
	warnings  []string
	err       error
}

// ParsePatch makes a TalosConfigPatch ready to be merged. It always succeeds: a patch that Talos cannot decode, with a secret
// in a field that is none, or with a deletion that can never find anything, fails the render of the machines that it applies to,
// and of no others. See Err.
func ParsePatch(object *bootstrapv1.TalosConfigPatch) *Patch {
	patch := &Patch{object: object, layer: Layer(object.Spec.Layer), documents: make([]*merge.Patch, len(object.Spec.Documents))}

	patch.emptied = map[int][]string{}

	allowed, err := rules.ParseAllowed(object.Annotations[bootstrapv1.AllowAnnotation])
	if patch.policy.Allowed = allowed; err != nil {
		patch.warnings = append(patch.warnings, patch.fault("metadata.annotations["+bootstrapv1.AllowAnnotation+"]", err).Error())
	}

	var faults []error

	for i := range object.Spec.Documents {
		if objects := objectsOf(&object.Spec.Documents[i]); len(objects) > 0 {
			patch.waiting, patch.objects = append(patch.waiting, i), append(patch.objects, objects...)
			patch.secrets = append(patch.secrets, secretsOf(&object.Spec.Documents[i])...)

			continue
		}

		faults = append(faults, patch.read(i, References{})...)
	}

	patch.objects = sortedObjects(patch.objects)

	patch.err = errors.Join(append(faults, patch.checkDeletions()...)...)

	return patch
}

func (p *Patch) checkDeletions() []error {
	if len(p.object.Spec.Deletions) == 0 {
		return nil
	}

	var errs []error

	read, _ := p.withStandIns()
	documents := talosDocuments(read.documents...)

	for i, deletion := range p.object.Spec.Deletions {
		id, source := merge.ID{Kind: deletion.Kind, Name: deletion.Name}, p.source(deletionPath(i))
		if err := merge.CheckDeletion(id, deletion.Path); err != nil {
			errs = append(errs, stepFault(source, err))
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
		} else if !failed[found.Field] {
			errs, failed[found.Field] = append(errs, err), true
		}
	}

	return errs
}

// resolve makes the documents with references ready, in a copy.
func (p *Patch) resolve(references References) *Patch {
	if len(p.waiting) == 0 {
		return p
	}

	resolved := *p
	resolved.documents, resolved.warnings, resolved.waiting = slices.Clone(p.documents), slices.Clone(p.warnings), nil

	resolved.emptied = maps.Clone(p.emptied)
	faults := []error{p.err}
	for _, i := range p.waiting {
		faults = append(faults, resolved.read(i, references)...)
	}

	resolved.err = errors.Join(faults...)

	return &resolved
}

// read makes one document ready.
func (p *Patch) read(i int, references References) []error {
	document, source := &p.object.Spec.Documents[i], p.source(documentPath(i))

	data, err := document.TalosJSON(references.value)
	if unusable, ok := errors.AsType[*machineconfigv1alpha1.ReferenceError](err); ok {
		return referenceFaults(source, unusable, references)
	}

	secrets := document.ResolvedSecrets()
	if err == nil {
		p.documents[i], err = merge.LoadSecret(append([]byte(documentStart), data...), secrets)
	}

	if err != nil {
		fault := stepFault(source, err)
		if fault.Document == "" {
			fault.Document = string(document.Kind)
		}

		return []error{fault}
	}

	p.emptied[i] = emptyStrings(data)
	p.variables = p.variables || bytes.Contains(data, []byte("${"))

	return p.record(source, rules.CheckContent(p.documents[i], secrets, p.object.Spec.Role))
}

// documentStart in front of a JSON text tells the YAML parser that its first brace begins no key. Otherwise the parser looks at the whole
// text before it is sure of that, and its time grows with the square of the number of values.
const documentStart = "--- "

// Objects are the Secrets and ConfigMaps that the patch refers to, sorted by kind and name.
func (p *Patch) Objects() []ObjectKey { return p.objects }

// Without is the patch without the documents that refer to any of the objects, and where in the patch these are. It is for checks
// without the objects: what is rendered with it is no machine's config.
func (p *Patch) Without(objects ...ObjectKey) (*Patch, []string) {
	var (
		left  = *p
		paths []string
	)

	left.waiting = nil

	for _, i := range p.waiting {
		if slices.ContainsFunc(objectsOf(&p.object.Spec.Documents[i]), func(key ObjectKey) bool { return slices.Contains(objects, key) }) {
			paths = append(paths, documentPath(i))
		} else {
			left.waiting = append(left.waiting, i)
		}
	}

	left.objects = slices.DeleteFunc(slices.Clone(p.objects), func(key ObjectKey) bool { return slices.Contains(objects, key) })

	return &left, paths
}

// Err says why the patch cannot be merged: one Error for each fault. It is nil for a good patch.
func (p *Patch) Err() error { return p.err }

// Object is the TalosConfigPatch. It must not be changed.
func (p *Patch) Object() *bootstrapv1.TalosConfigPatch { return p.object }

func (p *Patch) priority() int32 {
	if p.object.Spec.Priority == nil {
		return 0
	}

	return *p.object.Spec.Priority
}

// inLayer is the same patch in another layer: one that is referred to applies in the Pool layer, whatever its own is.
func (p *Patch) inLayer(layer Layer) *Patch {
	moved := *p
	moved.layer = layer

	return &moved
}

func (p *Patch) source(path string) Source {
	return Source{Layer: p.layer, Kind: KindTalosConfigPatch, Name: p.object.Name, Path: path}
}

func (p *Patch) fault(path string, err error) *Error {
	return &Error{Reason: ReasonRenderFailed, Source: p.source(path), Err: err}
}

// targets says whether the patch selects the machine. A patch without a cluster selects none: it applies by reference.
func (p *Patch) targets(in *Input) (bool, error) {
	spec := &p.object.Spec
	if spec.ClusterName == "" && spec.ClusterSelector == nil {
		return false, nil
	}

	// What cannot concern the machine is not looked into: a selector at fault stops the machines that it may be meant for.
	if spec.Role != "" && spec.Role != in.Machine.Role() {
		return false, nil
	}

	if ok, err := targeting.Cluster(spec.ClusterTargeting, p.object.Namespace, in.Cluster); !ok || err != nil {
		return false, err
	}

	return targeting.Machine(spec.MachineTargeting, in.Machine.Labels)
}

func documentPath(index int) string { return fmt.Sprintf("spec.documents[%d]", index) }

func deletionPath(index int) string { return fmt.Sprintf("spec.deletions[%d]", index) }
