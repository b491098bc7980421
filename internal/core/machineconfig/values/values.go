// SPDX-License-Identifier: Apache-2.0

// Package values defines what a patch can take from its machine, and fills placeholders in typed documents. It is pure.
//
// Controllers read all values from annotations, which survive a move. The infrastructure manager copies those of a
// TalosHost to the Machine, and the bootstrap manager records IPAM addresses on the Machine's TalosConfig.
package values

import (
	"encoding/json"
	"maps"
	"strconv"
	"strings"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
)

// The names of values, and the prefixes of those that end in a key.
const (
	MachineName = "machine.name"
	HostName    = "host.name"
	HostAddress = "host.address"

	MachineKey = "machine.values."
	HostKey    = "host.values."
)

// Set holds values by name, such as "host.address". None is secret.
type Set map[string]string

// Encode returns the set in the form of an annotation. Equal sets have equal encodings, and an empty set has none.
func (s Set) Encode() string {
	if len(s) == 0 {
		return ""
	}

	encoded, _ := json.Marshal(s) // Strings always encode.

	return string(encoded)
}

// decode parses an annotation. It returns nil for an invalid one, whose values then count as missing.
func decode(annotation string) Set {
	var set Set
	if annotation == "" || json.Unmarshal([]byte(annotation), &set) != nil {
		return nil
	}

	return set
}

// OfHost returns the values in the spec of a TalosHost.
func OfHost(host *infrastructurev1.TalosHost) Set {
	set := Set{HostAddress: host.Spec.Address}
	for key, value := range host.Spec.Values {
		set[HostKey+key] = value
	}

	return set
}

// WithHost returns a copy of s with the values of this host in place of any earlier host's.
func (s Set) WithHost(host *infrastructurev1.TalosHost) Set {
	set := OfHost(host)

	for name, value := range s {
		if !IsOfHost(name) {
			set[name] = value
		}
	}

	return set
}

// IsOfHost reports whether a value comes from a TalosHost.
func IsOfHost(name string) bool { return strings.HasPrefix(name, "host.") }

// OfMachine returns the values in a Machine's annotations, or nil.
func OfMachine(annotations map[string]string) Set {
	set := Set{}
	maps.Copy(set, decode(annotations[infrastructurev1.HostValuesAnnotation]))

	for name, value := range annotations {
		if key, found := strings.CutPrefix(name, bootstrapv1.ValueAnnotationPrefix); found {
			set[MachineKey+key] = value
		}
	}

	if len(set) == 0 {
		return nil
	}

	return set
}

// IsAnnotation reports whether OfMachine reads an annotation.
func IsAnnotation(name string) bool {
	return name == infrastructurev1.HostValuesAnnotation || strings.HasPrefix(name, bootstrapv1.ValueAnnotationPrefix)
}

// OfAddress returns the values of an allocated address. An empty gateway is left out.
func OfAddress(claim, address string, prefix int32, gateway string) Set {
	set := Set{"ipam." + claim + ".address": address, "ipam." + claim + ".prefix": strconv.Itoa(int(prefix))}
	if gateway != "" {
		set["ipam."+claim+".gateway"] = gateway
	}

	return set
}

// OfConfig returns the addresses that are recorded on a TalosConfig, or nil.
func OfConfig(config *bootstrapv1.TalosConfig) Set {
	return decode(config.Annotations[bootstrapv1.AddressesAnnotation])
}

// ClaimOf returns the entry of spec.addressClaims that a value comes from, or "".
func ClaimOf(name string) string {
	rest, found := strings.CutPrefix(name, "ipam.")
	if !found {
		return ""
	}

	claim, _, _ := strings.Cut(rest, ".")

	return claim
}

// ClaimName names the IPAddressClaim for an entry of spec.addressClaims. Entries have no dash, so names are unique.
func ClaimName(machine, claim string) string { return machine + "-" + claim }
