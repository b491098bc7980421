// SPDX-License-Identifier: Apache-2.0

package sidero

import (
	"cmp"
	"errors"
	"fmt"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v4"

	"github.com/maesh-dev/ichor/internal/core/convert"
	"github.com/maesh-dev/ichor/internal/core/machineconfig/merge"
	"github.com/maesh-dev/ichor/internal/core/text/yamlsyntax"
)

var (
	// variable matches what clusterctl, Flux and envsubst substitute, with any default value.
	variable = regexp.MustCompile(`\$\{[A-Za-z_](?:[^{}\n\\]|\{[^{}\n]*\})*\}|\$[A-Z][A-Z0-9_]+\b`)

	// placeholder matches the text that replaces a variable. It is valid in any YAML context and in an object name.
	placeholder = regexp.MustCompile(`ichorvar(\d+)x`)

	defaultValue = regexp.MustCompile(`\$\{\w+:?[-=]["']?([^}"']*)["']?\}`)
)

// variables holds the text of each variable by the number of its placeholder.
type variables []string

func (v *variables) toPlaceholders(text string) string {
	return variable.ReplaceAllStringFunc(text, func(found string) string {
		if !slices.Contains(*v, found) {
			*v = append(*v, found)
		}

		return fmt.Sprintf("ichorvar%dx", slices.Index(*v, found))
	})
}

func (v *variables) restore(text string) string {
	return placeholder.ReplaceAllStringFunc(text, func(found string) string {
		if i, err := strconv.Atoi(placeholder.FindStringSubmatch(found)[1]); err == nil && i < len(*v) {
			return (*v)[i]
		}

		return found
	})
}

// withDefaults restores the variables that have no default value, and substitutes the others.
func (v *variables) withDefaults(text string) string {
	return defaultValue.ReplaceAllString(v.restore(text), "$1")
}

// tree encodes a generated object as a YAML tree. It quotes strings that have variables, so that they stay strings even
// if a number is substituted. Talos' decoder accepted such a number in the old patches, but Kubernetes does not.
func (v *variables) tree(generated any) (*yaml.Node, error) {
	data, err := yamlsyntax.MarshalReadable(generated)
	if err != nil {
		return nil, err
	}

	parsed, err := convert.Parse(data)
	if err != nil {
		return nil, err
	}

	visit(parsed[0], nil, func(node *yaml.Node, _ []string) {
		node.Style &^= yaml.FlowStyle
		v.quote(node)
	})

	return parsed[0].Content[0], nil
}

// quote puts a scalar with a variable in single quotes, unless the variable's default value has quotes of its own.
func (v *variables) quote(node *yaml.Node) {
	hasQuotes := strings.ContainsAny(v.restore(strings.Join(placeholder.FindAllString(node.Value, -1), "")), `"'`)

	if node.Style == 0 && placeholder.MatchString(node.Value) && !hasQuotes {
		node.Style = yaml.SingleQuotedStyle
	}
}

// sample stands for a variable in a field that Talos parses, such as a number or an address.
type sample struct {
	kind  string
	path  []string
	text  string
	value any
}

var listIndex = regexp.MustCompile(`^\d+$`)

// useSamples replaces the ${VARIABLES} of an old patch that Talos could not decode, such as in a number, with temporary
// values of the right type. It records each as a sample, so that the variable can be put back.
func (t *translation) useSamples(patch *yaml.Node) {
	kind := cmp.Or(yamlsyntax.Text(patch, "/kind"), merge.LegacyKind)

	replace := func(node *yaml.Node, path []string) {
		if !placeholder.MatchString(node.Value) {
			return
		}

		// Only the Cluster can specify the endpoint, and Talos would reject a variable as its port.
		if merge.JoinPointer(path) == "/cluster/controlPlane/endpoint" {
			t.variableEndpoint = node.Value
			node.Value = "https://variable.invalid"

			return
		}

		value := convert.Sample(kind, path, node.Value, len(t.samples))

		// The new patch drops what equals the base config, so use the sample false where the base has true.
		if preset, _ := merge.New(t.base).Value(merge.ID{Kind: kind}, merge.JoinPointer(path)); value == true && preset.Reveal() == "true" {
			value = false
		}

		if value != nil {
			t.samples = append(t.samples, sample{kind, path, node.Value, value})
			_ = node.Encode(value) // Samples always encode.
		}
	}

	if !convert.IsJSONPatch(patch) {
		visit(patch, nil, replace)

		return
	}

	for _, operation := range patch.Content {
		path := merge.PointerTokens(yamlsyntax.Text(operation, "/path"))
		for i := range path {
			path[i] = listIndex.ReplaceAllString(path[i], "-")
		}

		visit(yamlsyntax.Find(operation, "/value"), path, replace)
	}
}

// restoreSamples puts the variables back into a TalosConfigPatch, in place of the sample values that stood in for them
// during the conversion. A sample that is missing or occurs twice does not show where its variable belongs.
func (v *variables) restoreSamples(patch *yaml.Node, samples []sample) error {
	var errs []error

	for _, each := range samples {
		found := each.find(patch)
		if len(found) != 1 {
			errs = append(errs, fmt.Errorf("%s: cannot keep the variable in this field: write its value, and restore the variable in the result",
				merge.JoinPointer(each.path)))

			continue
		}

		*found[0] = *yamlsyntax.Scalar(each.text)

		if _, isString := each.value.(string); isString {
			v.quote(found[0])
		}
	}

	return errors.Join(errs...)
}

func (s sample) find(patch *yaml.Node) []*yaml.Node {
	var found []*yaml.Node

	for _, document := range yamlsyntax.Items(patch, "/spec/documents") {
		if yamlsyntax.Text(document, "/kind") != s.kind {
			continue
		}

		// The last value of a document's mapping is its body.
		visit(document.Content[len(document.Content)-1], nil, func(node *yaml.Node, path []string) {
			var value any
			if slices.Equal(path, s.path) && node.Decode(&value) == nil && reflect.DeepEqual(value, s.value) {
				found = append(found, node)
			}
		})
	}

	return found
}
