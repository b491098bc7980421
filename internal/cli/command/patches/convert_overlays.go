// SPDX-License-Identifier: Apache-2.0

package patches

import (
	"errors"
	"path/filepath"
	"slices"
	"strings"

	"github.com/siderolabs/gen/xslices"

	"github.com/maesh-dev/ichor/internal/cli/command/modernize"
	"github.com/maesh-dev/ichor/internal/cli/generate/sidero"
	"github.com/maesh-dev/ichor/internal/cli/load/kustomize"
	"github.com/maesh-dev/ichor/internal/cli/load/manifest"
	"github.com/maesh-dev/ichor/internal/core/convert"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// repository is the manifests for Sidero's providers, with the kustomizations that build them.
type repository struct {
	documents []convert.Document
	overlays  []overlay

	// inPlace is set if the files are to be replaced.
	inPlace bool
}

// overlay is a kustomization that leads to objects of the old providers.
type overlay struct {
	file   string
	inputs []kustomize.Input

	// command converts its output.
	command string
}

// conversion is a converted repository. It must not be written if it has faults.
type conversion struct {
	sidero.Result

	files  modernize.Files
	faults []convert.Fault
}

// readRepository adds the kustomizations to the documents, because their patches can select the old kinds.
func (o *ConvertOptions) readRepository(read []manifest.Document) (*repository, error) {
	r := &repository{documents: xslices.Map(read, manifest.Document.ForConversion), inPlace: o.Write}
	kustomizations, _ := o.inputs().Others()

	for _, file := range kustomizations {
		data, err := manifest.Read(file, nil)
		if err != nil {
			return nil, err
		}

		r.documents = append(r.documents, xslices.Map(manifest.Split(file, data), manifest.Document.ForConversion)...)

		if inputs := kustomize.Inputs(file); slices.ContainsFunc(inputs, func(in kustomize.Input) bool { return sidero.Mentioned(in.Data) }) {
			r.overlays = append(r.overlays, overlay{file, inputs, o.commandFor(filepath.Dir(file))})
		}
	}

	r.overlays = slices.DeleteFunc(slices.Clone(r.overlays), r.isPlainPart)

	return r, nil
}

// isPlainPart reports whether an overlay needs no comparison of its own: it patches no field of Sidero's kinds, and
// another overlay includes it. The first input of an overlay is its own kustomization.
func (r *repository) isPlainPart(part overlay) bool {
	path := kustomize.Resolved(part.file)
	isPart := func(in kustomize.Input) bool { return in.Edits && kustomize.Resolved(in.File) == path }

	return len(part.oldPatches()) == 0 && slices.ContainsFunc(r.overlays, func(whole overlay) bool { return slices.ContainsFunc(whole.inputs[1:], isPart) })
}

func (o *ConvertOptions) commandFor(directory string) string {
	var flags []string

	if o.SecretsFile != "" {
		flags = append(flags, "--secrets-file", o.SecretsFile)
	}

	if o.ContractSet {
		flags = append(flags, "--contract", o.Contract)
	}

	if len(o.Allow) > 0 {
		flags = append(flags, "--allow", strings.Join(o.Allow, ","))
	}

	return prose.ShellWords("kubectl", "kustomize", directory) + " | " + prose.ShellWords(append([]string{"clusterctl", "ichor", "convert", "-f", "-"}, flags...)...)
}

// convert converts the documents in memory, and compares the output of each overlay.
func (r *repository) convert(options sidero.Options) (*conversion, error) {
	result, err := sidero.Convert(r.documents, options)
	if rejected, ok := errors.AsType[*convert.Error](err); ok {
		return &conversion{faults: append(rejected.Faults, r.overlaysPatchedBy(rejected.Faults)...)}, nil
	}

	if err != nil {
		return nil, err
	}

	c := &conversion{Result: *result}

	if r.inPlace || len(r.overlays) > 0 {
		if c.files, err = editedFiles(r.documents, result.Documents); err != nil {
			return nil, err
		}
	}

	for _, each := range r.overlays {
		c.compare(each, options)
	}

	return c, nil
}

// overlaysPatchedBy returns the remedy for the faults that are in patch files.
func (r *repository) overlaysPatchedBy(faults []convert.Fault) (remedies []convert.Fault) {
	hasFault := func(in kustomize.Input) bool {
		return in.Edits && slices.ContainsFunc(faults, func(fault convert.Fault) bool { return filepath.Clean(fault.File) == in.File })
	}

	for _, each := range r.overlays {
		if slices.ContainsFunc(each.inputs, hasFault) {
			remedies = append(remedies, each.cannotConvert("a patch depends on its base"))
		}
	}

	return remedies
}

// compare builds an overlay before and after the conversion, and records a fault unless the outputs are equivalent.
func (c *conversion) compare(o overlay, options sidero.Options) {
	builder := kustomize.Builder{Unrestricted: true, Replaced: map[string][]byte{}}

	before, err := builder.Build(filepath.Dir(o.file))
	if err != nil {
		if cause := "its output cannot be compared, because " + err.Error(); len(o.oldPatches()) > 0 {
			c.faults = append(c.faults, o.cannotConvert(cause))
		} else {
			c.Warnings = append(c.Warnings, o.fault(cause+": build it yourself, and check the output with validate"))
		}

		return
	}

	for name, content := range c.files {
		builder.Replaced[kustomize.Resolved(name)] = content
	}

	if after, err := builder.Build(filepath.Dir(o.file)); err != nil {
		c.faults = append(c.faults, o.cannotConvert("it would no longer build"))
	} else if err = sidero.Compare(before, after, c.Secrets, options); err != nil {
		c.faults = append(c.faults, o.cannotConvert(err.Error()))
	}
}

// oldPatches returns the files whose effect depends on the fields of the old kinds.
func (o overlay) oldPatches() (files []string) {
	for _, in := range o.inputs {
		if in.Edits && sidero.EditsOldFields(in.Data) {
			files = append(files, in.File)
		}
	}

	return files
}

func (o overlay) cannotConvert(cause string) convert.Fault {
	cause = prose.JoinNonEmpty("; old fields are patched in ", cause, strings.Join(o.oldPatches(), ", "))

	return o.fault("the kustomization cannot be converted file by file, so nothing is written: " + cause + "; convert its output instead:\n" + o.command)
}

func (o overlay) fault(message string) convert.Fault {
	return convert.Fault{Place: convert.Place{File: o.file, Line: 1}, Message: message}
}
