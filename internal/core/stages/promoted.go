// SPDX-License-Identifier: Apache-2.0

package stages

import (
	"encoding/json"
	"fmt"
	"slices"
	"time"

	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/admission"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
	"github.com/maesh-dev/ichor/internal/core/version"
)

// Promoted is the value of PromotedAnnotation. A nil one belongs to a cluster without an earlier stage, and limits nothing.
type Promoted struct {
	State

	// Before holds what the last promotion of each object has replaced, by the name of its Run.
	Before map[string]WayBack `json:"before,omitempty"`
}

// WayBack is a state to which an object may return without waiting, until a time.
type WayBack struct {
	// Value is "" for an object that was new.
	Value string    `json:"value,omitempty"`
	Until time.Time `json:"until"`
}

// Of reads the record of a Cluster.
func Of(cluster *clusterv1.Cluster) (*Promoted, error) {
	value, set := cluster.Annotations[controlplanev1.PromotedAnnotation]
	if !set {
		return nil, nil
	}

	promoted := &Promoted{}
	if err := json.Unmarshal([]byte(value), promoted); err != nil {
		return nil, fmt.Errorf("annotation %s of Cluster %s is invalid; correct it, or remove it to start all changes that wait: %w",
			controlplanev1.PromotedAnnotation, cluster.Name, err)
	}

	return promoted, nil
}

// Encode returns the value of the annotation, or "" for nil.
func (p *Promoted) Encode() string {
	if p == nil {
		return ""
	}

	encoded, _ := json.Marshal(p) // It has only plain values.

	return string(encoded)
}

// KubernetesLimit returns the promoted Kubernetes version if it is older than a wanted one, and otherwise "".
func (p *Promoted) KubernetesLimit(wanted string) string {
	if p == nil {
		return ""
	}

	promoted, promotedErr := version.ParseKubernetes(p.Kubernetes)
	parsed, wantedErr := version.ParseKubernetes(wanted)

	if promotedErr != nil || wantedErr != nil || promoted.Compare(parsed) >= 0 {
		return ""
	}

	return p.Kubernetes
}

// Withdraws reports whether the control plane's spec.version waits, but is no longer on the way to the topology's version.
// The user has then corrected that, and Cluster API would still finish the upgrade to the former one first.
func (p *Promoted) Withdraws(cluster *clusterv1.Cluster, tcp *controlplanev1.TalosControlPlane) bool {
	passed, _ := version.ParseKubernetes(tcp.Spec.Version)
	wanted, err := version.ParseKubernetes(cluster.Spec.Topology.Version)

	return err == nil && p.KubernetesLimit(tcp.Spec.Version) != "" && !passed.Equal(wanted) && passed.Minor() >= wanted.Minor()
}

// ClusterConfig returns a TalosClusterConfig with the promoted images. config may be nil, and is not modified.
func (p *Promoted) ClusterConfig(config *bootstrapv1.TalosClusterConfig) *bootstrapv1.TalosClusterConfig {
	if p == nil || config == nil {
		return config
	}

	limited := *config
	talos := &limited.Spec.Talos
	talos.Version = p.Talos.Version
	talos.SchematicID = p.Talos.SchematicID
	talos.Schematic = p.Talos.Schematic
	talos.Pools = p.Talos.Pools

	return &limited
}

// HoldsNewImages blocks while a Talos release waits. A new infrastructure template may have that release as its disk
// image, which nothing that Ichor renders could hold back. config may be nil.
func (p *Promoted) HoldsNewImages(config *bootstrapv1.TalosClusterConfig) admission.Blocker {
	if p == nil || config == nil {
		return admission.Blocker{}
	}

	raised := imagesOf(config).raisedFrom(&p.Talos)
	if len(raised) == 0 {
		return admission.Blocker{}
	}

	return admission.Blocked(controlplanev1.WaitingForStageReason, "its new machine template may bring Talos %s, which waits for the earlier stage", raised[0])
}

// Held returns the names of the promoted patches that have been edited or deleted since, sorted. Their copies apply.
func (p *Promoted) Held(live []*machineconfig.Patch) (names []string) {
	if p == nil {
		return nil
	}

	current := make(map[string]*machineconfig.Patch, len(live))
	for _, patch := range live {
		current[patch.Object().Name] = patch
	}

	for name, digest := range p.Patches {
		if patch := current[name]; patch == nil || (mayBeShared(patch) && patch.Digest() != digest) {
			names = append(names, name)
		}
	}

	slices.Sort(names)

	return names
}

// Apply returns the patches that a machine is rendered from: the copies in the place of the Held patches, and none that
// waits for its first promotion. A patch that the machine references must exist, so a new one does not wait.
func (p *Promoted) Apply(live, copies []*machineconfig.Patch, references []bootstrapv1.PatchReference) []*machineconfig.Patch {
	if p == nil {
		return live
	}

	applied := slices.Clone(copies)

	for _, patch := range live {
		name := patch.Object().Name
		_, promoted := p.Patches[name]
		replaced := slices.ContainsFunc(copies, func(each *machineconfig.Patch) bool { return each.Object().Name == name })
		referenced := slices.Contains(references, bootstrapv1.PatchReference{Name: name})

		if !replaced && (promoted || referenced || !mayBeShared(patch) || p.has(patch)) {
			applied = append(applied, patch)
		}
	}

	return applied
}
