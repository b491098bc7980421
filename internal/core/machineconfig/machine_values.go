// SPDX-License-Identifier: Apache-2.0

package machineconfig

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/siderolabs/gen/xslices"
	"k8s.io/apimachinery/pkg/labels"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/machineconfig/merge"
	"github.com/maesh-dev/ichor/internal/core/machineconfig/rules"
	"github.com/maesh-dev/ichor/internal/core/machineconfig/values"
)

// KindIPAddressClaim is the source kind of an allocated address.
const KindIPAddressClaim = "IPAddressClaim"

// OnHost returns the machine as it is once it has claimed a TalosHost.
func (m Machine) OnHost(host *infrastructurev1.TalosHost) Machine {
	m.Labels = labels.Merge(m.Labels, labels.Set{infrastructurev1.HostLabel: host.Name})
	m.Values = m.Values.WithHost(host)
	m.AwaitsHost = false

	return m
}

// value returns a value of the machine. The instances of a MachinePool share one config, and so have none.
func (in *Input) value(name string) (string, bool) {
	var value string

	switch {
	case in.Machine.Kind == KindMachinePool:
	case name == values.MachineName:
		value = in.Machine.Name
	case name == values.HostName:
		value = in.Machine.Labels[infrastructurev1.HostLabel]
	case values.ClaimOf(name) != "":
		value = values.OfConfig(in.TalosConfig)[name]
	default:
		value = in.Machine.Values[name]
	}

	return value, value != ""
}

// valueSource returns the object and the field that a value comes from.
func (in *Input) valueSource(layer Layer, name string) Source {
	machine := Source{Layer: layer, Kind: in.Machine.Kind, Name: in.Machine.Name}
	host := Source{Layer: layer, Kind: infrastructurev1.TalosHostKind, Name: in.Machine.Labels[infrastructurev1.HostLabel]}

	switch key, ofMachine := strings.CutPrefix(name, values.MachineKey); {
	case ofMachine:
		machine.Path = "metadata.annotations[" + bootstrapv1.ValueAnnotationPrefix + key + "]"

		return machine
	case name == values.MachineName:
		machine.Path = "metadata.name"

		return machine
	case name == values.HostName:
		host.Path = "metadata.name"

		return host
	case values.IsOfHost(name):
		host.Path = "spec" + strings.TrimPrefix(name, "host")

		return host
	default:
		return Source{Layer: layer, Kind: KindIPAddressClaim, Name: values.ClaimName(in.Machine.Name, values.ClaimOf(name))}
	}
}

func (in *Input) declaresClaim(name string) bool {
	return slices.ContainsFunc(in.TalosConfig.Spec.AddressClaims, func(claim bootstrapv1.AddressClaim) bool { return claim.Name == name })
}

// awaits reports whether the named value is missing only until the machine has its host or its allocated addresses.
func (in *Input) awaits(name string) bool {
	if _, has := in.value(name); has || in.Machine.Kind == KindMachinePool {
		return false
	}

	unallocated := in.declaresClaim(values.ClaimOf(name)) && values.OfConfig(in.TalosConfig) == nil

	return unallocated || (values.IsOfHost(name) && in.Machine.AwaitsHost)
}

// whyMissing returns the remedy for a value that the machine does not have.
func (in *Input) whyMissing(name string) string {
	source := in.valueSource("", name)
	claim := values.ClaimOf(name)

	switch {
	case in.Machine.Kind == KindMachinePool:
		return "the instances of a MachinePool share one config, so exclude the pool from the patch"
	case in.awaits(name) && claim != "":
		return "only a Machine in a management cluster has an allocated address"
	case in.awaits(name):
		return "the machine has no TalosHost yet, or that is not in the input"
	case claim != "" && in.declaresClaim(claim):
		return fmt.Sprintf("set it in the pool of IPAddressClaim %s and replace the Machine, or write it into the patch", source.Name)
	case claim != "":
		return fmt.Sprintf("add %q to spec.addressClaims of the machine's TalosConfig, or exclude the machine from the patch", claim)
	case source.Name == "":
		return "the machine does not run on a TalosHost, so exclude it from the patch"
	default:
		return fmt.Sprintf("set %s of %s %s", source.Path, source.Kind, source.Name)
	}
}

// fill returns the text of a field with its placeholders replaced by the machine's values.
func (in *Input) fill(field values.Field) (string, error) {
	for _, name := range field.Names {
		value, has := in.value(name)
		if !has {
			return "", fmt.Errorf("the value %s is missing: %s", name, in.whyMissing(name))
		}

		if err := field.Accepts(value); err != nil {
			source := in.valueSource("", name)

			return "", fmt.Errorf("the value %s of %s %s %w", name, source.Kind, source.Name, err)
		}
	}

	return field.Expand(in.value), nil
}

// usedValues returns the values that a patch takes from the machine, or nil.
func (in *Input) usedValues(patch *Patch) values.Set {
	return xslices.ToMap(patch.ValueNames(), func(name string) (string, string) {
		value, _ := in.value(name)

		return name, value
	})
}

// Awaited is a document that cannot be rendered until the machine has its host or its addresses.
type Awaited struct {
	Patch    *Patch
	Document int
	Value    string
}

// WithoutAwaited splits off the documents that wait for a value. What remains is incomplete, so only validate it.
func WithoutAwaited(in Input) (Input, []Awaited) {
	if !slices.ContainsFunc(in.Patches, func(patch *Patch) bool { return len(patch.fields) > 0 }) {
		return in, nil
	}

	var awaited []Awaited

	applied, _ := selectPatches(&in) // The render reports a selection error.
	in.Patches = slices.Clone(in.Patches)

	for at, patch := range in.Patches {
		if len(patch.fields) == 0 || !slices.ContainsFunc(applied, func(other *Patch) bool { return other.object == patch.object }) {
			continue
		}

		trimmed := *patch
		trimmed.waiting = slices.DeleteFunc(slices.Clone(patch.waiting), func(document int) bool {
			names := namesOf(patch.fields[document])

			first := slices.IndexFunc(names, in.awaits)
			if first >= 0 {
				awaited = append(awaited, Awaited{patch, document, names[first]})
			}

			return first >= 0
		})
		in.Patches[at] = &trimmed
	}

	return in, awaited
}

// ValueNames returns the values that the patch uses, sorted.
func (p *Patch) ValueNames() []string { return namesOf(p.allFields()) }

func (p *Patch) allFields() []values.Field {
	return slices.Concat(slices.Collect(maps.Values(p.fields))...)
}

func namesOf(fields []values.Field) []string {
	names := xslices.FlatMap(fields, func(field values.Field) []string { return field.Names })

	slices.Sort(names)

	return slices.Compact(names)
}

// findPlaceholders records the strings of document i that have placeholders, and returns errors for invalid ones.
// Unless spec.values is Enabled, placeholders are ordinary text, and the first one is reported as unfilled.
func (p *Patch) findPlaceholders(i int) []error {
	// Text that only resembles a placeholder gets a warning: replacing it would change the configs of running nodes.
	if p.takesValues() {
		if err := values.NearMiss(&p.object.Spec.Documents[i]); err != nil {
			p.record(p.source(documentPath(i)), []rules.Finding{{Rule: rules.UnfilledVariable, Err: err}})
		}
	}

	fields := values.Fields(&p.object.Spec.Documents[i])
	if len(fields) == 0 {
		return nil
	}

	if !p.takesValues() {
		literal := fmt.Errorf("$(%s) stays as it is written: to replace it, set spec.values to Enabled", fields[0].Names[0])
		id := merge.ID{Kind: string(p.object.Spec.Documents[i].Kind)}
		found := rules.Finding{Rule: rules.UnfilledVariable, Document: id, Field: fields[0].Pointer, Err: literal}

		return p.record(p.source(documentPath(i)), []rules.Finding{found})
	}

	var errs []error

	for _, field := range fields {
		if err := field.Check(); err != nil {
			errs = append(errs, p.fieldError(ReasonInvalidReference, i, field, err))
		}
	}

	p.fields[i] = fields

	return errs
}

func (p *Patch) takesValues() bool { return p.object.Spec.Values == bootstrapv1.Enabled }

// checkDeletionValues rejects placeholders, with which a deletion would silently match nothing.
func (p *Patch) checkDeletionValues() []error {
	var errs []error

	for i, deletion := range p.object.Spec.Deletions {
		if p.takesValues() && len(values.In(deletion.Name+" "+deletion.Path)) > 0 {
			errs = append(errs, p.fault(deletionPath(i), errors.New("a deletion cannot take a value: write it in a patch that selects the machine")))
		}
	}

	return errs
}

func (p *Patch) fieldError(reason Reason, i int, field values.Field, err error) *Error {
	return &Error{Reason: reason, Source: p.source(documentPath(i)), Document: string(p.object.Spec.Documents[i].Kind), Field: field.Pointer, Err: err}
}
