// SPDX-License-Identifier: Apache-2.0

package kustomize

import (
	"bytes"
	"cmp"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"sigs.k8s.io/kustomize/api/konfig"
	"sigs.k8s.io/kustomize/api/types"
	sigsyaml "sigs.k8s.io/yaml"

	"github.com/maesh-dev/ichor/internal/core/text/yamlsyntax"
)

// IsKustomization reports whether a file has a name that kustomize looks for.
func IsKustomization(file string) bool {
	return slices.Contains(konfig.RecognizedKustomizationFileNames(), filepath.Base(file))
}

// In returns the kustomization of a directory, or "".
func In(directory string) string {
	for _, name := range konfig.RecognizedKustomizationFileNames() {
		if _, err := os.Stat(filepath.Join(directory, name)); err == nil {
			return filepath.Join(directory, name)
		}
	}

	return ""
}

// Input is a local file that a kustomization reads.
type Input struct {
	File string
	Data []byte

	// Edits is true if the file can change other objects, as a patch or a kustomization does.
	Edits bool
}

// Inputs returns a kustomization and the readable files that it leads to, even if it cannot be built. It returns none
// for a Component, which is built only as a part of others.
func Inputs(kustomization string) []Input {
	var (
		inputs []Input
		add    func(file string, edits bool)
	)

	seen := map[string]bool{}

	add = func(file string, edits bool) {
		data, err := os.ReadFile(file)
		if err != nil || seen[Resolved(file)] {
			return
		}

		seen[Resolved(file)] = true
		inputs = append(inputs, Input{file, data, edits || IsKustomization(file)})

		for _, each := range referencesIn(file, data) {
			target := filepath.Join(filepath.Dir(file), each.target)
			add(cmp.Or(In(target), target), slices.Contains(patchFields, each.field))
		}
	}

	add(kustomization, true)

	var head struct{ Kind string }
	if len(inputs) > 0 && unmarshal(inputs[0].Data, &head) && head.Kind == types.ComponentKind {
		return nil
	}

	return inputs
}

// unmarshal decodes YAML, and reports whether that succeeded. It drops the error, because the build reports it.
func unmarshal(data []byte, into any) bool {
	return yamlsyntax.CheckAliases(data) == nil && sigsyaml.Unmarshal(data, into) == nil
}

// reference is a path or a URL. Its field is in lowercase, because kustomize ignores the case.
type reference struct{ field, target string }

// isPlainPath reports whether the target is certainly a relative file name, and so is safe to print. Inline text may
// hold a secret, and the path in a patch may instead locate a value in an object.
func (r reference) isPlainPath() bool {
	return slices.Contains(otherFields, r.field) && !strings.ContainsAny(r.target, ":=") && !filepath.IsAbs(r.target)
}

var (
	// These fields name files, in a kustomization or in the configuration of a built-in transformer or generator.
	patchFields = []string{"path", "paths", "patchesstrategicmerge", "transformers"}
	otherFields = []string{"resources", "bases", "components", "crds", "configurations", "generators", "validators", "files", "envs", "env", "targetfilepath"}

	// textFields are maps with keys that the user chooses.
	textFields = []string{"annotations", "commonannotations"}

	separator = regexp.MustCompile(`(?m)^---\s`)

	// remote matches what kustomize downloads or clones. A generator's file may follow a key.
	remote = regexp.MustCompile(`(?i)^([^=\n]*=)?https?:|^(git::|(ssh|file)://|github\.com[/:]|[a-z][a-z0-9-]*@.*[/:])`)
)

func referencesIn(file string, data []byte) (found []reference) {
	isKustomization := IsKustomization(file)
	if !isKustomization && !bytes.Contains(data, []byte(konfig.BuiltinPluginApiVersion)) {
		return nil
	}

	for _, document := range separator.Split(string(data), -1) {
		// Kustomize uses the same decoder, and reports a syntax error.
		var content any
		if unmarshal([]byte(document), &content) {
			found = append(found, referencesBelow("", content, isKustomization)...)
		}
	}

	return found
}

// referencesBelow returns the paths and URLs in a value. They count only in a kustomization or a built-in plugin.
func referencesBelow(field string, value any, configuresKustomize bool) (found []reference) {
	switch value := value.(type) {
	case string:
		if configuresKustomize && (slices.Contains(patchFields, field) || slices.Contains(otherFields, field)) {
			// A transformer may be written in place of its file.
			return append(referencesIn("", []byte(value)), reference{field, value})
		}
	case []any:
		for _, item := range value {
			found = append(found, referencesBelow(field, item, configuresKustomize)...)
		}
	case map[string]any:
		if slices.Contains(textFields, field) {
			return nil
		}

		isBuiltin := value["apiVersion"] == konfig.BuiltinPluginApiVersion
		for _, key := range slices.Sorted(maps.Keys(value)) {
			found = append(found, referencesBelow(strings.ToLower(key), value[key], configuresKustomize || isBuiltin)...)
		}
	}

	return found
}
