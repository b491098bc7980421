// SPDX-License-Identifier: Apache-2.0

package v1alpha1

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"reflect"
	"strings"

	corev1 "k8s.io/api/core/v1"
	yamlreader "k8s.io/apimachinery/pkg/util/yaml"
	kjson "sigs.k8s.io/json"
	"sigs.k8s.io/yaml"
)

// decodePod strictly validates a Pod in YAML or JSON, and returns it as JSON without adding defaults. If text is
// secret, errors never quote its values, and name its fields only after it is known to be a Pod.
func decodePod(text string, secret bool) (json.RawMessage, error) {
	content, err := oneDocument(text, "Pod")
	if err != nil {
		return nil, err
	}

	data, err := yaml.YAMLToJSONStrict(content)
	if err != nil {
		if secret {
			return nil, errors.New("is not valid YAML or JSON, or sets a field twice")
		}

		return nil, fmt.Errorf("is not valid: %w", err)
	}

	var identity struct {
		APIVersion any `json:"apiVersion"`
		Kind       any `json:"kind"`
	}

	if err := json.Unmarshal(data, &identity); err != nil || identity.APIVersion != "v1" || identity.Kind != "Pod" {
		return nil, errors.New("is not a Pod: want apiVersion v1 and kind Pod")
	}

	pod := &corev1.Pod{}

	strict, err := kjson.UnmarshalStrict(data, pod)
	if err != nil {
		// The decoder's error may quote a secret value, so it is replaced.
		return nil, fmt.Errorf("is not a Pod: %w", typeError(data, reflect.TypeFor[corev1.Pod](), ""))
	}

	if len(strict) > 0 {
		return nil, fmt.Errorf("is not a Pod: %w", errors.Join(strict...))
	}

	if err := incompletePod(pod); err != nil {
		return nil, fmt.Errorf("is not a whole Pod: %w", err)
	}

	return data, nil
}

// decodeObject converts one YAML or JSON object to JSON. Errors contain nothing from the text, which may be secret.
func decodeObject(text string) (json.RawMessage, error) {
	content, err := oneDocument(text, "YAML or JSON object")
	if err != nil {
		return nil, err
	}

	data, err := yaml.YAMLToJSONStrict(content)
	if err != nil || !bytes.HasPrefix(data, []byte("{")) {
		return nil, errors.New("must be a valid YAML or JSON object without duplicate keys")
	}

	return data, nil
}

// oneDocument returns the only non-empty YAML document in text. want describes the expected content in errors.
func oneDocument(text, want string) ([]byte, error) {
	reader := yamlreader.NewYAMLReader(bufio.NewReader(strings.NewReader(text)))

	var content []byte

	for {
		document, err := reader.Read()
		if errors.Is(err, io.EOF) {
			break
		}

		if err != nil {
			return nil, errors.New("is not valid YAML or JSON")
		}

		if empty(document) {
			continue
		}

		if content != nil {
			return nil, errors.New("holds several documents; want one " + want)
		}

		content = document
	}

	if content == nil {
		return nil, errors.New("is empty; want a " + want)
	}

	return content, nil
}

// empty reports whether a YAML document has nothing but comments.
func empty(document []byte) bool {
	for line := range bytes.Lines(document) {
		if line = bytes.TrimSpace(line); len(line) > 0 && line[0] != '#' && !bytes.Equal(line, []byte("---")) {
			return false
		}
	}

	return true
}
