// SPDX-License-Identifier: Apache-2.0

// Package schematic computes the canonical form and the ID of an Image Factory schematic without contacting the factory.
//
// It is pure, and any package may import it. Source of the format: Image Factory, pkg/schematic.
package schematic

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"

	"go.yaml.in/yaml/v4"
	utilruntime "k8s.io/apimachinery/pkg/util/runtime"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
)

// document has the factory's field order, on which the ID depends.
type document struct {
	Overlay struct {
		Image   string            `yaml:"image"`
		Name    string            `yaml:"name"`
		Options map[string]string `yaml:"options,omitempty"`
	} `yaml:"overlay,omitempty"`

	Customization struct {
		ExtraKernelArgs  []string `yaml:"extraKernelArgs,omitempty"`
		SystemExtensions struct {
			OfficialExtensions []string `yaml:"officialExtensions,omitempty"`
		} `yaml:"systemExtensions,omitempty"`
	} `yaml:"customization"`
}

// Canonical returns the YAML from which the factory derives the ID.
func Canonical(schematic *bootstrapv1.Schematic) []byte {
	var d document

	d.Overlay.Image, d.Overlay.Name, d.Overlay.Options = schematic.Overlay.Image, schematic.Overlay.Name, schematic.Overlay.Options
	d.Customization.ExtraKernelArgs = schematic.ExtraKernelArgs
	d.Customization.SystemExtensions.OfficialExtensions = schematic.Extensions

	encoded, err := yaml.Marshal(d)
	utilruntime.Must(err) // Strings can always be encoded.

	return encoded
}

// ID returns the schematic's ID: 64 hex digits.
func ID(schematic *bootstrapv1.Schematic) string {
	sum := sha256.Sum256(Canonical(schematic))

	return hex.EncodeToString(sum[:])
}

// Parse returns the schematic that has the ID, from the YAML that a node reports. It returns false if that has fields that Schematic
// lacks.
func Parse(id, content string) (bootstrapv1.Schematic, bool) {
	var d document

	err := yaml.Unmarshal([]byte(content), &d)
	parsed := bootstrapv1.Schematic{
		Extensions: d.Customization.SystemExtensions.OfficialExtensions, ExtraKernelArgs: d.Customization.ExtraKernelArgs,
		Overlay: bootstrapv1.SchematicOverlay(d.Overlay),
	}

	return parsed, err == nil && ID(&parsed) == id
}

// Use is a schematic with the Talos version that nodes run it with. The version may be empty.
type Use struct {
	// Field is the path of the schematic in the TalosClusterConfig.
	Field string

	Schematic *bootstrapv1.Schematic
	Version   string
}

// ToRegister returns the schematics of the cluster and of its pools, unless registration is disabled.
func ToRegister(spec *bootstrapv1.TalosSpec) []Use {
	if spec.ImageFactory.Registration == bootstrapv1.Disabled {
		return nil
	}

	const clusterField = "spec.talos.schematic"

	var uses []Use

	if !spec.Schematic.IsZero() {
		uses = append(uses, Use{clusterField, &spec.Schematic, spec.Version})
	}

	for i := range spec.Pools {
		pool := &spec.Pools[i]
		inherits := pool.SchematicID == "" && !spec.Schematic.IsZero()

		switch {
		case !pool.Schematic.IsZero():
			uses = append(uses, Use{"spec.talos.pools[" + pool.Name + "].schematic", &pool.Schematic, cmp.Or(pool.Version, spec.Version)})
		case inherits && pool.Version != "":
			uses = append(uses, Use{clusterField, &spec.Schematic, pool.Version})
		}
	}

	return uses
}
