// SPDX-License-Identifier: Apache-2.0

package machineconfig_test

import (
	"fmt"
	"testing"

	"github.com/google/go-cmp/cmp"
	machineryconfig "github.com/siderolabs/talos/pkg/machinery/config"
	"github.com/siderolabs/talos/pkg/machinery/config/configloader"
	"github.com/siderolabs/talos/pkg/machinery/config/types/v1alpha1"

	"github.com/maesh-dev/ichor/internal/core/machineconfig"
	"github.com/maesh-dev/ichor/internal/core/version"
	"github.com/maesh-dev/ichor/test/framework/check"
)

// controlPlaneTaint keeps pods off control-plane nodes. allowSchedulingOnControlPlanes removes it.
const controlPlaneTaint = "node-role.kubernetes.io/control-plane"

// on is the config contract and machine role for which a setting's effect is checked.
type on struct {
	contract     version.Contract
	controlPlane bool
}

func (o on) modern() bool { return o.contract.AtLeast(14) }

// setting is one field of TalosClusterConfig, TalosConfig or the Machine.
type setting struct {
	change func(*testing.T, *machineconfig.Input)

	// see reads the setting's value from a rendered config. For a given config contract and machine role, want returns the
	// expected value, and effective reports whether that value differs from the one rendered without the setting.
	see       func(rendered, on) any
	want      func(on) any
	effective func(on) bool
}

func everywhere(on) bool        { return true }
func onControlPlanes(o on) bool { return o.controlPlane }
func onWorkers(o on) bool       { return !o.controlPlane }

// whereManifestsAre reports whether a machine config for the contract and role includes the pod network settings.
// Control-plane configs always do, and worker configs do only before contract 1.14.
func whereManifestsAre(o on) bool { return o.controlPlane || !o.modern() }

func fixed(value any) func(on) any   { return func(on) any { return value } }
func ifModern(a, b any) func(on) any { return choose(on.modern, a, b) }

func choose(condition func(on) bool, then, otherwise any) func(on) any {
	return func(o on) any {
		if condition(o) {
			return then
		}

		return otherwise
	}
}

// rendered is a config as a node decodes it.
type rendered struct {
	machineryconfig.Provider

	warnings []string
}

// legacy returns the legacy document, with every field that tests read non-nil.
func (r rendered) legacy() *v1alpha1.Config {
	document := *r.RawV1Alpha1()
	if document.ClusterConfig == nil {
		document.ClusterConfig = &v1alpha1.ClusterConfig{}
	}

	machine := *document.MachineConfig
	document.MachineConfig = &machine

	if machine.MachineFeatures == nil {
		machine.MachineFeatures = &v1alpha1.FeaturesConfig{}
	}

	if machine.MachineKubelet == nil {
		machine.MachineKubelet = &v1alpha1.KubeletConfig{}
	}

	return &document
}

func documentsOf[T any](r rendered) []T {
	var found []T

	for _, document := range r.Documents() {
		if typed, ok := document.(T); ok {
			found = append(found, typed)
		}
	}

	return found
}

// first returns the only document of a type, or an empty one.
func first[D any](r rendered) *D {
	if documents := documentsOf[*D](r); len(documents) > 0 {
		return documents[0]
	}

	return new(D)
}

func renderOf(t *testing.T, in machineconfig.Input) rendered {
	t.Helper()

	config := mustRender(t, in)

	provider, err := configloader.NewFromBytes(config.Bytes)
	check.NoError(t, err)

	return rendered{provider, config.Warnings}
}

// Each entry of settings changes one field of the render input (change), and reads the matching value from the rendered
// config (see). For each contract and role where it is effective, that value must change to want. Elsewhere it must
// stay as it was. No setting may cause a warning.
func TestEachSettingTakesEffectInTheConfig(t *testing.T) {
	t.Parallel()

	for name, each := range settings {
		for _, contract := range version.Supported() {
			for _, controlPlane := range []bool{false, true} {
				o := on{contract, controlPlane}
				t.Run(fmt.Sprintf("%s/%s/control plane %t", name, contract, controlPlane), func(t *testing.T) {
					t.Parallel()

					without := renderOf(t, input(t, contract.String(), controlPlane))

					in := input(t, contract.String(), controlPlane)
					each.change(t, &in)
					with := renderOf(t, in)

					before, after := each.see(without, o), each.see(with, o)

					want := before
					if each.effective(o) {
						want = each.want(o)
					}

					check.Equal(t, want, after)

					if each.effective(o) == cmp.Equal(before, after) {
						t.Errorf("without the setting %v, with it %v, effective %t", before, after, each.effective(o))
					}

					if len(with.warnings) > 0 {
						t.Errorf("warnings of an ordinary setting: %q", with.warnings)
					}
				})
			}
		}
	}
}
