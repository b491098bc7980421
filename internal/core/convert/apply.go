// SPDX-License-Identifier: Apache-2.0

package convert

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"

	jsonpatch "github.com/evanphx/json-patch/v5"
	machineryconfig "github.com/siderolabs/talos/pkg/machinery/config"
	"github.com/siderolabs/talos/pkg/machinery/config/configloader"
	"github.com/siderolabs/talos/pkg/machinery/config/configpatcher"
	"github.com/siderolabs/talos/pkg/machinery/config/container"
	"go.yaml.in/yaml/v4"

	"github.com/maesh-dev/ichor/internal/core/machineconfig/merge"
	"github.com/maesh-dev/ichor/internal/core/text/yamlsyntax"
)

// IsJSONPatch reports whether a document is a list of operations (RFC 6902).
func IsJSONPatch(root *yaml.Node) bool {
	return root.Kind == yaml.SequenceNode && slices.ContainsFunc(root.Content, func(item *yaml.Node) bool { return has(item, "op") })
}

// Apply returns a config with one Talos document or JSON patch applied as Talos' own tools would. A JSON patch applies
// to the legacy document. An error never quotes a value.
func Apply(config machineryconfig.Provider, patch *yaml.Node) (patched machineryconfig.Provider, err error) {
	// Talos' merge panics on some null items.
	defer func() {
		if recover() != nil {
			err = errors.New("cannot be applied, because Talos fails on it: remove any empty list items")
		}
	}()

	if IsJSONPatch(patch) {
		patched, err = applyOperations(config, patch)
	} else {
		patched, err = applyDocument(config, patch)
	}

	if err != nil {
		return nil, err
	}

	if legacy := patched.RawV1Alpha1(); legacy == nil || legacy.MachineConfig == nil || legacy.ClusterConfig == nil {
		return nil, errIncomplete
	}

	return patched, nil
}

func applyDocument(config machineryconfig.Provider, document *yaml.Node) (machineryconfig.Provider, error) {
	data, err := yamlsyntax.Dump(document, false)
	if err != nil {
		return nil, err
	}

	patch, err := loadAsTalos(data)
	if err != nil {
		return nil, err
	}

	// Talos' Clone shares the endpoint's URL, so the merge would change the original too.
	config = config.Clone()
	//nolint:staticcheck // The legacy document has it.
	if _, cluster := merge.Legacy(config.Documents()); cluster.ControlPlane != nil && cluster.ControlPlane.Endpoint != nil {
		cluster.ControlPlane.Endpoint.URL = new(*cluster.ControlPlane.Endpoint.URL)
	}

	return configpatcher.StrategicMerge(config, configpatcher.NewStrategicMergePatch(patch))
}

// loadAsTalos decodes a patch with Talos' loader. It replaces that loader's errors, which quote the input.
func loadAsTalos(data []byte) (machineryconfig.Provider, error) {
	provider, err := configloader.NewFromBytes(data, configloader.WithAllowPatchDelete(), configloader.WithNoValidation())
	if err == nil {
		return provider, nil
	}

	_, err = merge.Load(data)
	if detail, ok := errors.AsType[*merge.Error](err); ok {
		return nil, errorf(Place{Document: detail.ID.String(), Pointer: detail.Pointer}, "%v", detail.Err)
	}

	return nil, errors.New("is not a document that Talos can read")
}

// applyOperations applies a JSON patch to a config's legacy document, and keeps the other documents.
func applyOperations(config machineryconfig.Provider, operations *yaml.Node) (machineryconfig.Provider, error) {
	roots, err := treesOf(container.NewV1Alpha1(config.RawV1Alpha1()))
	if err != nil {
		return nil, err
	}

	data, err := json.Marshal(freeForm(roots[0]))
	if err != nil {
		return nil, err
	}

	for i, node := range operations.Content {
		operation, _ := freeForm(node).(map[string]any)

		if data, err = applyOperation(data, operation); err != nil {
			return nil, fmt.Errorf("operation %d (%s %q) does not apply to the config: check its op, path and value, and the config contract",
				i, scalarField(node, "op"), scalarField(node, "path"))
		}
	}

	if data, err = yamlsyntax.Marshal(json.RawMessage(data)); err != nil {
		return nil, err
	}

	legacy, err := loadAsTalos(data)
	if err != nil {
		return nil, err
	}

	documents := legacy.Documents()

	for _, document := range config.Documents() {
		if merge.IDOf(document).Kind != merge.LegacyKind {
			documents = append(documents, document)
		}
	}

	return container.New(documents...)
}

func applyOperation(document []byte, operation map[string]any) ([]byte, error) {
	encoded, err := json.Marshal([]any{operation})
	if err != nil {
		return nil, err
	}

	patch, err := jsonpatch.DecodePatch(encoded)
	if err != nil {
		return nil, err
	}

	// Releases of Talos differ in the empty maps and lists that they write.
	options := jsonpatch.NewApplyOptions()
	options.EnsurePathExistsOnAdd = true

	patched, err := patch.ApplyWithOptions(document, options)

	// Unlike the RFC, Talos replaces a field that does not exist.
	if errors.Is(err, jsonpatch.ErrMissing) && operation["op"] == "replace" {
		operation = maps.Clone(operation)
		operation["op"] = "add"

		return applyOperation(document, operation)
	}

	return patched, err
}
