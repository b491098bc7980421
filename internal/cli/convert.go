// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"cmp"
	"errors"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/cli-runtime/pkg/genericiooptions"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/cli/analysis"
	"github.com/maesh-dev/ichor/internal/cli/convert"
	"github.com/maesh-dev/ichor/internal/cli/manifest"
	"github.com/maesh-dev/ichor/internal/machineconfig"
	"github.com/maesh-dev/ichor/internal/version"
)

const (
	machineTypeWorker       = "worker"
	machineTypeControlPlane = "controlplane"
)

var (
	objectFormats = []string{outputYAML, outputJSON}
	machineTypes  = []string{machineTypeWorker, machineTypeControlPlane}
	patchLayers   = []string{
		string(bootstrapv1.PatchLayerCluster), string(bootstrapv1.PatchLayerRole), string(bootstrapv1.PatchLayerPool), string(bootstrapv1.PatchLayerMachine),
	}
)

type convertOptions struct {
	inputOptions
	name         string
	layer        string
	contractFlag string
	contract     version.Contract
	machineType  string
	node         string
	secretsFile  string
	noRender     bool
	format       string
	allow        []string

	// layerSet and contractSet record whether the user passed these flags.
	layerSet, contractSet bool
}

func newConvertCommand(streams genericiooptions.IOStreams) *cobra.Command {
	o := &convertOptions{inputOptions: inputOptions{IOStreams: streams}}

	command := &cobra.Command{
		Use:   "convert -f PATCH.yaml...",
		Short: "Convert Talos patches or a machine config to a TalosConfigPatch",
		Long: `Convert Talos patches or a complete machine config to a TalosConfigPatch, validate it, and print it.

PATCH is a file of Talos documents in YAML or JSON, a directory of such files, or "-" for standard input. "$patch: delete" and the
legacy machine: and cluster: sections are supported. Files are read in order. Messages count documents from 0.

A complete config (controlplane.yaml, worker.yaml, or the output of "talosctl get machineconfig" in YAML or JSON) is reduced to its
differences from Ichor's base config; its machine type and config contract are detected. If its secrets are placeholders, it is
converted without a secrets bundle.

Values that belong on the Cluster, such as the endpoint and subnets, are printed as notes. So are the spec.talos settings of the
TalosClusterConfig that replace a stock installer image. Credentials and the secrets bundle are written only to --secrets-file.
Comments are not kept. If a setting cannot be converted, the error gives its location and an alternative, and nothing is written.

To validate the patch, it is rendered for a new machine with a throwaway secrets bundle: for --machine-type, or for both types.
Use --no-render for a patch that depends on other patches.

The patch has no clusterName or clusterSelector. Until you set one, it applies only through spec.patchRefs of a TalosConfig.`,
		Example: `  clusterctl ichor convert -f patch.yaml > talosconfigpatch.yaml
  clusterctl ichor convert -f controlplane-patch.yaml --contract v1.13 --machine-type controlplane
  talosctl get machineconfig -n 192.0.2.21 -o yaml | clusterctl ichor convert -f - --name workers
  clusterctl ichor convert -f wireguard.yaml --layer Machine --name node-1 --secrets-file node-1-secret.yaml`,
		RunE: func(command *cobra.Command, args []string) error {
			o.layerSet, o.contractSet = o.layer != "", command.Flags().Changed("contract")
			o.complete(args)

			if err := o.validate(command, args); err != nil {
				return err
			}

			return o.run()
		},
	}

	flags := command.Flags()
	flags.StringArrayVarP(&o.files, "file", "f", nil, `Talos documents to convert, or "-" for standard input; may be repeated`)
	flags.StringVar(&o.name, "name", "", "name of the TalosConfigPatch, and of its Secret (default: derived from the first file name)")
	flags.StringVarP(&o.namespace, "namespace", "n", "", "namespace of the generated objects (default: none)")
	flags.StringVar(&o.layer, "layer", "", "layer of the patch: "+strings.Join(patchLayers, ", ")+" (default: Role with --machine-type, else Cluster)")
	flags.StringVar(&o.contractFlag, "contract", version.Newest().String(), "config contract to render for")
	flags.StringVar(&o.machineType, "machine-type", "", "machines to render for, and the role with layer Role: "+strings.Join(machineTypes, ", ")+" (default: both)")
	flags.StringVar(&o.node, "node", "", "node to convert, if the output of talosctl get machineconfig has several")
	flags.StringVar(&o.secretsFile, "secrets-file", "", "output file for Secrets with credentials and the secrets bundle; written with mode 0600")
	flags.StringSliceVar(&o.allow, "allow", nil, "IDs of validation rules whose errors become warnings; stored in an annotation on the patch")
	flags.BoolVar(&o.noRender, "no-render", false, "validate the documents without rendering a machine config")
	flags.StringVarP(&o.format, "output", "o", outputYAML, "output format: yaml, json")

	completeChoices(command, "layer", patchLayers)
	completeChoices(command, "machine-type", machineTypes)
	completeChoices(command, "output", objectFormats)

	return command
}

// complete strips talosctl's "@" prefix from file names and applies defaults.
func (o *convertOptions) complete(args []string) {
	o.inputOptions.complete(args)

	for i, name := range o.files {
		o.files[i] = strings.TrimPrefix(name, "@")
	}

	if o.layer == "" {
		o.layer = string(bootstrapv1.PatchLayerCluster)
		if o.machineType != "" {
			o.layer = string(bootstrapv1.PatchLayerRole)
		}
	}

	for _, layer := range patchLayers {
		if strings.EqualFold(layer, o.layer) {
			o.layer = layer
		}
	}

	if o.name == "" && len(o.files) > 0 && o.files[0] != manifest.Stdin {
		o.name = objectNameOf(o.files[0])
	}
}

// objectNameOf derives an object name from a file name.
func objectNameOf(file string) string {
	base := filepath.Base(filepath.Clean(file))
	stem := strings.ToLower(strings.TrimSuffix(base, filepath.Ext(base)))

	return strings.Trim(notInName.ReplaceAllString(stem, "-"), "-")
}

var notInName = regexp.MustCompile(`[^a-z0-9]`)

func (o *convertOptions) validate(command *cobra.Command, args []string) error {
	if len(o.files) == 0 {
		if len(args) > 0 {
			return noArguments(command, args)
		}

		return usagef("-f is required: specify the Talos documents to convert (see '%s --help')", command.CommandPath())
	}

	if slices.ContainsFunc(o.files, isInlinePatch) {
		return usagef("-f takes the name of a file: write the patch to a file, or pass it on standard input with -f -")
	}

	if o.name == "" {
		return usagef("--name is required: specify the TalosConfigPatch")
	}

	if errs := validation.IsDNS1123Subdomain(o.name); len(errs) > 0 {
		return usagef("--name is %q: %s", o.name, strings.Join(errs, "; "))
	}

	if errs := validation.IsDNS1123Label(o.namespace); o.namespace != "" && len(errs) > 0 {
		return usagef("--namespace is %q: %s", o.namespace, strings.Join(errs, "; "))
	}

	return o.validateChoices()
}

func (o *convertOptions) validateChoices() error {
	if err := cmp.Or(
		checkChoice("layer", o.layer, patchLayers),
		checkChoice("machine-type", cmp.Or(o.machineType, machineTypeWorker), machineTypes),
		checkChoice("output", o.format, objectFormats),
	); err != nil {
		return err
	}

	if o.layer == string(bootstrapv1.PatchLayerRole) && o.machineType == "" {
		return usagef("--machine-type is required with layer Role")
	}

	contract, err := version.ParseContract(o.contractFlag)
	if err != nil {
		return usagef("--contract: %w", err)
	}

	if !slices.ContainsFunc(version.Supported(), func(known version.Contract) bool { return known.String() == contract.String() }) {
		return usagef("--contract is %s: must be one of %s", contract, strings.Trim(fmt.Sprint(version.Supported()), "[]"))
	}

	o.contract = contract

	return checkSecretsFile(o.secretsFile)
}

func (o *convertOptions) role() bootstrapv1.MachineRole {
	if o.machineType == machineTypeControlPlane {
		return bootstrapv1.MachineRoleControlPlane
	}

	return bootstrapv1.MachineRoleWorker
}

func (o *convertOptions) run() error {
	documents, err := o.read()
	if err != nil {
		return err
	}

	options := convert.Options{Name: o.name, Namespace: o.namespace, Layer: bootstrapv1.PatchLayer(o.layer), Secrets: o.secretsFile != "", Node: o.node}
	if options.Layer == bootstrapv1.PatchLayerRole {
		options.Role = o.role()
	}

	if options.Allow, err = parseAllowFlag(o.allow); err != nil {
		return err
	}

	if o.contractSet {
		options.Contract = o.contract
	}

	result, err := convert.Convert(documents, options)
	if rejected, ok := errors.AsType[*convert.Error](err); ok {
		return o.printConversionErrors(rejected.Faults)
	}

	if err != nil {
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
func (o *convertOptions) applyDetectedRole(result *convert.Result) error {
	role := result.Whole.Role
	if o.machineType != "" && o.role() != role {
		return usagef("--machine-type is %s, but the config is for role %s: remove the flag", o.machineType, role)
	}

	o.machineType = strings.ToLower(string(role))

	if !o.layerSet {
		result.Patch.Spec.Layer, result.Patch.Spec.Role = bootstrapv1.PatchLayerRole, role
	}

	return nil
}

// read reads the files and checks their YAML or JSON syntax.
func (o *convertOptions) read() ([]convert.Document, error) {
	read, err := manifest.Files{Names: o.files, Stdin: o.In, Note: o.printNote}.Read()

	errs := []error{err}
	documents := make([]convert.Document, 0, len(read))

	for _, each := range read {
		if err := each.Syntax(); err != nil {
			errs = append(errs, err)

			continue
		}

		documents = append(documents, convert.Document{File: each.File, Index: each.Document, Data: each.Data, Commented: each.Commented})
	}

	return documents, errors.Join(errs...)
}

// printConversionErrors prints each distinct error, and returns errFindings.
func (o *convertOptions) printConversionErrors(errs []convert.Fault) error {
	found := analysis.NewFindings(&manifest.Set{})

	for _, fault := range errs {
		found.Add(errorAt(fault.Place, fault.Message), "")
	}

	return o.printFindings(found)
}

// errorAt returns an error finding at an input location.
func errorAt(place convert.Place, message string) analysis.Finding {
	finding := analysis.Finding{Severity: analysis.SeverityError, Document: place.Document, Field: place.Pointer, Message: message}
	if place.File != "" {
		finding.Location = &manifest.Location{File: place.File, Document: place.Index, Line: place.Line}
	}

	return finding
}

// warningAt returns a warning at an input location.
func warningAt(place convert.Place, message string) analysis.Finding {
	finding := errorAt(place, message)
	finding.Severity = analysis.SeverityWarning

	return finding
}

// check validates the patch as admission and rendering would.
func (o *convertOptions) check(result *convert.Result) error {
	found := analysis.NewFindings(&manifest.Set{})

	for _, warning := range result.Warnings {
		found.Add(warningAt(warning.Place, warning.Message), "")
	}

	if err := o.admit(result, found); err != nil {
		return err
	}

	switch {
	case found.Count(analysis.SeverityError) > 0:
	case o.noRender:
		checkWithoutRendering(result, found)
	default:
		if err := renderPatchAlone(result, o.contract, o.machineType, found); err != nil {
			return err
		}

		if found.Count(analysis.SeverityError) == 0 {
			defer o.noteLegacySettings(result)
		} else if advice, ok := o.suggestFlags(result, o.contract); ok {
			defer o.printNote(advice)
		} else if slices.ContainsFunc(found.All(), isMissingField) {
			defer o.printNote("a patch that depends on other patches or objects cannot be rendered alone: use --no-render")
		}
	}

	return o.printFindings(found)
}

// missingField matches Talos validation errors about missing fields.
var missingField = regexp.MustCompile(`\b(?:is|are) required\b|\bmust (?:always )?be (?:set|specified|provided)\b|\bcannot be empty\b`)

// isMissingField reports whether another patch could resolve the error by completing the document.
func isMissingField(finding *analysis.Finding) bool {
	return finding.Reason == machineconfig.ReasonValidationFailed && missingField.MatchString(finding.Message)
}

// noteLegacySettings prints a note for each legacy setting that has a replacement in the config contract.
func (o *convertOptions) noteLegacySettings(result *convert.Result) {
	for _, each := range result.OldForms(o.contract) {
		o.printNote(each.String())
	}
}

// admit checks the patch as the API server does.
func (o *convertOptions) admit(result *convert.Result, found *analysis.Findings) error {
	if result.Empty() {
		return nil
	}

	patch := result.Patch.DeepCopy()
	patch.Namespace = cmp.Or(patch.Namespace, metav1.NamespaceDefault) // kubectl's default

	content, err := runtime.DefaultUnstructuredConverter.ToUnstructured(patch)
	if err != nil {
		return err
	}

	rejected, err := crdRules().Check(content)
	if err != nil {
		return err
	}

	for _, each := range rejected {
		place, ok := result.Find(each.Field)
		message := each.Message

		if !ok {
			message = cmp.Or(each.Field, "the patch") + ": " + message
		}

		found.Add(errorAt(place, message), "")
	}

	return nil
}
