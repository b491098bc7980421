// SPDX-License-Identifier: Apache-2.0

package machineconfig

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	machineconfigv1alpha1 "github.com/maesh-dev/ichor/api/machineconfig/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/text/yamlsyntax"
)

const (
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

// checkReferences rejects oversized references before they are copied in. The limit allows for overridden values.
func (r *render) checkReferences() error {
	const limit = 4 * corev1.MaxSecretSize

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

				if isYAML := reference.Pod || reference.Object; !isYAML || total > limit {
					continue
				}

				if err := aliases.Spend([]byte(value)); err != nil {
					return &Error{Reason: ReasonInvalidReference, Err: fmt.Errorf("%s, which %s %s refers to: %w", reference.Source, KindTalosConfigPatch, patch.object.Name, err)}
				}
			}
		}
	}

	if total <= limit {
		return nil
	}

	return r.tooLarge(fmt.Sprintf("the references of the machine config add up to %d bytes, and the limit is %d", total, limit))
}

func (r *render) tooLarge(problem string) error {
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
		// Documents that cannot be encoded were rejected earlier.
		documents, _ := json.Marshal(patch.object.Spec.Documents)
		inputs = append(inputs, sizedInput{fmt.Sprintf("%s %s", KindTalosConfigPatch, patch.object.Name), len(documents)})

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
