// SPDX-License-Identifier: Apache-2.0

package patches

import (
	"cmp"
	"errors"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/siderolabs/gen/xslices"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/validation"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/cli/console"
	"github.com/maesh-dev/ichor/internal/cli/generate/sidero"
	"github.com/maesh-dev/ichor/internal/cli/inspect/analysis"
	"github.com/maesh-dev/ichor/internal/cli/load/admission"
	"github.com/maesh-dev/ichor/internal/cli/load/input"
	"github.com/maesh-dev/ichor/internal/cli/load/manifest"
	"github.com/maesh-dev/ichor/internal/cli/load/secretsfile"
	"github.com/maesh-dev/ichor/internal/core/convert"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
	"github.com/maesh-dev/ichor/internal/core/version"
)

const (
	machineTypeWorker       = "worker"
	machineTypeControlPlane = "controlplane"
)

// Choices of the flags of convert.
var (
	ObjectFormats = []string{string(console.YAML), string(console.JSON)}
	MachineTypes  = []string{machineTypeWorker, machineTypeControlPlane}
	Layers        = []string{
		string(bootstrapv1.PatchLayerCluster), string(bootstrapv1.PatchLayerRole), string(bootstrapv1.PatchLayerPool), string(bootstrapv1.PatchLayerMachine),
	}
)

// ConvertOptions configure the convert command. The files hold Talos documents, or manifests for Sidero's providers.
type ConvertOptions struct {
	input.Options

	Name, Layer, MachineType, Node string
	SecretsFile                    string
	Allow                          []string
	NoRender, Write                bool
	Output                         console.Format

	// ContractSet is true if the user specified the Contract.
	Contract    string
	ContractSet bool

	// contract is parsed, or detected in a complete config. layerSet is true if the user specified the Layer.
	contract version.Contract
	layerSet bool
}

func (o *ConvertOptions) complete() {
	o.layerSet = o.Layer != ""

	if !o.layerSet && o.MachineType != "" {
		o.Layer = string(bootstrapv1.PatchLayerRole)
	}

	o.Layer = cmp.Or(o.Layer, string(bootstrapv1.PatchLayerCluster))

	for _, layer := range Layers {
		if strings.EqualFold(layer, o.Layer) {
			o.Layer = layer
		}
	}

	if o.Name == "" && o.Files[0] != manifest.Stdin {
		o.Name = objectNameOf(o.Files[0])
	}
}

func objectNameOf(file string) string {
	base := filepath.Base(filepath.Clean(file))
	stem := strings.ToLower(strings.TrimSuffix(base, filepath.Ext(base)))

	return strings.Trim(notInName.ReplaceAllString(stem, "-"), "-")
}

var notInName = regexp.MustCompile(`[^a-z0-9]`)

func (o *ConvertOptions) validate() error {
	if o.Name == "" {
		return errors.New("--name is required: specify the TalosConfigPatch")
	}

	if errs := validation.IsDNS1123Subdomain(o.Name); len(errs) > 0 {
		return fmt.Errorf("--name is %q: %s", o.Name, strings.Join(errs, "; "))
	}

	if errs := validation.IsDNS1123Label(o.Namespace); o.Namespace != "" && len(errs) > 0 {
		return fmt.Errorf("--namespace is %q: %s", o.Namespace, strings.Join(errs, "; "))
	}

	return o.validateChoices()
}

func (o *ConvertOptions) validateChoices() error {
	if err := cmp.Or(
		console.CheckChoice("layer", o.Layer, Layers),
		console.CheckChoice("machine-type", cmp.Or(o.MachineType, machineTypeWorker), MachineTypes),
		console.CheckChoice("output", string(o.Output), ObjectFormats),
	); err != nil {
		return err
	}

	if o.Layer == string(bootstrapv1.PatchLayerRole) && o.MachineType == "" {
		return errors.New("--machine-type is required with layer Role")
	}

	contract, err := version.ParseContract(o.Contract)
	if err != nil {
		return fmt.Errorf("--contract: %w", err)
	}

	o.contract = contract

	return secretsfile.Check(o.SecretsFile)
}

func (o *ConvertOptions) role() bootstrapv1.MachineRole {
	if o.MachineType == machineTypeControlPlane {
		return bootstrapv1.MachineRoleControlPlane
	}

	return bootstrapv1.MachineRoleWorker
}

// Run converts the files, of which there must be one or more. It prints the validated patch, or the manifests for Ichor
// if they have objects of Sidero's providers.
func (o *ConvertOptions) Run() error {
	if err := o.pipeKustomizations(); err != nil {
		return err
	}

	trimFilePrefixes(o.Files)

	if slices.ContainsFunc(o.Files, isInlinePatch) {
		return errors.New("-f takes the name of a file: write the patch to a file, or pass it on standard input with -f -")
	}

	read, err := o.inputs().Read()
	isRepository := slices.ContainsFunc(read, func(document manifest.Document) bool { return sidero.Mentioned(document.Data) })

	if isRepository || o.Write {
		o.warnOfUnreadFiles()
	}

	switch {
	case err == nil && isRepository:
		return o.convertRepository(read)
	case err == nil && o.Write:
		o.printWarnings(xslices.FlatMap(xslices.Map(read, manifest.Document.ForConversion), sidero.Leftovers))

		return errors.New("--write replaces the objects of Sidero's Talos providers, and the input has none")
	}

	o.complete()

	if err = cmp.Or(o.validate(), errors.Join(err, errors.Join(xslices.Map(read, manifest.Document.Syntax)...))); err != nil {
		return err
	}

	return o.convertPatches(xslices.Map(read, manifest.Document.ForConversion))
}

// pipeKustomizations builds the kustomizations and makes the output the standard input, as it belongs to no file.
func (o *ConvertOptions) pipeKustomizations() error {
	if len(o.Kustomizations) == 0 {
		return nil
	}

	built, err := manifest.Files{Kustomizations: o.Kustomizations}.Read()
	stream := strings.Join(xslices.Map(built, func(document manifest.Document) string { return withLineEnd(document.Data) }), "---\n")
	o.Files = []string{manifest.Stdin}
	o.In = strings.NewReader(stream)

	return err
}

func (o *ConvertOptions) inputs() manifest.Files {
	return manifest.Files{Names: o.Files, Stdin: o.In, Recursive: o.Recursive, RecursiveFlag: "-R", Note: o.PrintNote}
}

func (o *ConvertOptions) convertPatches(documents []convert.Document) (err error) {
	options := convert.Options{Name: o.Name, Namespace: o.Namespace, Layer: bootstrapv1.PatchLayer(o.Layer), Secrets: o.SecretsFile != "", Node: o.Node}
	options.Worker = o.MachineType == machineTypeWorker

	if options.Layer == bootstrapv1.PatchLayerRole {
		options.Role = o.role()
	}

	if options.Allow, err = input.ParseAllowed(o.Allow); err != nil {
		return err
	}

	if o.ContractSet {
		options.Contract = o.contract
	}

	result, err := convert.Convert(documents, options)
	if rejected, ok := errors.AsType[*convert.Error](err); ok {
		return o.printConversionErrors(rejected.Faults)
	} else if err != nil {
		return err
	}

	if result.Whole != nil {
		o.contract = result.Whole.Contract

		if err = o.applyDetectedRole(result); err != nil {
			return err
		}
	}

	if err = o.check(result); err != nil {
		return err
	}

	return o.write(result)
}

// applyDetectedRole limits the patch to the machine type of the complete config that it came from.
func (o *ConvertOptions) applyDetectedRole(result *convert.Result) error {
	role := result.Whole.Role
	if o.MachineType != "" && o.role() != role {
		return fmt.Errorf("--machine-type is %s, but the config is for role %s: remove the flag", o.MachineType, role)
	}

	o.MachineType = strings.ToLower(string(role))

	if !o.layerSet {
		result.Patch.Spec.Layer = bootstrapv1.PatchLayerRole
		result.Patch.Spec.Role = role
	}

	return nil
}

func (o *ConvertOptions) printConversionErrors(errs []convert.Fault) error {
	found := analysis.NewFindings(&manifest.Set{})

	for _, fault := range errs {
		found.Add(errorAt(fault.Place, fault.Message), "")
	}

	return o.PrintFindings(found)
}

func errorAt(place convert.Place, message string) analysis.Finding {
	finding := analysis.Finding{Severity: analysis.SeverityError, Document: place.Document, Field: place.Pointer, Message: message}
	if place.File != "" {
		finding.Location = &manifest.Location{File: place.File, Document: place.Index, Line: place.Line}
	}

	return finding
}

func warningAt(place convert.Place, message string) analysis.Finding {
	finding := errorAt(place, message)
	finding.Severity = analysis.SeverityWarning

	return finding
}

// check validates the patch as admission and rendering would, and prints the findings, followed by any notes.
func (o *ConvertOptions) check(result *convert.Result) error {
	found := analysis.NewFindings(&manifest.Set{})

	for _, warning := range result.Warnings {
		found.Add(warningAt(warning.Place, warning.Message), "")
	}

	if err := o.addAdmissionErrors(result, found); err != nil {
		return err
	}

	switch {
	case found.Count(analysis.SeverityError) > 0: // A patch that admission rejects is not rendered.
	case result.Patch.Spec.Values == bootstrapv1.Enabled:
		checkWithoutRendering(result, found)

		defer o.PrintNote("the patch takes values from its machines, so it is not rendered: check it with validate, together with its cluster")
	case o.NoRender:
		checkWithoutRendering(result, found)
	default:
		if err := renderPatchAlone(result, o.contract, o.MachineType, found); err != nil {
			return err
		}

		if found.Count(analysis.SeverityError) == 0 {
			defer o.noteLegacySettings(result)
		} else if advice, ok := o.suggestFlags(result, o.contract); ok {
			defer o.PrintNote(advice)
		} else if slices.ContainsFunc(found.All(), isMissingField) {
			defer o.PrintNote("a patch that depends on other patches or objects cannot be rendered alone: use --no-render")
		}
	}

	return o.PrintFindings(found)
}

var missingField = regexp.MustCompile(`\b(?:is|are) required\b|\bmust (?:always )?be (?:set|specified|provided)\b|\bcannot be empty\b`)

// isMissingField reports whether another patch could resolve the error by completing the document.
func isMissingField(finding *analysis.Finding) bool {
	return finding.Reason == machineconfig.ReasonValidationFailed && missingField.MatchString(finding.Message)
}

// noteLegacySettings prints a note for each legacy setting that has a replacement in the config contract.
func (o *ConvertOptions) noteLegacySettings(result *convert.Result) {
	for _, each := range result.OldForms(o.contract) {
		o.PrintNote(each.String())
	}
}

func (o *ConvertOptions) addAdmissionErrors(result *convert.Result, found *analysis.Findings) error {
	if result.Empty() {
		return nil
	}

	patch := result.Patch.DeepCopy()
	patch.Namespace = cmp.Or(patch.Namespace, metav1.NamespaceDefault) // kubectl's default

	content, err := runtime.DefaultUnstructuredConverter.ToUnstructured(patch)
	if err != nil {
		return err
	}

	rejected, err := admission.Embedded().Check(content)
	if err != nil {
		return err
	}

	for _, each := range rejected {
		place, ok := result.Find(each.Field)
		if !ok {
			each.Message = cmp.Or(each.Field, "the patch") + ": " + each.Message
		}

		found.Add(errorAt(place, each.Message), "")
	}

	return nil
}
