// SPDX-License-Identifier: Apache-2.0

package talosconfig

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
	"github.com/maesh-dev/ichor/test/framework/check"
)

// A TalosConfig's status repeats three annotations of its bootstrap data Secret, which anyone may have edited. Values
// that the CRD would reject are dropped, so that the status can still be written. longest gives an input the maximum
// field lengths, and an input without a name gets the Secret's.
func TestOnlyAnnotationValuesWithinCRDLimitsAreCopiedToStatus(t *testing.T) {
	hash := strings.Repeat("0a", 32)
	good := bootstrapv1.RenderedInput{Kind: "Machine", Name: "w-1", Generation: new(int64(1)), Layer: "Base"}

	input := func(change func(*bootstrapv1.RenderedInput)) bootstrapv1.RenderedInput {
		changed := good
		change(&changed)

		return changed
	}
	encode := func(inputs ...bootstrapv1.RenderedInput) string {
		data, err := json.Marshal(inputs)
		check.NoError(t, err)

		return string(data)
	}

	tests := map[string]struct {
		contract, hash, inputs string
		want                   description
	}{
		"good":                     {"v1.14", hash, encode(good), description{"v1.14", hash, []bootstrapv1.RenderedInput{good}}},
		"maximum lengths":          {"v1.14", hash, encode(input(longest)), description{"v1.14", hash, []bootstrapv1.RenderedInput{input(longest)}}},
		"nothing":                  {},
		"invalid contract":         {contract: "latest"},
		"contract that is long":    {contract: "v1.1400"},
		"hash that is short":       {hash: hash[1:]},
		"hash that is long":        {hash: hash + "0a"},
		"invalid hash":             {hash: strings.Repeat("x", 64)},
		"inputs are not JSON":      {inputs: "["},
		"inputs of the wrong type": {inputs: `{"kind": "Machine"}`},
		"inputs that are null":     {inputs: "null"},
		"one invalid input among valid ones": {
			inputs: encode(good, input(func(i *bootstrapv1.RenderedInput) { i.Kind = "" }), good),
			want:   description{inputs: []bootstrapv1.RenderedInput{good, good}},
		},
		"input with the Secret's own name": {
			inputs: encode(input(func(i *bootstrapv1.RenderedInput) { i.Name = "" })), want: description{inputs: []bootstrapv1.RenderedInput{good}},
		},
		"invalid inputs": {
			inputs: encode(
				input(func(i *bootstrapv1.RenderedInput) { i.Layer = "" }),
				input(func(i *bootstrapv1.RenderedInput) { longest(i); i.Kind += "x" }),
				input(func(i *bootstrapv1.RenderedInput) { longest(i); i.Name += "x" }),
				input(func(i *bootstrapv1.RenderedInput) { longest(i); i.Layer += "x" }),
				input(func(i *bootstrapv1.RenderedInput) { i.Generation = new(int64(-1)) }),
			),
			want: description{inputs: []bootstrapv1.RenderedInput{}},
		},
		"too many inputs": {
			inputs: encode(slices.Repeat([]bootstrapv1.RenderedInput{good}, maxInputs+1)...),
			want:   description{inputs: slices.Repeat([]bootstrapv1.RenderedInput{good}, maxInputs)},
		},
	}

	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			got := descriptionOf(&corev1.Secret{ObjectMeta: metav1.ObjectMeta{Name: "w-1", Annotations: map[string]string{
				bootstrapv1.ConfigContractAnnotation: test.contract,
				bootstrapv1.RenderedHashAnnotation:   test.hash,
				bootstrapv1.RenderedInputsAnnotation: test.inputs,
			}}})
			check.Equal(t, test.want, got, cmp.AllowUnexported(description{}))
		})
	}
}

// The data Secrets of two machines rendered from the same objects get identical annotations, which the cache stores
// once. Each status still shows the machine's own names.
func TestDataSecretAnnotationsOmitTheMachinesOwnNames(t *testing.T) {
	noted := map[string]bool{}

	for _, name := range []string{"w-1", "w-2"} {
		inputs := []machineconfig.Source{
			{Layer: machineconfig.LayerBase, Kind: machineconfig.KindCluster, Name: "c"},
			{Layer: machineconfig.LayerBase, Kind: machineconfig.KindMachine, Name: name},
			{Layer: machineconfig.LayerSystem, Kind: machineconfig.KindTalosConfig, Name: name},
			{Layer: machineconfig.LayerPool, Kind: machineconfig.KindTalosConfigPatch, Name: "w"},
		}

		annotations, err := describe(name, machineconfig.Config{Inputs: inputs}, renderInputs{})
		check.NoError(t, err)

		noted[annotations[bootstrapv1.RenderedInputsAnnotation]] = true

		want := make([]bootstrapv1.RenderedInput, len(inputs))
		for i, input := range inputs {
			want[i] = bootstrapv1.RenderedInput{Kind: input.Kind, Name: input.Name, Layer: string(input.Layer)}
		}

		got := descriptionOf(&corev1.Secret{ObjectMeta: metav1.ObjectMeta{Name: name, Annotations: annotations}}).inputs
		check.Equal(t, want, got)
	}

	check.Equal(t, 1, len(noted))
}

func longest(i *bootstrapv1.RenderedInput) {
	i.Kind = strings.Repeat("k", maxKind)
	i.Name = strings.Repeat("ä", maxName)
	i.Layer = strings.Repeat("l", maxLayer)
}
