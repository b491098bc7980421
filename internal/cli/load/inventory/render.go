// SPDX-License-Identifier: Apache-2.0

package inventory

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/cli/load/manifest"
	"github.com/maesh-dev/ichor/internal/controller/inputs"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
	"github.com/maesh-dev/ichor/internal/core/machineconfig/rules"
	"github.com/maesh-dev/ichor/internal/core/secrets"
)

// Renderer renders the configs of a set's machines. It is not safe for concurrent use.
type Renderer struct {
	set     *manifest.Set
	patches map[string][]*machineconfig.Patch

	// bundles are shared with the other side of a comparison. ownBundles were read from this one.
	bundles, ownBundles map[manifest.Ref]*bundle

	// Samples supplies what a controller assigns later: the endpoint and IPAM addresses. Result.Samples lists them.
	Samples bool

	// AllowMissing implies Samples, and allows placeholders for absent objects such as Secrets. Result.Missing lists them.
	AllowMissing bool

	// Stored treats files as objects that a cluster has already accepted.
	Stored bool

	// Proposed treats files as a change under review; see machineconfig.Input.
	Proposed bool

	// FirstInstall checks each machine that has no bootstrap data yet as the controller would. It has no effect on files:
	// they show neither which machines exist nor what those run, and the controller decides by both.
	FirstInstall bool

	// Placeholders keeps the documents that refer to a missing object, if Talos accepts a sample. It needs AllowMissing.
	Placeholders bool

	// counterpart is the other side of a comparison. It supplies the Secrets and ConfigMaps that only it has.
	counterpart *manifest.Set

	// previous is the last config that rendered. The next one probably shares most documents with it.
	previous machineconfig.Config
	running  *machineconfig.RunningCache
}

// Result is the rendered config of a machine.
type Result struct {
	machineconfig.Config

	// Input is what the config was rendered from. It holds secrets.
	Input machineconfig.Input

	// ClusterConfig that targets the machine's Cluster, or nil.
	ClusterConfig *bootstrapv1.TalosClusterConfig

	// ThrowawayBundle is true if the secrets bundle was generated only for this output.
	ThrowawayBundle bool

	// Samples lists the values that the real config will not have.
	Samples []Sample

	// Missing lists the placeholders used, and why.
	Missing []MissingInput

	// Unread identifies what the config lacks: each missing object, with the digest of its encrypted form, and each
	// omitted document. If it differs between two results, so may the real configs.
	Unread []string

	// Awaited identifies the documents that were left out because the machine has no host yet.
	Awaited []string

	// Omitted is a missing object for whose lack a whole document was left out, or the zero value.
	Omitted machineconfig.ObjectKey

	bundle *secrets.Bundle
}

// MissingInput describes a placeholder for something missing from the input.
type MissingInput struct {
	Ref     manifest.Ref
	Field   string
	Message string

	// Object is what Ref refers to, if that is a Secret or a ConfigMap.
	Object machineconfig.ObjectKey
}

// NewRenderer returns a Renderer for the set's machines.
func NewRenderer(set *manifest.Set) *Renderer {
	r := &Renderer{set: set, patches: map[string][]*machineconfig.Patch{}, bundles: map[manifest.Ref]*bundle{}, ownBundles: map[manifest.Ref]*bundle{}}
	r.running = machineconfig.NewRunningCache()

	for _, patch := range set.TalosConfigPatches {
		r.patches[patch.Namespace] = append(r.patches[patch.Namespace], machineconfig.ParsePatch(patch))
	}

	return r
}

// NewPreviewRenderer returns a Renderer for objects that a cluster has accepted. It needs no Secrets.
func NewPreviewRenderer(set *manifest.Set) *Renderer {
	r := NewRenderer(set)
	r.AllowMissing = true
	r.Placeholders = true
	r.Stored = true

	return r
}

// Pair makes two renderers share secrets bundles and referenced objects, so that placeholders cause no difference.
func (r *Renderer) Pair(other *Renderer) {
	r.bundles = other.bundles
	r.counterpart, other.counterpart = other.set, r.set
}

// AllPatches returns the parsed patches by namespace.
func (r *Renderer) AllPatches() map[string][]*machineconfig.Patch { return r.patches }

// Render renders the config of one machine, and with provenance the source of each value. With Samples or AllowMissing,
// examples stand in for an unassigned endpoint and addresses. machineconfig.Errors splits the error.
func (r *Renderer) Render(subject *Subject, provenance bool) (Result, error) {
	result, err := r.renderWithSamples(subject, provenance)
	if err == nil {
		r.previous = result.Config
	}

	return result, err
}

func (r *Renderer) render(subject *Subject, provenance bool) (Result, error) {
	namespace := subject.Ref.Namespace
	settings := inputs.Settings{
		ClusterConfigs: manifest.In(r.set.TalosClusterConfigs, namespace), Storages: manifest.In(r.set.TalosStorages, namespace), Patches: r.patches[namespace],
	}

	cluster := subject.Cluster
	owner := &metav1.ObjectMeta{Name: subject.Machine.Name}
	observed := settings.Observe(inputs.Subject{TalosConfig: subject.TalosConfig, Cluster: cluster, Owner: owner, Machine: subject.Machine}, subject.controlPlanes)
	result := Result{ClusterConfig: observed.ClusterConfig}

	if err := observed.Err(); err != nil {
		return result, err
	}

	bundle, err := r.bundleOf(subject, observed.ClusterConfig)
	if err != nil {
		return result, err
	}

	contract, err := observed.Contract(bundle.contract.String())
	if err != nil {
		return result, err
	}

	if err = bundle.prepare(contract); err != nil {
		return result, err
	}

	result.ThrowawayBundle = bundle.throwaway
	result.bundle = bundle.content

	input, refs, err := r.resolve(observed, bundle, &result)
	if err != nil {
		return result, err
	}

	input.Bundle = bundle.content
	input.Rotation = bundle.rotation
	input.Contract = contract
	input.NewerRules = rules.NewerThan(bundle.knownRules)
	input.Provenance = provenance
	input.Previous = r.previous
	input.Running = subject.Running
	input.RunningCache = r.running
	input.Machines = subject.Machines
	input.Strict = !r.set.Live && !r.Stored
	input.Proposed = r.Proposed && !r.set.Live
	input.Descriptive = !input.Proposed

	if r.AllowMissing {
		input = withoutAwaited(input, &result)
	}

	render := machineconfig.Render
	if r.FirstInstall && subject.isNew && r.set.Live {
		render = func(input machineconfig.Input) (machineconfig.Config, error) {
			return observed.RenderNew(input, func() ([]inputs.Member, error) { return membersOf(r.set, cluster), nil })
		}
	}

	err = r.renderWithPlaceholders(render, input, refs, &result)
	result.Input.Previous = result.Config

	return result, err
}
