// SPDX-License-Identifier: Apache-2.0

package convert

import (
	"bytes"
	"fmt"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	machineconfigv1alpha1 "github.com/maesh-dev/ichor/api/machineconfig/v1alpha1"
	"github.com/maesh-dev/ichor/internal/machineconfig/rules"
	"github.com/maesh-dev/ichor/internal/version"
)

const (
	// maxInput bounds all documents together, in bytes: parsed, they need many times as much memory.
	maxInput = 4 << 20

	// maxDocuments is how many documents a patch can hold, and as many again that do nothing but delete.
	maxDocuments = 2 * 128

	// maxEntries is how many entries the longest list of a patch can have, and maxValues how many values all documents together: to
	// convert more takes long, and comes to nothing.
	maxEntries = 1024
	maxValues  = 20000

	// maxObject bounds the patch and the Secret, in bytes of JSON. The API server takes a Secret of at most 1 MiB, and etcd a
	// request of 1.5 MiB, in which an object may stand twice.
	maxObject = 700 << 10
)

// Document is one YAML or JSON document of a file.
type Document struct {
	// File is the name by which messages call the file.
	File string

	// Index of the document in the file, from 0.
	Index int

	// Data is the document after as many line feeds as there are lines before it in its file, so that a parser's line numbers
	// are those of the file.
	Data []byte

	// Commented tells that comments stood before the document, which are not in Data.
	Commented bool
}

// Options say what patch to make.
type Options struct {
	// Name of the TalosConfigPatch, and of the Secret for what moves out of it.
	Name string

	// Namespace of both. Empty: none is written.
	Namespace string

	// Layer of the patch, and its role, which is set with layer Role and only then.
	Layer bootstrapv1.PatchLayer
	Role  bootstrapv1.MachineRole

	// Secrets says that a Secret may be made. Without, documents with credentials are refused.
	Secrets bool
	// Allow lists the rules whose errors become warnings. It is stored in the patch's allow annotation.
	Allow []rules.ID
	// Contract is the config contract that a complete machine config is compared with. If it is zero, it is derived from the config.
	Contract version.Contract
}

// Result is a conversion.
type Result struct {
	// Patch is the TalosConfigPatch.
	Patch *bootstrapv1.TalosConfigPatch

	// Secret holds what moved out of the documents. It is nil when nothing did.
	Secret *corev1.Secret

	// Comments tells that the documents had comments, which are lost.
	Comments bool
	// ConfigMap holds the admission plugin configurations that have no typed form. It is nil if there are none.
	ConfigMap *corev1.ConfigMap
	// Cluster holds the values that belong on the Cluster and were left out of the patch.
	Cluster clusterv1.Cluster
	// Whole is set if the input contained a complete machine config.
	Whole *Whole
	// Warnings are probable mistakes. Notes describe what to configure outside the patch.
	Warnings, Notes []Fault

	documents []*source
	deletions []removal
}

// Convert turns documents into a patch, in their order. The error is an *Error, which has everything that is wrong.
func Convert(documents []Document, options Options) (*Result, error) {
	c := &converter{options: options, secret: newVault(options), out: &Result{}}

	size := 0
	for i := range documents {
		size += len(documents[i].Data)
	}

	if size > maxInput {
		return nil, &Error{[]Fault{{Message: fmt.Sprintf("the documents have more than %d MiB: no patch can be that large; %s", maxInput>>20, largeManifestAdvice)}}}
	}

	filled := 0

	for i := range documents {
		if len(bytes.TrimSpace(documents[i].Data)) > 0 {
			filled++
		}
	}

	if filled > maxDocuments {
		return nil, &Error{[]Fault{{Message: fmt.Sprintf("there are %d documents, and a TalosConfigPatch holds 128, with as many deletions: convert them in several parts", filled)}}}
	}

	sources := c.parse(documents)

	c.reduceWholeConfig(sources)

	for _, s := range sources {
		c.add(s)
	}

	if len(sources) == 0 && len(c.faults) == 0 {
		c.faults = append(c.faults, Fault{Message: "the input contains no Talos document"})
	}

	c.checkOrder()

	if len(c.faults) > 0 {
		return nil, &Error{c.faults}
	}

	return c.result()
}

// converter is one run of Convert.
type converter struct {
	out       *Result
	options   Options
	sources   []*source
	removals  []removal
	documents []machineconfigv1alpha1.Document
	written   []*source // for each of documents, what it was made of
	secret    *vault
	faults    []Fault
	comments  bool

	// values is how many the documents have so far.
	values int
}

// parse reads the YAML of each non-empty document.
func (c *converter) parse(documents []Document) []*source {
	var sources []*source

	for _, document := range documents {
		s := &source{place: Place{File: document.File, Index: document.Index, Line: 1}, data: document.Data, policy: rules.Policy{Allowed: c.options.Allow}}
		parsed := s.parse(document.Data)
		c.comments = c.comments || s.comments || document.Commented

		if parsed && s.root == nil {
			continue
		}

		s.done = !parsed || !c.measure(s)
		if sources = append(sources, s); c.values > maxValues {
			break
		}
	}

	return sources
}

// add converts one document.
func (c *converter) add(s *source) {
	c.sources = append(c.sources, s)

	if !s.done {
		c.takeClusterValues(s)
	}

	if !s.done && s.load() {
		c.convert(s)
	}

	c.faults = append(c.faults, s.inOrder()...)
	c.out.Warnings = append(c.out.Warnings, s.warnings...)
}

// convert makes what the patch holds of a document that Talos takes.
func (c *converter) convert(s *source) {
	for _, each := range s.removed {
		deletion, err := each.deletion()
		if err != nil {
			s.fault(each.pointer(), each.line, err.Error())

			continue
		}

		each.made, each.order = deletion, len(c.sources)
		c.removals = append(c.removals, each)
	}

	if s.document == nil || s.isEmpty() {
		return
	}

	s.order = len(c.sources)

	for _, found := range rules.UnfilledVariables(s.document, true) {
		s.report(found)
	}

	if made, ok := s.typed(c.secret); ok {
		c.documents = append(c.documents, made)
		c.written = append(c.written, s)
	}
}

func (c *converter) result() (*Result, error) {
	result := c.out
	result.Patch = &bootstrapv1.TalosConfigPatch{
		TypeMeta:   metav1.TypeMeta{APIVersion: bootstrapv1.GroupVersion.String(), Kind: "TalosConfigPatch"},
		ObjectMeta: metav1.ObjectMeta{Name: c.options.Name, Namespace: c.options.Namespace},
		Spec:       bootstrapv1.TalosConfigPatchSpec{Layer: c.options.Layer, Role: c.options.Role, Documents: c.documents},
	}
	result.Secret, result.ConfigMap, result.Comments, result.documents = c.secret.object(), c.secret.configMap(), c.comments, c.written

	if len(c.options.Allow) > 0 {
		ids := make([]string, len(c.options.Allow))
		for i, id := range c.options.Allow {
			ids[i] = string(id)
		}

		result.Patch.Annotations = map[string]string{bootstrapv1.AllowAnnotation: strings.Join(ids, ",")}
	}

	// Said twice it is the same deletion.
	seen := map[bootstrapv1.PatchDeletion]bool{}

	for _, each := range c.removals {
		if !seen[each.made] {
			seen[each.made] = true
			result.Patch.Spec.Deletions = append(result.Patch.Spec.Deletions, each.made)
			result.deletions = append(result.deletions, each)
		}
	}

	if result.Empty() && len(result.Notes) == 0 {
		return nil, &Error{[]Fault{{Place: c.sources[0].place, Message: "the documents set nothing and delete nothing"}}}
	}

	return result, result.checkSize()
}

// Empty reports whether nothing is left for the patch, because the input had only defaults and values that belong on the Cluster.
func (r *Result) Empty() bool { return len(r.Patch.Spec.Documents)+len(r.Patch.Spec.Deletions) == 0 }

const largeManifestAdvice = "a whole machine config must fit in a Secret of 1 MiB, so install large manifests from a URL " +
	"(cluster.extraManifests, KubeExternalManifestConfig) or with a ClusterResourceSet"

// checkOrder finds deletions of what a document sets afterwards: in Talos a document's deletions come before its own settings
// and those of the documents after it, in a TalosConfigPatch after all documents.
func (c *converter) checkOrder() {
	for _, each := range c.removals {
		for _, s := range c.written {
			if s.order < each.order || s.id != each.id {
				continue
			}

			if pointer, ok := each.setAgain(s); ok {
				c.faults = append(c.faults, Fault{
					Place: Place{File: each.place.File, Index: each.place.Index, Line: each.line, Document: each.id.String(), Pointer: each.pointer()},
					Message: fmt.Sprintf("is deleted here and set again (%s): a TalosConfigPatch deletes after its documents are merged, so this needs two patches: "+
						"convert the deletion and the later documents separately, and give the second patch a higher priority", s.at(pointer)),
				})

				break
			}
		}
	}
}
