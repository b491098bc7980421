// SPDX-License-Identifier: Apache-2.0

package configchange_test

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/siderolabs/talos/pkg/machinery/config"
	"github.com/siderolabs/talos/pkg/machinery/config/configloader"
	"github.com/siderolabs/talos/pkg/machinery/config/generate"
	"github.com/siderolabs/talos/pkg/machinery/config/generate/secrets"
	"github.com/siderolabs/talos/pkg/machinery/config/machine"

	machineconfigv1alpha1 "github.com/maesh-dev/ichor/api/machineconfig/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/configchange"
)

// legacyKind is the v1alpha1 document. Only its fields have rules.
const legacyKind = "Config"

// configTypesByKind returns machinery's type for each kind that a patch can hold or that Ichor renders.
func configTypesByKind() map[string]reflect.Type {
	names := machineconfigv1alpha1.DeniedKinds()

	for field := range reflect.TypeFor[machineconfigv1alpha1.Document]().Fields() {
		if field.Name != "Kind" {
			names = append(names, field.Name)
		}
	}

	types := map[string]reflect.Type{}

	for _, name := range names {
		text := "{apiVersion: v1alpha1, kind: " + name + "}"
		if name == legacyKind {
			text = "{version: v1alpha1, machine: {}}"
		}

		types[name] = reflect.TypeOf(must(configloader.NewFromBytes([]byte(text), configloader.WithNoValidation())).Documents()[0])
	}

	return types
}

// forEachLeafField calls visit for each field of a type that has no fields of its own.
func forEachLeafField(of reflect.Type, path []string, visit func([]string, reflect.Type)) {
	if of.Kind() == reflect.Pointer {
		of = of.Elem()
	}

	hasFields := false

	if of.Kind() == reflect.Struct {
		for field := range of.Fields() {
			switch name, options, _ := strings.Cut(field.Tag.Get("yaml"), ","); {
			case name != "" && name != "-":
				hasFields = true

				forEachLeafField(field.Type, append(slices.Clip(path), name), visit)
			case options == "inline" && field.Type.Kind() == reflect.Struct:
				forEachLeafField(field.Type, path, visit)
			}
		}
	}

	if !hasFields && len(path) > 0 {
		visit(path, of)
	}
}

// Every kind and field of a Talos config has a rule for the effect of changing it, and every rule names one that exists.
func TestEveryKindAndFieldHasAChangeClassification(t *testing.T) {
	all := configTypesByKind()
	known := map[string]bool{}
	if len(all) < 90 {
		t.Fatalf("found only %d of the 90 or more kinds: the search is broken", len(all))
	}

	for kind, of := range all {
		if known[kind] = true; kind != legacyKind && !configchange.HasRule(kind) {
			t.Errorf("kind %s has no rule", kind)
		}

		forEachLeafField(of, nil, func(path []string, _ reflect.Type) {
			for i := range path {
				known[kind+"/"+strings.Join(path[:i+1], "/")] = true
			}

			if !configchange.HasRule(kind, path...) {
				t.Errorf("field %v of %s has no rule", path, kind)
			}
		})
	}

	// Skip locations that have a wildcard or point into a map.
	unchecked := []string{"*", "/extraArgs/", "/registerWithTaints"}

	for _, location := range configchange.RuleLocations() {
		inMap := slices.ContainsFunc(unchecked, func(part string) bool { return strings.Contains(location, part) })
		if !known[location] && !known[legacyKind+location] && !inMap {
			t.Errorf("a rule names %s, which does not exist", location)
		}
	}
}

// The config diff must detect a change to any field, because an undetected change would never be applied to a node.
func TestChangeToAnyFieldIsDetected(t *testing.T) {
	// Each field of each kind is changed alone, between two sample values of its type.
	const before, after = 0, 1

	samples := map[reflect.Kind][2]string{
		reflect.Bool: {"true", "false"}, reflect.String: {"a", "b"}, reflect.Slice: {"[a]", "[b]"}, reflect.Map: {"{a: a}", "{a: b}"},
		reflect.Int: {"1", "2"}, reflect.Uint: {"1", "2"}, reflect.Uint8: {"1", "2"}, reflect.Uint16: {"1", "2"}, reflect.Uint32: {"1", "2"},
		reflect.Uint64: {"1", "2"}, reflect.Int64: {"1s", "2s"},
	}

	// These fields accept only values of a particular format.
	prefixes := [2]string{"[10.0.0.0/16]", "[10.1.0.0/16]"}
	valid := map[string][2]string{
		"cpu": {"100m", "200m"}, "memory": {"1GiB", "2GiB"}, "nameservers": {"[192.0.2.1]", "[192.0.2.2]"}, "token": {"a.a", "b.b"},
		"podSubnets": prefixes, "serviceSubnets": prefixes, "excludeAdvertisedNetworks": prefixes, "nodeAddressSortAlgorithm": {"v1", "v2"},
		"machine/type": {"worker", "controlplane"}, "cni/name": {"flannel", "none"}, "diskSelector/type": {"ssd", "hdd"},
	}

	// Talos reads the fields of these sections only if another field enables them.
	enablers := map[string]string{
		"encryption": "provider: luks2", "kubernetesTalosAPIAccess": "enabled: true", "kubePrism": "enabled: true", "hostDNS": "enabled: true",
		"discovery": "enabled: true", "cni": "name: flannel", "cluster": "controlPlane: {endpoint: 'https://a'}", "machine": "type: controlplane",
	}

	// Skip the fields that Talos reads only during installation or not at all. Also skip the encryption providers, which
	// have only one valid value, and publicKeys, which must be PEM.
	ignored := []string{
		"UnattendedInstallConfig/reboot", "Config/persist", "Config/machine/install/bootloader", "Config/machine/install/diskSelector/name",
		"Config/machine/features/rbac", "Config/machine/features/apidCheckExtKeyUsage", "Config/cluster/apiServer/disablePodSecurityPolicy",
		"Config/machine/systemDiskEncryption/state/provider", "Config/machine/systemDiskEncryption/ephemeral/provider",
		"KubeServiceAccountConfig/accepted/publicKeys",
	}

	for kind, of := range configTypesByKind() {
		forEachLeafField(of, nil, func(path []string, leaf reflect.Type) {
			values, sampled := samples[leaf.Kind()]
			if !sampled || slices.Contains([]string{"apiVersion", "kind", "name", "version"}, strings.Join(path, "/")) {
				return
			}

			location := kind + "/" + strings.Join(path, "/")
			format := path[len(path)-1] + ": %s"

			for suffix, particular := range valid {
				if strings.HasSuffix(location, "/"+suffix) {
					values = particular
				}
			}

			for i, key := range slices.Backward(path[:len(path)-1]) {
				if enabler := enablers[key]; enabler != "" && !strings.HasPrefix(enabler, path[i+1]+":") {
					format += ", " + enabler
				}

				format = fmt.Sprintf("%s: {%s}", key, format)
			}

			switch {
			case kind == "VolumeConfig":
				format = "---{kind: VolumeConfig, name: EPHEMERAL, " + format + "}"
			case kind != legacyKind:
				format = "---{kind: " + kind + ", " + format + "}"
			case path[0] == "cluster":
				format += "\nmachine: {type: controlplane}"
			}

			e := changeValue(format, values[before], values[after])
			changes := configchange.Diff(parse(e.from), parse(e.to), talos114, configchange.Node{})

			if changes.Effect() == configchange.None && !slices.Contains(ignored, location) {
				t.Errorf("a change of %s has no effect", location)
			}
		})
	}
}

// Two generated configs differ only in their secrets bundle. Every difference must be rejected as a change of the
// cluster's identity.
func TestSecretsAreClassifiedAsIdentityChanges(t *testing.T) {
	for _, contract := range []*config.VersionContract{config.TalosVersion1_13, config.TalosVersion1_14} {
		var inputs [2]*generate.Input

		for i := range inputs {
			bundle := must(secrets.NewBundle(secrets.NewClock(), contract, secrets.WithECDSAServiceAccountKey()))
			inputs[i] = must(generate.NewInput("c", "https://c.example.com:6443", "1.35.0", generate.WithVersionContract(contract), generate.WithSecretsBundle(bundle)))
		}

		for _, role := range []machine.Type{machine.TypeControlPlane, machine.TypeWorker} {
			render := func(input *generate.Input) configchange.Config {
				return must(configchange.Parse(must(must(input.Config(role)).Bytes())))
			}

			changes := configchange.Diff(render(inputs[0]), render(inputs[1]), talos114, configchange.Node{})
			if len(changes) < 6 {
				t.Errorf("%s %s: only %v differ, want the 6 or more secrets of any config", contract, role, changes.Paths())
			}

			for _, change := range changes {
				if obstacle := (configchange.Changes{change}).Obstacle(); !strings.Contains(obstacle, "cluster's identity") {
					t.Errorf("%s %s: %s is %s", contract, role, change, change.Effect)
				}
			}
		}
	}
}
