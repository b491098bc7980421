// SPDX-License-Identifier: Apache-2.0

package rules

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/hashicorp/go-multierror"
	"github.com/siderolabs/gen/xslices"
	machineryconfig "github.com/siderolabs/talos/pkg/machinery/config"
	"github.com/siderolabs/talos/pkg/machinery/config/config"
	"github.com/siderolabs/talos/pkg/machinery/config/container"
	"github.com/siderolabs/talos/pkg/machinery/config/types/network"
	"github.com/siderolabs/talos/pkg/machinery/config/types/runtime"
	"github.com/siderolabs/talos/pkg/machinery/config/types/v1alpha1"
	"github.com/siderolabs/talos/pkg/machinery/config/validation"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/machineconfig/merge"
	"github.com/maesh-dev/ichor/internal/core/version"
)

// mode is the runtime mode that Talos validates a config for.
type mode bootstrapv1.Platform

func (m mode) String() string        { return string(m) }
func (m mode) RequiresInstall() bool { return m == mode(bootstrapv1.PlatformMetal) }
func (m mode) InContainer() bool     { return m == mode(bootstrapv1.PlatformContainer) }

// undecodable finds added or modified documents that fail the strict decoding that a node performs.
func undecodable(merged *merge.Config) []Finding {
	var findings []Finding

	for _, id := range merged.Reached() {
		err := merged.DecodeReached(id)
		if err == nil {
			continue
		}

		found := Finding{Document: id, Err: err}

		// merge.Load detects the same errors and also identifies the field.
		data, _ := merged.EncodeReached(id) // If this fails, found already has that error.
		_, err = merge.Load(data)

		if detail, ok := errors.AsType[*merge.Error](err); ok {
			found.Field = detail.Pointer
			found.Err = fmt.Errorf("not set, or %w", detail.Err)
		}

		findings = append(findings, found)
	}

	return findings
}

// unknownToTalos finds documents, fields and values that the machine's Talos version does not support. The node would
// reject the whole config, but the newer machinery library accepts it. The base config needs no check.
func (m *Machine) unknownToTalos(merged *merge.Config) []Finding {
	talos := m.Talos

	if !talos.Contract().Less(version.Newest()) {
		return nil
	}

	var findings []Finding

	for _, id := range merged.Reached() {
		kind := id.Kind
		if kind == merge.LegacyKind {
			kind = v1alpha1.Version
		}

		values := func(pointer string) (string, bool) {
			value, set := merged.Value(id, pointer)

			return value.Reveal(), set
		}

		err := errors.Join(version.CheckDocument(talos, kind, merged.ReachedPointers(id)...), version.CheckValues(talos, kind, values))

		for _, err := range flatten(err) {
			found := Finding{Document: id, Err: err}

			if tooNew, ok := errors.AsType[*version.TooNewError](err); ok {
				found.Field = tooNew.Field

				if places := legacyPlaces(id.Kind, topFields(merged, id)); tooNew.Field == "" && len(places) > 0 {
					found.Advice = "until then, write it in the legacy document, as " + strings.Join(places, ", ")
				}
			}

			findings = append(findings, found)
		}
	}

	return findings
}

// topFields returns a document's non-empty top-level fields. The encoder emits empty values for some unset fields.
func topFields(merged *merge.Config, id merge.ID) []string {
	var fields []string

	for _, pointer := range merged.ReachedPointers(id) {
		if value, _ := merged.Value(id, pointer); slices.Contains([]string{"", "[]", "{}"}, value.Reveal()) {
			continue
		}

		field, _, _ := strings.Cut(strings.TrimPrefix(pointer, "/"), "/")
		fields = append(fields, field)
	}

	return fields
}

// missingInstallDisk finds a legacy config without an install disk, on a platform that installs Talos.
func (m *Machine) missingInstallDisk(merged *merge.Config) []Finding {
	_, hasDocument := merge.Find[*runtime.UnattendedInstallConfigV1Alpha1](merged.Documents())

	if !mode(m.Platform).RequiresInstall() || m.Contract.Machinery().UnattendedInstallConfig() || hasDocument {
		return nil
	}

	machine, _ := merge.Legacy(merged.Documents())
	if install := machine.MachineInstall; install != nil && (install.InstallDisk != "" || install.InstallDiskSelector != nil) {
		return nil
	}

	return []Finding{{
		Document: legacyID,
		Field:    "/machine/install/disk",
		Err:      errors.New("platform Metal needs a disk to install to: set spec.install.disk, or the platform that the machine's image is built for"),
	}}
}

func controlPlaneOnly(merged *merge.Config) []Finding {
	var findings []Finding

	for _, document := range merged.Documents() {
		switch document.(type) {
		case *network.Layer2VIPConfigV1Alpha1, *network.HCloudVIPConfigV1Alpha1:
			findings = append(findings, Finding{
				Document: merge.IDOf(document),
				Rule:     ControlPlaneOnly,
				Err: errors.New("has no effect on a worker, because control-plane machines elect the address holder through etcd: " +
					"limit the patch with layer Role and role ControlPlane"),
			})
		case container.ControlplaneOnlyConfig:
			findings = append(findings, Finding{
				Document: merge.IDOf(document),
				Err:      errors.New("allowed on control-plane machines only, and this is a worker: limit the patch with layer Role and role ControlPlane"),
			})
		}
	}

	return findings
}

// legacyVIPs finds the virtual IPs of the legacy document, which Talos rejects on a worker without naming the field.
func legacyVIPs(documents []config.Document) []Finding {
	const message = "virtual (shared) IP is not allowed on non-controlplane nodes: limit the patch with layer Role and role ControlPlane"

	var findings []Finding

	for i, device := range legacyDevices(documents) {
		at := fmt.Sprintf("/machine/network/interfaces/%d", i)
		if device.DeviceVIPConfig != nil {
			findings = append(findings, findingf(legacyID, at+"/vip", message))
		}

		for j, vlan := range device.DeviceVlans {
			if vlan.VlanVIP != nil {
				findings = append(findings, findingf(legacyID, fmt.Sprintf("%s/vlans/%d/vip", at, j), message))
			}
		}
	}

	return findings
}

// rejectedByTalos runs Talos' own validation. If that fails, it validates each document again to attribute the errors,
// and returns no warnings. WithLocal stops machinery from checking the kubelet against its own range of Kubernetes
// versions.
func rejectedByTalos(provider machineryconfig.Provider, mode validation.RuntimeMode) (refused []Finding, warnings []string) {
	warnings, err := provider.ValidateAsClient(mode, validation.WithLocal())
	if err == nil {
		return nil, warnings
	}

	var findings []Finding

	known := map[string]bool{}
	add := func(document config.Document, errs []error) {
		for _, each := range errs {
			findings = append(findings, explained(document, each))
			known[each.Error()] = true
		}
	}

	legacyDocument := provider.RawV1Alpha1()

	for _, document := range provider.Documents() {
		if validator, ok := document.(config.Validator); ok {
			_, err := validator.Validate(mode, validation.WithLocal())
			add(document, flatten(err))
		}

		if validator, ok := document.(container.V1Alpha1ConflictValidator); ok && legacyDocument != nil {
			add(document, flatten(validator.V1Alpha1ConflictValidate(legacyDocument)))
		}
	}

	// The remaining errors concern the whole config. Skip those of documents, which reappear with a name prefix.
	for _, each := range flatten(err) {
		if !known[each.Error()] && !wrapsKnown(each, known) {
			findings = append(findings, Finding{Err: each})
		}
	}

	return findings, nil
}

func wrapsKnown(err error, known map[string]bool) bool {
	inner := errors.Unwrap(err)

	return inner != nil && (known[inner.Error()] || wrapsKnown(inner, known))
}

// flatten expands multi-errors. If one is wrapped, the wrapper's message prefixes each of its errors.
func flatten(err error) []error {
	if err == nil {
		return nil
	}

	if list := listOf(err); list != nil {
		return xslices.FlatMap(list, flatten)
	}

	inner := errors.Unwrap(err)
	if listOf(inner) == nil {
		return []error{err}
	}

	prefix := strings.TrimSuffix(err.Error(), inner.Error())

	return xslices.Map(flatten(inner), func(each error) error { return fmt.Errorf("%s%w", prefix, each) })
}

func listOf(err error) []error {
	switch list := err.(type) { //nolint:errorlint // the two kinds of lists are taken apart, not searched
	case *multierror.Error:
		return list.WrappedErrors()
	case interface{ Unwrap() []error }:
		return list.Unwrap()
	default:
		return nil
	}
}
