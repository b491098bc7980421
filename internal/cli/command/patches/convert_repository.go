// SPDX-License-Identifier: Apache-2.0

package patches

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/siderolabs/gen/xslices"

	"github.com/maesh-dev/ichor/internal/cli/command/modernize"
	"github.com/maesh-dev/ichor/internal/cli/console"
	"github.com/maesh-dev/ichor/internal/cli/generate/sidero"
	"github.com/maesh-dev/ichor/internal/cli/load/admission"
	"github.com/maesh-dev/ichor/internal/cli/load/input"
	"github.com/maesh-dev/ichor/internal/cli/load/manifest"
	"github.com/maesh-dev/ichor/internal/cli/load/secretsfile"
	"github.com/maesh-dev/ichor/internal/core/convert"
)

const runningClusterWarning = "do not apply or merge the result for a running cluster: that replaces its Machines, and pruning the old " +
	"TalosControlPlane deletes every control-plane Machine; hand a running cluster over with 'clusterctl ichor migrate'"

// convertRepository converts the objects of Sidero's providers among the documents. Nothing is written if one fails.
func (o *ConvertOptions) convertRepository(read []manifest.Document) error {
	options, err := o.repositoryOptions()
	if err != nil {
		return err
	}

	if err := manifest.CheckGroups(read, admission.Embedded()); err != nil {
		return console.Finding(err)
	}

	r, err := o.readRepository(read)
	if err != nil {
		return err
	}

	result, err := r.convert(options)
	if err != nil {
		return err
	}

	// If an overlay fails, retry without generating a TalosClusterConfig: an overlay that renames a Cluster or replaces
	// its patches would not do the same to that new object.
	options.KeepInstallers = true
	if len(result.faults) > 0 && len(r.overlays) > 0 {
		if plain, err := r.convert(options); err == nil && len(plain.faults) == 0 {
			o.PrintNote("the installer images stay in the patches, because a generated TalosClusterConfig would not follow " + result.faults[0].File)
			result = plain
		}
	}

	if len(result.faults) > 0 {
		o.printWarnings(result.Warnings)

		return o.printConversionErrors(result.faults)
	}

	if len(result.Secrets) > 0 {
		if err = secretsfile.WriteOnce(o.SecretsFile, result.Secrets); err != nil {
			return fmt.Errorf("write the Secrets: %w", err)
		}

		o.PrintNote("credentials are in the Secrets in " + o.SecretsFile + ": keep that file out of Git, or encrypt it, and apply it with the manifests, in their namespace; " +
			"it keeps any variables too")
	}

	console.PrintMessages(o.ErrOut, "note", xslices.Map(result.Notes, convert.Fault.String)...)
	console.PrintMessages(o.ErrOut, "warning", append(xslices.Map(result.Warnings, convert.Fault.String), runningClusterWarning)...)

	if o.Write {
		return o.writeFiles(result.files)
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

func (o *ConvertOptions) printWarnings(warnings []convert.Fault) {
	console.PrintMessages(o.ErrOut, "warning", xslices.Map(warnings, convert.Fault.String)...)
}

// warnOfUnreadFiles names the templates, scripts and other text files that address the old kinds.
func (o *ConvertOptions) warnOfUnreadFiles() {
	_, others := o.inputs().Others()

	for _, file := range others {
		data, err := manifest.Read(file, nil)
		if isText := bytes.IndexByte(data, 0) < 0; err != nil {
			o.PrintNote("a file is not searched for the old kinds: " + err.Error())
		} else if isText {
			found := sidero.Leftovers(convert.Document{File: file, Data: data})
			o.printWarnings(found[:min(len(found), 1)]) // one warning for each file
		}
	}
}

// editedFiles returns the new content of the files. Everything outside of a changed document stays as it is.
func editedFiles(documents []convert.Document, converted [][]byte) (_ modernize.Files, err error) {
	files := modernize.Files{}

	for i, document := range documents {
		old := document.Data
		if bytes.Equal(old, converted[i]) || document.File == manifest.Stdin {
			continue
		}

		if files[document.File] == nil {
			if files[document.File], err = manifest.Read(document.File, nil); err != nil {
				return nil, err
			}
		}

		if !bytes.Contains(files[document.File], old) {
			return nil, fmt.Errorf(`%s: cannot replace document %d, so no file was changed: start it on the line after a "---"`, document.File, document.Index)
		}

		files[document.File] = bytes.Replace(files[document.File], old, converted[i], 1)
	}

	return files, nil
}

func (o *ConvertOptions) writeFiles(files modernize.Files) (err error) {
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
