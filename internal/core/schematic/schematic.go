// SPDX-License-Identifier: Apache-2.0

// Package schematic computes the canonical form and ID of an Image Factory schematic without contacting the factory.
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
	"github.com/maesh-dev/ichor/internal/core/text/yamlsyntax"
)

// document has the factory's field order, on which the ID depends.
type document[Option any] struct {
	Overlay struct {
		Image   string            `yaml:"image"`
		Name    string            `yaml:"name"`
		Options map[string]Option `yaml:"options,omitempty"`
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
	return encode(schematic, schematic.Overlay.Options)
}

func encode[Option any](schematic *bootstrapv1.Schematic, options map[string]Option) []byte {
	var d document[Option]

	d.Overlay.Image = schematic.Overlay.Image
	d.Overlay.Name = schematic.Overlay.Name
	d.Overlay.Options = options
	d.Customization.ExtraKernelArgs = schematic.ExtraKernelArgs
	d.Customization.SystemExtensions.OfficialExtensions = schematic.Extensions

	encoded, err := yaml.Marshal(d)
	utilruntime.Must(err) // Strings and booleans can always be encoded.

	return encoded
}

// ID returns the schematic's ID: 64 hex digits.
func ID(schematic *bootstrapv1.Schematic) string { return digest(Canonical(schematic)) }

func digest(canonical []byte) string {
	sum := sha256.Sum256(canonical)

	return hex.EncodeToString(sum[:])
}

// Parse returns the schematic that has the ID, from the YAML that a node reports. It returns false if that has fields
// that Schematic lacks.
func Parse(id, content string) (bootstrapv1.Schematic, bool) {
	if yamlsyntax.CheckAliases([]byte(content)) != nil {
		return bootstrapv1.Schematic{}, false
	}

	var d document[string]

	err := yaml.Unmarshal([]byte(content), &d)
	parsed := bootstrapv1.Schematic{
		Extensions: d.Customization.SystemExtensions.OfficialExtensions, ExtraKernelArgs: d.Customization.ExtraKernelArgs,
		Overlay: bootstrapv1.SchematicOverlay(d.Overlay),
	}

	return parsed, err == nil && ID(&parsed) == id
}

// QuotedOptions returns a warning for each overlay option that looks like a boolean, by field path. Options are always
// strings, and an installer that decodes one as a boolean rejects a string.
func QuotedOptions(spec *bootstrapv1.TalosSpec) map[string]string {
	warnings := map[string]string{}

	check := func(path string, schematic *bootstrapv1.Schematic) {
		for name, value := range schematic.Overlay.Options {
			if value == "true" || value == "false" {
				warnings[path+".overlay.options["+name+"]"] = "is sent as a string, which an overlay that expects a boolean rejects during the install: " +
					"upload the schematic with a boolean to the Image Factory, and replace it here with schematicID: " + idWithBooleans(schematic)
			}
		}
	}

	check("spec.talos.schematic", &spec.Schematic)

	for i := range spec.Pools {
		check("spec.talos.pools["+spec.Pools[i].Name+"].schematic", &spec.Pools[i].Schematic)
	}

	return warnings
}

func idWithBooleans(schematic *bootstrapv1.Schematic) string {
	options := map[string]any{}

	for name, value := range schematic.Overlay.Options {
		if options[name] = value; value == "true" || value == "false" {
			options[name] = value == "true"
		}
	}

	return digest(encode(schematic, options))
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

// IDs returns the IDs of the schematics of the cluster and its pools, in either form.
func IDs(spec *bootstrapv1.TalosSpec) []string {
	ids := []string{cmp.Or(spec.SchematicID, ID(&spec.Schematic))}

	for i := range spec.Pools {
		ids = append(ids, cmp.Or(spec.Pools[i].SchematicID, ID(&spec.Pools[i].Schematic)))
	}

	return ids
}
