// SPDX-License-Identifier: Apache-2.0

package patches

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/siderolabs/gen/xslices"

	"github.com/maesh-dev/ichor/internal/cli/command/modernize"
	"github.com/maesh-dev/ichor/internal/cli/console"
	"github.com/maesh-dev/ichor/internal/cli/generate/sidero"
	"github.com/maesh-dev/ichor/internal/cli/load/input"
	"github.com/maesh-dev/ichor/internal/cli/load/manifest"
	"github.com/maesh-dev/ichor/internal/cli/load/secretsfile"
	"github.com/maesh-dev/ichor/internal/core/convert"
)

const runningClusterWarning = "do not apply or merge the result for a running cluster: that replaces its Machines, and pruning the old " +
	"TalosControlPlane deletes every control-plane Machine; hand a running cluster over with 'clusterctl ichor migrate'"

// convertRepository converts the objects of Sidero's providers among the documents. Nothing is written if one of them fails.
func (o *ConvertOptions) convertRepository(read []manifest.Document) error {
	options, err := o.repositoryOptions()
	if err != nil {
		return err
	}

	kustomizations, err := o.readKustomizations()
	if err != nil {
		return err
	}

	documents := xslices.Map(slices.Concat(read, kustomizations), documentOf)

	result, err := sidero.Convert(documents, options)
	if rejected, ok := errors.AsType[*convert.Error](err); ok {
		return o.printConversionErrors(rejected.Faults)
	}

	if err != nil {
		return err
	}

	if len(result.Secrets) > 0 {
		if err = secretsfile.WriteOnce(o.SecretsFile, result.Secrets); err != nil {
			return fmt.Errorf("write the Secrets: %w", err)
		}

		o.PrintNote("credentials are in the Secrets in " + o.SecretsFile + ": keep that file out of Git, or encrypt it, and apply it with the manifests; " +
			"it keeps any variables too")
	}

	console.PrintMessages(o.ErrOut, "note", xslices.Map(result.Notes, convert.Fault.String)...)
	console.PrintMessages(o.ErrOut, "warning", append(xslices.Map(result.Warnings, convert.Fault.String), runningClusterWarning)...)

	if o.Write {
		return o.replaceDocuments(documents, result.Documents)
	}

	_, err = fmt.Fprint(o.Out, strings.Join(xslices.Map(result.Documents[:len(read)], withLineEnd), "---\n"))

	return err
}

func withLineEnd(document []byte) string { return strings.TrimSuffix(string(document), "\n") + "\n" }

func (o *ConvertOptions) repositoryOptions() (options sidero.Options, err error) {
	if cmp.Or(o.Name, o.Namespace, o.Layer, o.MachineType, o.Node) != "" || o.NoRender || o.Output != console.YAML {
		return options, errors.New("the input has objects of Sidero's Talos providers, which specify their own names and roles: " +
			"remove --name, --namespace, --layer, --machine-type, --node, --no-render and --output")
	}

	if o.Write && slices.Contains(o.Files, manifest.Stdin) {
		return options, errors.New("--write cannot replace standard input: remove the flag, and redirect the output")
	}

	o.complete()

	if err = o.validateChoices(); err != nil {
		return options, err
	}

	if o.ContractSet {
		options.Contract = o.contract
	}

	options.Secrets = o.SecretsFile != ""
	options.Allow, err = input.ParseAllowed(o.Allow)

	return options, err
}

// readKustomizations returns those in the input directories, because their patches can select the old kinds.
func (o *ConvertOptions) readKustomizations() ([]manifest.Document, error) {
	var (
		documents []manifest.Document
		errs      []error
	)

	for _, name := range o.Files {
		if info, err := os.Stat(name); err != nil || !info.IsDir() {
			continue
		}

		errs = append(errs, fs.WalkDir(os.DirFS(name), ".", func(relative string, entry fs.DirEntry, err error) error {
			switch {
			case err != nil || relative == ".":
				return err
			case entry.IsDir() && !o.Recursive:
				return fs.SkipDir
			case entry.IsDir() || !manifest.IsKustomization(relative):
				return nil
			}

			file := filepath.Join(name, relative)
			data, err := manifest.Read(file, nil)
			documents = append(documents, manifest.Split(file, data)...)

			return err
		}))
	}

	return documents, errors.Join(errs...)
}

// replaceDocuments edits the files. Everything outside of a changed document stays as it is.
func (o *ConvertOptions) replaceDocuments(documents []convert.Document, converted [][]byte) (err error) {
	files := modernize.Files{}

	for i, document := range documents {
		old := bytes.TrimLeft(document.Data, "\n")
		if bytes.Equal(old, converted[i]) {
			continue
		}

		if files[document.File] == nil {
			if files[document.File], err = manifest.Read(document.File, nil); err != nil {
				return err
			}
		}

		if !bytes.Contains(files[document.File], old) {
			return fmt.Errorf(`%s: cannot replace document %d, so no file was changed: start it on the line after a "---"`, document.File, document.Index)
		}

		files[document.File] = bytes.Replace(files[document.File], old, converted[i], 1)
	}

	if err = files.Write(); err != nil {
		return err
	}

	for _, name := range slices.Sorted(maps.Keys(files)) {
		if _, err = fmt.Fprintln(o.Out, "Converted", name); err != nil {
			return err
		}
	}

	return nil
}
