// SPDX-License-Identifier: Apache-2.0

package controlplane

import (
	"cmp"
	"fmt"
	"time"

	apiequality "k8s.io/apimachinery/pkg/api/equality"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
)

// Difference is one way in which a Machine differs from the control plane's spec.
type Difference struct {
	// Field of the TalosControlPlane's spec, as a path.
	Field string

	// Message is used in the UpToDate condition and the plan. The version comes first, in Cluster API's format: "Version
	// v1.35.4, v1.36.1 required".
	Message string

	// InPlace is true if the difference can be resolved without replacing the Machine.
	InPlace bool
}

// The Field of a forced replacement, and that of a new infrastructure template.
const (
	rolloutAfter      = "rollout.after"
	infrastructureRef = "machineTemplate.spec.infrastructureRef"
)

// Stored holds a Machine's objects. A missing or unreadable object is never a reason to replace the Machine.
type Stored struct {
	Machine *clusterv1.Machine

	// Config is its TalosConfig, or nil.
	Config *bootstrapv1.TalosConfig

	// InfrastructureAnnotations are those of its infrastructure machine, or nil.
	InfrastructureAnnotations map[string]string

	// TemplateDigest identifies the content of the control plane's current infrastructure template. It is empty if unknown.
	TemplateDigest string

	// Contract is the cluster's config contract, used if the Machine has none recorded. It is empty if unknown.
	Contract string
}

// Differences compares a Machine with the spec semantically: empty lists, explicit defaults and the pinned contract
// equal their unset forms, so upgrading Ichor causes no rollout.
//
// It ignores propagated fields (metadata, timeouts, taints, readiness gates), the failure domain and the provider ID.
func Differences(spec *controlplanev1.TalosControlPlaneSpec, stored Stored, now time.Time) []Difference {
	var out []Difference

	if have := stored.Machine.Spec.Version; have != "" && have != spec.Version {
		out = append(out, Difference{"version", fmt.Sprintf("Version %s, %s required", have, spec.Version), true})
	}

	if stored.Config != nil {
		out = append(out, configDifferences(&spec.TalosConfigSpec, stored)...)
	}

	if d := infrastructureDifference(spec.MachineTemplate.Spec.InfrastructureRef, stored); d != nil {
		out = append(out, *d)
	}

	if after := spec.Rollout.After.Time; RolloutIsDue(after, stored.Machine.CreationTimestamp.Time, now) {
		out = append(out, Difference{rolloutAfter, "Created before spec.rollout.after", false})
	}

	return out
}

// configDifferences compares a TalosConfig with spec by field, because only some fields can change on a running node.
func configDifferences(spec *bootstrapv1.TalosConfigSpec, stored Stored) []Difference {
	have := withDefaults(stored.Config.Spec)
	want := withDefaults(*spec)

	have.ConfigContract = cmp.Or(have.ConfigContract, stored.Config.Status.ConfigContract, stored.Contract)

	// An unset contract matches any: a Machine keeps its contract when the cluster's is raised.
	want.ConfigContract = cmp.Or(want.ConfigContract, have.ConfigContract)

	// An unknown contract is not a difference.
	have.ConfigContract = cmp.Or(have.ConfigContract, want.ConfigContract)

	var out []Difference

	if installs(&have) != installs(&want) {
		out = append(out, Difference{"talosConfigSpec.install", "TalosConfig differs in whether it installs Talos", false})
	}

	for _, field := range configFields {
		if !apiequality.Semantic.DeepEqual(field.get(&have), field.get(&want)) {
			out = append(out, Difference{"talosConfigSpec." + field.name, "TalosConfig differs in " + field.name, field.inPlace})
		}
	}

	return out
}

// configField is a field of a TalosConfigSpec, or of its parts.
type configField struct {
	name    string
	inPlace bool
	get     func(*bootstrapv1.TalosConfigSpec) any
}

// configFields lists every field; a test checks that. Contract, hostname and addresses cannot change in place.
var configFields = []configField{
	{"platform", true, func(s *bootstrapv1.TalosConfigSpec) any { return s.Platform }},
	{"install.disk", true, func(s *bootstrapv1.TalosConfigSpec) any { return s.Install.Disk }},
	{"install.diskSelector", true, func(s *bootstrapv1.TalosConfigSpec) any { return s.Install.DiskSelector }},
	{"install.wipe", true, func(s *bootstrapv1.TalosConfigSpec) any { return s.Install.Wipe }},
	{"install.image", true, func(s *bootstrapv1.TalosConfigSpec) any { return s.Install.Image }},
	{"install.extraKernelArgs", true, func(s *bootstrapv1.TalosConfigSpec) any { return s.Install.ExtraKernelArgs }},
	{"hostname.source", false, func(s *bootstrapv1.TalosConfigSpec) any { return s.Hostname.Source }},
	{"configContract", false, func(s *bootstrapv1.TalosConfigSpec) any { return s.ConfigContract }},
	{"patchRefs", true, func(s *bootstrapv1.TalosConfigSpec) any { return s.PatchRefs }},
	{"addressClaims", false, func(s *bootstrapv1.TalosConfigSpec) any { return s.AddressClaims }},
}

func installs(spec *bootstrapv1.TalosConfigSpec) bool {
	return spec.Install.Disk != "" || spec.Install.DiskSelector != ""
}

func withDefaults(spec bootstrapv1.TalosConfigSpec) bootstrapv1.TalosConfigSpec {
	if spec.Platform == "" {
		spec.Platform = bootstrapv1.PlatformCloud
		if installs(&spec) {
			spec.Platform = bootstrapv1.PlatformMetal
		}
	}

	spec.Hostname.Source = cmp.Or(spec.Hostname.Source, bootstrapv1.HostnameSourceAutomatic)
	spec.Install.Wipe = cmp.Or(spec.Install.Wipe, new(bool))

	return spec
}

// RolloutIsDue reports whether spec.rollout.after has been reached and the Machine was created before it.
func RolloutIsDue(after, created, now time.Time) bool {
	return !after.After(now) && created.Before(after)
}
