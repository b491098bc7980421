// SPDX-License-Identifier: Apache-2.0

package machineconfig

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	machineconfigv1alpha1 "github.com/maesh-dev/ichor/api/machineconfig/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/text/yamlsyntax"
)

const (
	// maxInputSize limits the patches of a config, and also the values that they refer to. It allows for overridden values.
	maxInputSize = 4 * corev1.MaxSecretSize

	// maxNamedInputs limits how many inputs the error for an oversized config lists.
	maxNamedInputs = 3

	// negligibleSizeRatio is the size ratio to the largest input beyond which an input is not listed.
	negligibleSizeRatio = 20
)

type sizedInput struct {
	what  string
	bytes int
}

// checkSize rejects a config that does not fit in a Secret, and names its largest inputs.
func (r *render) checkSize(encoded []byte) error {
	if len(encoded) <= corev1.MaxSecretSize {
		return nil
	}

	return r.tooLarge(fmt.Sprintf("the machine config has %d bytes, and a Secret holds %d at most", len(encoded), corev1.MaxSecretSize))
}

// checkPatches rejects oversized patches before they are merged. Each is measured once, for all machines.
func (r *render) checkPatches() error {
	total := 0
	for _, patch := range r.patches {
		total += patch.size()
	}

	if total <= maxInputSize {
		return nil
	}

	// With the largest patch as its source, the error is reported once for all machines.
	largest := slices.MaxFunc(r.patches, func(a, b *Patch) int { return cmp.Compare(a.size(), b.size()) })
	fault := r.tooLarge(fmt.Sprintf("the patches of the machine config add up to %d bytes, and the limit is %d", total, maxInputSize))
	fault.Source = largest.source("spec.documents")

	return fault
}

func encodedSize(patch *bootstrapv1.TalosConfigPatch) int {
	documents, _ := json.Marshal(patch.Spec.Documents) // Documents that cannot be encoded are rejected elsewhere.

	return len(documents)
}

// checkReferences rejects oversized references before they are copied in.
func (r *render) checkReferences() error {
	if len(r.in.References.objects) == 0 {
		return nil
	}

	total := 0
	aliases := yamlsyntax.AliasBudget{}

	for _, patch := range r.patches {
		for i := range patch.object.Spec.Documents {
			for _, reference := range patch.object.Spec.Documents[i].References() {
				value, _ := r.in.References.value(reference.Source) // Resolving reports a missing one.
				total += len(value)

				if isYAML := reference.Pod || reference.Object; !isYAML || total > maxInputSize {
					continue
				}

				if err := aliases.Spend([]byte(value)); err != nil {
					return &Error{Reason: ReasonInvalidReference, Err: fmt.Errorf("%s, which %s %s refers to: %w", reference.Source, KindTalosConfigPatch, patch.object.Name, err)}
				}
			}
		}
	}

	if total <= maxInputSize {
		return nil
	}

	return r.tooLarge(fmt.Sprintf("the references of the machine config add up to %d bytes, and the limit is %d", total, maxInputSize))
}

func (r *render) tooLarge(problem string) *Error {
	inputs := append(sizesOfPatches(r.patches, r.in.References), sizesOfCredentials(r.in)...)
	slices.SortStableFunc(inputs, func(a, b sizedInput) int { return cmp.Compare(b.bytes, a.bytes) })

	var named []string

	for _, input := range inputs[:min(len(inputs), maxNamedInputs)] {
		if input.bytes >= inputs[0].bytes/negligibleSizeRatio {
			named = append(named, fmt.Sprintf("%s (%d bytes)", input.what, input.bytes))
		}
	}

	remedy := "make its inputs smaller"
	if len(named) > 0 {
		remedy = "make its largest inputs smaller: " + strings.Join(named, ", ")
	}

	return &Error{Reason: ReasonValidationFailed, Err: fmt.Errorf("%s; %s", problem, remedy)}
}

// sizesOfPatches returns the size of each unresolved patch and of each referenced value, counted once per use.
func sizesOfPatches(patches []*Patch, references References) []sizedInput {
	var inputs []sizedInput

	for _, patch := range patches {
		inputs = append(inputs, sizedInput{fmt.Sprintf("%s %s", KindTalosConfigPatch, patch.object.Name), patch.size()})

		values := map[machineconfigv1alpha1.Source]int{}

		var sources []machineconfigv1alpha1.Source

		for i := range patch.object.Spec.Documents {
			for _, reference := range patch.object.Spec.Documents[i].References() {
				if _, seen := values[reference.Source]; !seen {
					sources = append(sources, reference.Source)
				}

				value, _ := references.value(reference.Source)
				values[reference.Source] += len(value)
			}
		}

		for _, source := range sources {
			inputs = append(inputs, sizedInput{fmt.Sprintf("%s, which %s %s refers to", source, KindTalosConfigPatch, patch.object.Name), values[source]})
		}
	}

	return inputs
}

// sizesOfCredentials returns the sizes of the Secret values that the TalosClusterConfig references.
func sizesOfCredentials(in *Input) []sizedInput {
	var inputs []sizedInput

	add := func(ref *corev1.LocalObjectReference, values ...string) {
		if ref != nil {
			inputs = append(inputs, sizedInput{
				fmt.Sprintf("%s %q, which %s %s refers to", KindSecret, ref.Name, KindTalosClusterConfig, in.ClusterConfig.Name), len(strings.Join(values, "")),
			})
		}
	}

	if in.ClusterConfig == nil {
		return nil
	}

	for _, registry := range in.ClusterConfig.Spec.Registries {
		credentials := in.Credentials.registries[registry.Host]

		add(registry.AuthSecretRef, credentials.password, credentials.auth, credentials.identityToken)
		add(registry.TLS.CASecretRef, credentials.ca)
		add(registry.TLS.ClientCertificateSecretRef, credentials.clientCert, credentials.clientKey)
	}

	roots := in.Credentials.acceptedCAs
	add(in.ClusterConfig.Spec.AcceptedCAsSecretRef, slices.Concat(roots.talos, roots.kubernetes, roots.aggregator)...)

	return inputs
}
