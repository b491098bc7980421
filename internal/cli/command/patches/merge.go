// SPDX-License-Identifier: Apache-2.0

package patches

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/siderolabs/gen/xslices"
	"github.com/siderolabs/talos/pkg/machinery/config/config"
	"github.com/siderolabs/talos/pkg/machinery/config/container"
	"k8s.io/cli-runtime/pkg/genericiooptions"

	"github.com/maesh-dev/ichor/internal/cli/console"
	"github.com/maesh-dev/ichor/internal/cli/load/manifest"
	"github.com/maesh-dev/ichor/internal/core/machineconfig/merge"
)

// MergeOptions configure the patch command.
type MergeOptions struct {
	genericiooptions.IOStreams

	// Base and Patches are file names.
	Base    string
	Patches []string
}

// masked matches the masked values in render output. Merging them would produce an unusable config.
var masked = regexp.MustCompile(`(?m)^[^#\n]*[:-] +['"]?` + regexp.QuoteMeta(merge.Mask) + `['"]?\s*$`)

func (o *MergeOptions) validate() error {
	if o.Base == "" {
		return errors.New("-f is required: specify the config to patch")
	}

	if len(o.Patches) == 0 {
		return errors.New("-p is required: specify at least one patch")
	}

	names := append([]string{o.Base}, o.Patches...)
	if slices.ContainsFunc(names, isInlinePatch) {
		return errors.New("-p takes the name of a file: write the patch to a file, or pass it on standard input with -p -")
	}

	if stdin := xslices.Filter(names, func(name string) bool { return name == manifest.Stdin }); len(stdin) > 1 {
		return errors.New("standard input was specified more than once")
	}

	return nil
}

// trimFilePrefixes strips the "@" with which talosctl marks a file name.
func trimFilePrefixes(names []string) {
	for i, name := range names {
		names[i] = strings.TrimPrefix(name, "@")
	}
}

// isInlinePatch recognizes a patch that was passed in place of a file name, which talosctl accepts.
func isInlinePatch(name string) bool {
	return strings.Contains(name, "\n") || strings.HasPrefix(name, "[") || strings.HasPrefix(name, "{")
}

// Run prints the base config with the patches applied.
func (o *MergeOptions) Run() error {
	trimFilePrefixes(o.Patches)

	if err := o.validate(); err != nil {
		return err
	}

	merged, err := o.readBase()
	if err != nil {
		return err
	}

	for _, name := range o.Patches {
		data, err := o.read(name)
		if err != nil {
			return err
		}

		patch, err := merge.Load(data)
		if err == nil {
			err = merged.Apply(patch, nil)
		}

		if err != nil {
			return inFile(name, err)
		}
	}

	if _, err = merged.Provider(); err != nil {
		return console.Finding(fmt.Errorf("the result is not a valid Talos config: %w", err))
	}

	encoded, err := encodePartial(merged)
	if err != nil {
		return console.Finding(err)
	}

	_, err = o.Out.Write(encoded)

	return err
}

// readBase parses the base config as strictly as a patch, so that its errors are located too.
func (o *MergeOptions) readBase() (*merge.Config, error) {
	data, err := o.read(o.Base)
	if err != nil {
		return nil, err
	}

	if len(manifest.Split(o.Base, data)) == 0 {
		return nil, inFile(o.Base, errors.New("the config to patch is empty: want at least one Talos document"))
	}

	loaded, err := merge.Load(data)
	if err != nil {
		return nil, inFile(o.Base, err)
	}

	var documents []config.Document

	seen := map[merge.ID]int{}

	for _, document := range loaded.Documents() {
		if len(document.Deletions) > 0 {
			return nil, inFile(o.Base, &merge.Error{Index: document.Index, ID: document.ID, Err: errors.New("$patch has no meaning in the config to patch: remove it")})
		}

		if first, twice := seen[document.ID]; twice {
			return nil, inFile(o.Base, &merge.Error{
				Index: document.Index, ID: document.ID, Err: fmt.Errorf("document %d has the same kind and name: remove one", first),
			})
		}

		seen[document.ID] = document.Index
		documents = append(documents, document.Document)
	}

	provider, err := container.New(documents...)
	if err != nil {
		return nil, inFile(o.Base, err)
	}

	return merge.New(provider), nil
}

func (o *MergeOptions) read(name string) ([]byte, error) {
	data, err := manifest.Read(name, o.In)
	if err != nil {
		return nil, err
	}

	if masked.Match(data) {
		return nil, inFile(name, fmt.Errorf("has masked values (%s), as render prints them: print the config with render --show-secrets", merge.Mask))
	}

	for _, document := range manifest.Split(manifest.DisplayName(name), data) {
		if err := document.Syntax(); err != nil {
			return nil, err
		}
	}

	return data, nil
}

func inFile(name string, err error) error {
	return console.Finding(fmt.Errorf("%s: %w", manifest.DisplayName(name), err))
}
