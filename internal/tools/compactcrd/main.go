// SPDX-License-Identifier: Apache-2.0

// Command compactcrd shrinks the CRD of TalosConfigPatch that controller-gen has just written. It keeps the removed
// descriptions in a file for the CLI. Run it from the repository root.
package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"sigs.k8s.io/yaml"

	"github.com/maesh-dev/ichor/internal/codegen/compact"
)

const (
	crdFile          = "config/bootstrap/crd/bases/bootstrap.ichor.maesh.dev_talosconfigpatches.yaml"
	descriptionsFile = "config/bootstrap/crd/descriptions.json"
)

type manifest struct {
	APIVersion string                                       `json:"apiVersion"`
	Kind       string                                       `json:"kind"`
	Metadata   map[string]any                               `json:"metadata"`
	Spec       apiextensionsv1.CustomResourceDefinitionSpec `json:"spec"`
}

func main() {
	if err := run(); err != nil {
		fmt.Fprintln(os.Stderr, "compactcrd:", err)
		os.Exit(1)
	}
}

func run() error {
	content, err := os.ReadFile(crdFile)
	if err != nil {
		return err
	}

	var crd manifest
	if err = yaml.UnmarshalStrict(content, &crd); err != nil {
		return fmt.Errorf("%s: %w", crdFile, err)
	}

	removed := compact.Schema(crd.Spec.Versions[0].Schema.OpenAPIV3Schema)
	if len(removed) == 0 {
		return fmt.Errorf("%s is already compact: run make generate-crds", crdFile)
	}

	descriptions, err := json.MarshalIndent(map[string]any{crd.Spec.Names.Kind: removed}, "", "  ")
	if err != nil {
		return err
	}

	if content, err = yaml.Marshal(crd); err != nil {
		return err
	}

	return errors.Join(
		os.WriteFile(crdFile, append([]byte("---\n"), content...), 0o600),
		os.WriteFile(descriptionsFile, append(descriptions, '\n'), 0o600),
	)
}
