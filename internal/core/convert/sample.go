// SPDX-License-Identifier: Apache-2.0

package convert

import (
	"fmt"
	"reflect"

	"go.yaml.in/yaml/v4"

	machineconfigv1alpha1 "github.com/maesh-dev/ichor/api/machineconfig/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/machineconfig/merge"
	"github.com/maesh-dev/ichor/internal/core/machineconfig/values"
	"github.com/maesh-dev/ichor/internal/core/text/yamlsyntax"
)

// sampleFormats holds the strings that Talos parses while decoding. Each takes a number that makes the sample distinct.
var sampleFormats = map[reflect.Type]string{
	reflect.TypeFor[machineconfigv1alpha1.MetaAddr]():                       "198.18.%d.1",
	reflect.TypeFor[machineconfigv1alpha1.NetipAddr]():                      "198.18.%d.1",
	reflect.TypeFor[machineconfigv1alpha1.MetaAddrPort]():                   "198.18.%d.1:1",
	reflect.TypeFor[machineconfigv1alpha1.NetipAddrPort]():                  "198.18.%d.1:1",
	reflect.TypeFor[machineconfigv1alpha1.MetaPrefix]():                     "198.18.%d.1/32",
	reflect.TypeFor[machineconfigv1alpha1.NetipPrefix]():                    "198.18.%d.1/32",
	reflect.TypeFor[machineconfigv1alpha1.NethelpersHardwareAddr]():         "02:00:00:00:00:%02x",
	reflect.TypeFor[machineconfigv1alpha1.CELExpression]():                  "%d >= 0",
	reflect.TypeFor[machineconfigv1alpha1.MetaURL]():                        "tcp://198.18.%d.1:1",
	reflect.TypeFor[machineconfigv1alpha1.V1alpha1Endpoint]():               "tcp://198.18.%d.1:1",
	reflect.TypeFor[machineconfigv1alpha1.TimeDuration]():                   "1%dh1m1s",
	reflect.TypeFor[machineconfigv1alpha1.BlockByteSize]():                  "71%dGiB",
	reflect.TypeFor[machineconfigv1alpha1.BlockSize]():                      "971%dGiB",
	reflect.TypeFor[machineconfigv1alpha1.V1alpha1InstallDiskSizeMatcher](): "71%dGB",
	reflect.TypeFor[machineconfigv1alpha1.V1alpha1Base64Bytes]():            "AAAA%04d",
}

// firstNumber is valid as a port, an MTU and a VLAN ID, and is the default of no field.
const firstNumber = 3301

// Sample returns a value of a field's type that Talos can decode in place of text, which is a variable. It returns nil
// if the field needs or has no such value. Different serials give different samples, except for booleans.
func Sample(kind string, tokens []string, text string, serial int) any {
	t := typeAt(documentType(kind), tokens)

	switch zero := reflect.Zero(t); {
	case sampleFormats[t] != "":
		return fmt.Sprintf(sampleFormats[t], serial)
	case t.Kind() == reflect.Bool:
		return true
	case zero.CanInt(), zero.CanUint(), t == reflect.TypeFor[machineconfigv1alpha1.NetworkPortRange]():
		return firstNumber + serial
	case t == reflect.TypeFor[[]string]():
		return []any{text}
	default:
		return nil
	}
}

// withSamples returns a copy of the document in which samples replace the placeholders that Talos cannot read.
func (s *source) withSamples() *yaml.Node {
	tree := yamlsyntax.Clone(s.root)
	for node, pointer := range pointersOf(tree) {
		if sample, ok := s.samples[pointer]; ok {
			node.SetString(sample)
		}
	}

	return tree
}

// findValues records the placeholders of a document, and reports whether all are in fields that take one.
func (s *source) findValues() bool {
	s.samples = map[string]string{}

	for _, pointer := range pointersIn(s.root) {
		node := yamlsyntax.Find(s.root, pointer)
		if node == nil || len(values.In(node.Value)) == 0 {
			continue
		}

		s.takesValues = true

		switch sample := Sample(s.id.Kind, merge.PointerTokens(pointer), node.Value, len(s.samples)).(type) {
		case string:
			s.samples[pointer] = sample
			s.pruned = true
		case int, bool:
			s.addErrorAt(pointer, values.ErrNotString.Error())
		}
	}

	return len(s.faults) == 0
}
