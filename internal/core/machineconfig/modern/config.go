// SPDX-License-Identifier: Apache-2.0

package modern

import (
	"bytes"
	"errors"
	"fmt"
	"slices"

	"github.com/siderolabs/talos/pkg/machinery/config/config"
	"github.com/siderolabs/talos/pkg/machinery/config/container"
	"go.yaml.in/yaml/v4"

	"github.com/maesh-dev/ichor/internal/core/machineconfig/merge"
	"github.com/maesh-dev/ichor/internal/core/text/yamlsyntax"
)

// Move moves the sections of a complete config to their documents, except those with a setting that has no equivalent.
func Move(merged *merge.Config, sections []Section, observer merge.Observer) error {
	machine, _ := merge.Legacy(merged.Documents())
	controlPlane := machine.Type().IsControlPlane()

	legacy, err := legacyOf(merged)
	if err != nil {
		return err
	}

	for _, section := range sections {
		var moved Moved

		implied := section.impliedFor(merged, legacy, controlPlane)
		if implied == "" && !section.In(legacy) {
			continue
		}

		rest := yamlsyntax.Clone(legacy)
		lacksRequired := slices.ContainsFunc(section.fields, func(each field) bool { return each.required && yamlsyntax.Find(legacy, each.from) == nil })

		if lacksRequired || section.Take(rest, &moved) != nil {
			continue
		}

		legacy = rest

		if err := section.replace(merged, implied, moved, observer); err != nil {
			return fmt.Errorf("move the %s settings to their documents: %w", section.Name, err)
		}
	}

	return nil
}

// DropControlPlaneDocuments removes the documents that Talos rejects on a worker, which ignores their legacy form.
func DropControlPlaneDocuments(merged *merge.Config) error {
	documents := merged.Documents()
	if machine, _ := merge.Legacy(documents); machine.Type().IsControlPlane() {
		return nil
	}

	var errs []error

	for _, document := range documents {
		if _, only := document.(container.ControlplaneOnlyConfig); only {
			_, err := merged.Delete(merge.IDOf(document), "", nil)
			errs = append(errs, err)
		}
	}

	return errors.Join(errs...)
}

// legacyOf returns the YAML of the legacy document, which comes first in an encoded config.
func legacyOf(merged *merge.Config) (*yaml.Node, error) {
	var root yaml.Node

	encoded, err := merged.Encode()
	if err != nil {
		return nil, err
	}

	if yaml.NewDecoder(bytes.NewReader(encoded)).Decode(&root) != nil {
		return nil, errors.New("the encoded config is not valid YAML")
	}

	return root.Content[0], nil
}

// impliedFor returns the YAML documents that spell out the defaults which Talos assumes for the legacy section. It
// returns "" if there are none, or if the config already has the section's document.
func (s Section) impliedFor(merged *merge.Config, legacy *yaml.Node, controlPlane bool) string {
	hasDocument := slices.ContainsFunc(merged.Documents(), func(each config.Document) bool { return merge.IDOf(each) == idOf(s.kind) })

	switch {
	case hasDocument:
		return ""
	case controlPlane && s.ofControlPlane != "":
		return s.ofControlPlane
	case s.In(legacy):
		return s.implied
	default:
		return ""
	}
}

// replace applies the implied and the moved documents and deletions to merged, and then deletes the legacy section.
func (s Section) replace(merged *merge.Config, implied string, moved Moved, observer merge.Observer) error {
	var errs []error

	apply := func(patch *merge.Patch, err error) {
		if err == nil {
			err = merged.Apply(patch, observer)
		}

		errs = append(errs, err)
	}

	remove := func(id merge.ID, pointer string) {
		_, err := merged.Delete(id, pointer, observer)
		errs = append(errs, err)
	}

	earlier := merged.Documents()

	if implied != "" {
		apply(merge.Load([]byte(implied)))
	}

	for _, document := range moved.Documents {
		// Talos prefers a document to the legacy form, so an existing one is merged last.
		existing := slices.IndexFunc(earlier, func(each config.Document) bool { return merge.IDOf(each) == document.ID })
		if existing >= 0 {
			remove(document.ID, "")
		}

		apply(document.patch())

		if existing >= 0 {
			apply(merge.Build(earlier[existing]))
		}
	}

	for _, deletion := range moved.Deletions {
		remove(deletion.ID, deletion.Pointer)
	}

	for _, pointer := range s.pointers() {
		if !isReference(pointer) {
			remove(merge.ID{Kind: merge.LegacyKind}, pointer)
		}
	}

	return errors.Join(errs...)
}

func (d Document) patch() (*merge.Patch, error) {
	document := Mapping("apiVersion", "v1alpha1", "kind", d.ID.Kind)
	document.Content = append(document.Content, d.Content.Content...)

	encoded, err := yaml.Marshal(document)
	if err != nil {
		return nil, fmt.Errorf("%s cannot be encoded", d.ID)
	}

	return merge.Load(encoded)
}
