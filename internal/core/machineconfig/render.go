// SPDX-License-Identifier: Apache-2.0

package machineconfig

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"

	machineryconfig "github.com/siderolabs/talos/pkg/machinery/config"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/maesh-dev/ichor/internal/core/apiendpoint"
	"github.com/maesh-dev/ichor/internal/core/machineconfig/merge"
	"github.com/maesh-dev/ichor/internal/core/machineconfig/rules"
	"github.com/maesh-dev/ichor/internal/core/machineconfig/values"
	"github.com/maesh-dev/ichor/internal/core/version"
)

// Config is a rendered and validated machine config.
type Config struct {
	// Bytes are the YAML documents that the node receives, without comments. They contain the cluster's secrets.
	Bytes []byte

	// Hash is the SHA-256 of Bytes, in hex.
	Hash string

	// Contract is the config format.
	Contract version.Contract

	// Inputs are the objects that contributed, in order.
	Inputs []Source

	// Warnings describe what is allowed but probably unintended. They name the object and field, and contain no secrets.
	Warnings []string

	// Warned lists the warnings that come from validation rules.
	Warned []Warned

	// Provenance records what set each value. It is nil unless Input.Provenance is set.
	Provenance *Provenance

	merged  *merge.Config
	patches []*Patch

	// node is what the config was validated for.
	node nodeState
}

// nodeState is the part of an Input that changes along a node's upgrade path.
type nodeState struct {
	talos, kubernetes string
	running           []byte
}

// IsFor reports whether the config's Input gives this config with the versions and the running config too.
func (c Config) IsFor(talos version.Talos, kubernetes string, running []byte) bool {
	sameVersions := c.node.talos == talos.String() && c.node.kubernetes == kubernetes

	return c.merged != nil && sameVersions && len(running) > 0 && bytes.Equal(c.node.running, running)
}

// Warned is a rule that warns about an object. The source is zero if no single object is responsible.
type Warned struct {
	Rule   rules.ID
	Source Source

	// Text is the entry of Config.Warnings.
	Text string
}

// edit is one change that an object makes to the config.
type edit struct {
	source  Source
	touches []merge.ID
	apply   func(*merge.Config, merge.Observer) error

	// patch is nil for an edit of the system layer.
	patch *Patch
	// deletes is set for a deletion.
	deletes bool
	// emptied are the pointers that the edit sets to an empty string.
	emptied []string
	// fields are the strings that the edit has taken values for.
	fields []values.Field
}

// Render builds and validates the config of one machine. The same Input always produces the same bytes. On failure, the
// error wraps one or more Errors, unless the caller omitted a required input.
func Render(in Input) (Config, error) {
	config, err := renderConfig(&in)

	if len(config.Warnings) > 0 && len(in.References.objects) > 0 {
		hidden := in.References.replacer(in.Patches)
		for i, warning := range config.Warnings {
			config.Warnings[i] = hidden.Replace(warning)
		}

		for i, warned := range config.Warned {
			config.Warned[i].Text = hidden.Replace(warned.Text)
		}
	}

	return config, in.References.hide(err, in.Patches)
}

func renderConfig(in *Input) (Config, error) {
	r, err := prepare(in)
	if err != nil {
		return Config{}, err
	}

	// The provenance refers to the input, and must not keep a chain of earlier configs alive.
	r.previous = in.Previous.merged
	in.Previous = Config{}

	merged, provenance, err := r.mergeLayers()
	if err != nil {
		return Config{}, err
	}

	r.warnOfDeletedSettings()
	r.warnOfMissingInstaller(merged)
	r.warnOfUnsuitableInstaller(merged)

	if err = r.check(merged); err != nil {
		return Config{}, err
	}

	encoded, err := merged.Encode()
	if err != nil {
		return Config{}, fmt.Errorf("encode the config: %w", err)
	}

	if err = r.checkSize(encoded); err != nil {
		return Config{}, err
	}

	r.warnings = append(r.warnings, infrastructureWarnings(in.Cluster, merged, in.Machine, len(encoded))...)
	hash := sha256.Sum256(encoded)

	return Config{
		Bytes:      encoded,
		Hash:       hex.EncodeToString(hash[:]),
		Contract:   in.Contract,
		Inputs:     r.inputs(),
		Warnings:   r.warnings,
		Warned:     r.warned,
		Provenance: provenance,
		merged:     merged,
		patches:    r.patches,
		node:       nodeState{r.talosVersion(), in.Machine.KubernetesVersion, in.Running},
	}, nil
}

// Unvalidated returns the documents that Render would validate, even for versions that Ichor does not support. Use it
// only to compare configs. The result holds secrets.
func Unvalidated(in Input) ([]byte, error) {
	in.anyVersion = true

	r, err := prepare(&in)
	if err != nil {
		return nil, in.References.hide(err, in.Patches)
	}

	merged, _, err := r.mergeLayers()
	if err != nil {
		return nil, in.References.hide(err, in.Patches)
	}

	return merged.Encode()
}

// Masked returns the config with every secret masked, for display.
func (c Config) Masked() ([]byte, error) { return c.merged.EncodeMasked() }

type render struct {
	in       *Input
	settings talosSettings
	provider machineryconfig.Provider
	edits    []edit
	patches  []*Patch
	warnings []string
	warned   []Warned

	// previous is the config of Input.Previous, or nil.
	previous *merge.Config

	// machine is the context for the validation rules.
	machine rules.Machine

	// referenced are the Secrets and ConfigMaps that patches refer to.
	referenced []Source

	// documents is spec.talos.configDocuments of the TalosClusterConfig.
	documents version.Contract

	// userHostname is set if a patch contains a HostnameConfig.
	userHostname bool

	// hadVIP is set if the endpoint was a virtual IP of the config after any edit.
	hadVIP bool
}

// prepare generates the base config and collects the edits to apply to it.
func prepare(in *Input) (*render, error) {
	if in.Bundle == nil {
		return nil, errors.New("the secrets bundle is missing")
	}

	if len(SecretNames(in.ClusterConfig)) > 0 && !in.Credentials.resolved {
		return nil, errors.New("the Secrets that the TalosClusterConfig refers to have not been resolved")
	}

	settings, err := settingsFor(in.ClusterConfig, in.Machine.Labels)
	if err != nil {
		return nil, err
	}

	r := &render{in: in, settings: settings}

	if err = r.checkVersions(); err != nil && !in.anyVersion {
		return nil, err
	}

	if r.provider, err = Base(in); err != nil {
		return nil, err
	}

	layer := &system{in: in}
	if err = layer.collect(settings); err != nil {
		return nil, err
	}

	r.warnings = layer.warnings

	for _, each := range layer.contributions {
		e, err := each.edit()
		if err != nil {
			return nil, err
		}

		r.edits = append(r.edits, e)
	}

	if r.patches, err = selectPatches(in); err != nil {
		return nil, err
	}

	if err = r.checkPatches(); err != nil {
		return nil, err
	}

	if err = r.checkReferences(); err != nil {
		return nil, err
	}

	r.warnings = append(r.warnings, crossClusterReferenceWarnings(in)...)

	if err = r.addDocumentsEdit(); err != nil {
		return nil, err
	}

	err = r.addPatches(r.patches)
	r.addEndpointSANs()
	r.addPermanentTaints()

	return r, err
}

func (c contribution) edit() (edit, error) {
	if c.remove != nil {
		return deletionEdit(c.source, c.remove.id, c.remove.pointer), nil
	}

	built, err := merge.Build(c.document)
	if err != nil {
		return edit{}, renderError(c.source, "", err)
	}

	return mergeEdit(c.source, built), nil
}

func deletionEdit(source Source, id merge.ID, pointer string) edit {
	return edit{source: source, touches: []merge.ID{id}, deletes: true, apply: func(merged *merge.Config, observer merge.Observer) error {
		_, err := merged.Delete(id, pointer, observer)

		return err
	}}
}

func mergeEdit(source Source, patch *merge.Patch) edit {
	return edit{
		source:  source,
		touches: patch.IDs(),
		apply:   func(merged *merge.Config, observer merge.Observer) error { return merged.Apply(patch, observer) },
	}
}

// addPatches resolves the references of the patches, and appends their documents and deletions to the edits.
func (r *render) addPatches(patches []*Patch) error {
	var errs []error

	r.edits = slices.Grow(r.edits, len(patches))

	references := r.in.References
	references.reserved = reservedNames(r.in.Cluster.Name, r.in.ClusterConfig)

	for _, patch := range patches {
		if len(patch.objects) > 0 && !r.in.References.resolved {
			return fmt.Errorf("the Secrets and ConfigMaps that TalosConfigPatch %s refers to have not been resolved", patch.object.Name)
		}

		patch = patch.resolve(references, r.in.fill)

		if patch.err != nil {
			errs = append(errs, patch.err)

			continue
		}

		r.warnings = append(r.warnings, patch.warnings...)
		r.warned = append(r.warned, patch.warned...)

		for _, object := range patch.objects {
			r.referenced = append(r.referenced, Source{Layer: patch.layer, Kind: object.Kind, Name: object.Name})
		}

		for i, document := range patch.documents {
			if document == nil {
				continue
			}

			e := mergeEdit(patch.source(documentPath(i)), document)
			r.userHostname = r.userHostname || slices.Contains(e.touches, hostnameConfig)
			e.patch = patch
			e.emptied = patch.emptied[i]
			e.fields = patch.fields[i]
			r.edits = append(r.edits, e)
		}

		for i, deletion := range patch.object.Spec.Deletions {
			e := deletionEdit(patch.source(deletionPath(i)), merge.ID{Kind: deletion.Kind, Name: deletion.Name}, deletion.Path)
			e.patch = patch
			r.edits = append(r.edits, e)
		}
	}

	return errors.Join(errs...)
}

// mergeOnce applies the edits to the base.
func (r *render) mergeOnce() (*merge.Config, *Provenance, error) {
	merged := merge.New(r.provider)

	var provenance *Provenance
	if r.in.Provenance {
		provenance = &Provenance{in: r.in, history: map[address][]Setting{}, effective: map[Source]bool{}}
	}

	for _, each := range r.edits {
		r.warnOfCleared(merged, each)

		if err := each.apply(merged, provenance.observer(each.source)); err != nil {
			return nil, nil, editError(each.source, err)
		}

		r.hadVIP = r.hadVIP || (r.in.Machine.ControlPlane && rules.HoldsVIP(merged.Documents(), apiendpoint.InUse(r.in.Cluster)))
	}

	if err := r.settle(merged); err != nil {
		return nil, nil, err
	}

	merged.Reuse(r.previous)

	if provenance != nil {
		for _, source := range r.intentionallyIneffective() {
			provenance.effective[source] = true
		}

		provenance.finish(merged)
		provenance.addValues(r.edits)
	}

	return merged, provenance, nil
}

// settle cleans up after the last edit: it completes legacy sections, and drops settings that Talos would reject.
func (r *render) settle(merged *merge.Config) error {
	return errors.Join(r.completeLegacy(merged), r.settleHostname(merged), r.settleInstall(merged), r.settleDocuments(merged))
}

// editError attributes a merge error, which names the document and field, to the edit's source.
func editError(source Source, err error) *Error {
	fault := renderError(source, "", err)

	if detail, ok := errors.AsType[*merge.Error](err); ok {
		fault.Document = detail.ID.String()
		fault.Field = detail.Pointer
		fault.Err = detail.Err
	}

	return fault
}

// inputs returns the objects behind the edits, without duplicates.
func (r *render) inputs() []Source {
	kind := r.in.Machine.Kind
	inputs := []Source{
		{Layer: LayerBase, Kind: KindCluster, Name: r.in.Cluster.Name},
		{Layer: LayerBase, Kind: kind, Name: r.in.Machine.Name},
		{Layer: LayerSystem, Kind: KindTalosConfig, Name: r.in.TalosConfig.Name},
	}

	if config := r.in.ClusterConfig; config != nil {
		inputs = append(inputs, Source{Layer: LayerSystem, Kind: KindTalosClusterConfig, Name: config.Name})

		for _, name := range SecretNames(config) {
			inputs = append(inputs, Source{Layer: LayerSystem, Kind: KindSecret, Name: name})
		}
	}

	seen := sets.New(inputs...)

	add := func(object Source) {
		if !seen.Has(object) && object.Kind != kind { // The Machine or MachinePool is already listed, in the base layer.
			seen.Insert(object)
			inputs = append(inputs, object)
		}
	}

	for _, each := range r.edits {
		add(each.source.Object())
	}

	for _, each := range r.referenced {
		add(each)
	}

	return inputs
}
