// SPDX-License-Identifier: Apache-2.0

package analysis

import (
	"fmt"
	"strings"

	"github.com/siderolabs/gen/xslices"

	"github.com/maesh-dev/ichor/internal/cli/load/inventory"
	"github.com/maesh-dev/ichor/internal/cli/load/manifest"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
	"github.com/maesh-dev/ichor/internal/core/machineconfig/merge"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// MachineRef identifies and describes a machine.
type MachineRef struct {
	// Name is the machine's name, or "<owner>-template" for a machine derived from a template.
	Name string `json:"name"`

	// Object is the Machine or MachinePool, or the object that would create the machine.
	Object manifest.Ref `json:"object"`

	// Cluster is the name of its Cluster.
	Cluster string `json:"cluster"`

	// Role is ControlPlane or Worker.
	Role string `json:"role"`

	// ConfigContract is the format of its config.
	ConfigContract string `json:"configContract"`

	// Samples stand in for the values that a controller assigns later.
	Samples []inventory.Sample `json:"samples,omitempty"`
}

// NewMachineRef describes a rendered machine.
func NewMachineRef(subject *inventory.Subject, rendered inventory.Result) MachineRef {
	return MachineRef{
		Name: subject.Machine.Name, Object: subject.Ref, Cluster: subject.Cluster.Name,
		Role: string(subject.Machine.Role()), ConfigContract: rendered.Contract.String(), Samples: rendered.Samples,
	}
}

// String returns a one-line description of the machine.
func (m MachineRef) String() string {
	text := fmt.Sprintf("%s (%s), cluster %s, %s, config contract %s", m.Name, m.Object, m.Cluster, m.Role, m.ConfigContract)
	samples := xslices.Map(m.Samples, func(sample inventory.Sample) string { return ", sample " + sample.Value })

	return text + strings.Join(samples, "")
}

// ExplainedValue is a value of a config and where it comes from.
type ExplainedValue struct {
	// Document is the Talos document, for example "UserVolumeConfig/longhorn"; "Config" is the legacy document.
	Document string `json:"document"`

	// Path is the value's JSON Pointer within the document.
	Path string `json:"path"`

	// Value is the value as a string, or a mask for a secret.
	Value string `json:"value"`

	// Secret is true for a value that is masked unless --show-secrets is given.
	Secret bool `json:"secret,omitempty"`

	// SetBy is the source that last set the value.
	SetBy Origin `json:"setBy"`

	// Uses lists the machine's values that are part of this one.
	Uses []UsedValue `json:"uses,omitempty"`

	// Covered lists the overridden values, most recent first.
	Covered []CoveredValue `json:"covered,omitempty"`
}

// UsedValue is a value of the machine that replaced a placeholder.
type UsedValue struct {
	Name string `json:"name"`
	From Origin `json:"from"`
}

// String formats the value, for example "$(host.address) from TalosHost default/w1 spec.address (hosts.yaml:7)".
func (u UsedValue) String() string { return fmt.Sprintf("$(%s) from %s", u.Name, u.From.object()) }

// CoveredValue is a value that a later layer overrode.
type CoveredValue struct {
	Value string `json:"value"`
	SetBy Origin `json:"setBy"`
}

// Origin identifies the source of a value.
type Origin struct {
	Layer        machineconfig.Layer `json:"layer"`
	manifest.Ref `json:",inline"`

	// Path is the field within the object. It is omitted for the whole object.
	Path string `json:"path,omitempty"`

	// Location is the position in the input files. It is omitted if the object is not in them.
	Location *manifest.Location `json:"location,omitempty"`
}

// String formats the origin, such as "Pool layer, TalosConfigPatch default/gpu spec.documents[0] (gpu.yaml:12)".
func (o Origin) String() string {
	if o.Kind == machineconfig.KindTalos {
		return fmt.Sprintf("%s layer, %s %s %s", o.Layer, o.Kind, o.Name, o.Path)
	}

	return fmt.Sprintf("%s layer, %s", o.Layer, o.object())
}

func (o Origin) object() string {
	text := prose.JoinNonEmpty(" ", o.Ref.String(), o.Path)
	if o.Location != nil {
		text += fmt.Sprintf(" (%s:%d)", o.Location.File, o.Location.Line)
	}

	return text
}

// Explain describes one value of a config rendered with provenance. Secrets are masked unless showSecrets is set.
func Explain(set *manifest.Set, subject *inventory.Subject, leaf machineconfig.Leaf, rendered *inventory.Result, showSecrets bool) ExplainedValue {
	show := func(value merge.Value) string {
		if showSecrets {
			return value.Reveal()
		}

		return rendered.Steady(value.String())
	}

	return ExplainedValue{
		Document: leaf.Document, Path: leaf.Path, Value: show(leaf.Value), Secret: leaf.Secret, SetBy: originOf(set, subject, leaf.SetBy),
		Uses: xslices.Map(leaf.Uses, func(used machineconfig.UsedValue) UsedValue {
			return UsedValue{Name: used.Name, From: originOf(set, subject, used.Source)}
		}),
		Covered: xslices.Map(leaf.Covered, func(covered machineconfig.Setting) CoveredValue {
			return CoveredValue{Value: show(covered.Value), SetBy: originOf(set, subject, covered.Source)}
		}),
	}
}

func originOf(set *manifest.Set, subject *inventory.Subject, source machineconfig.Source) Origin {
	ref, path := subject.Object(source)

	return Origin{Layer: source.Layer, Ref: ref, Path: path, Location: set.Locate(ref, path)}
}

// Identifies reports whether the value is a document's apiVersion, kind or name.
func (v ExplainedValue) Identifies() bool {
	switch v.Path {
	case "/apiVersion", "/kind":
		return v.Document != merge.LegacyKind
	case "/name":
		return strings.HasSuffix(v.Document, "/"+v.Value)
	default:
		return false
	}
}
