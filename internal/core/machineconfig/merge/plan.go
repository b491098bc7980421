// SPDX-License-Identifier: Apache-2.0

package merge

import (
	"cmp"
	"encoding"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/siderolabs/crypto/x509"
	"github.com/siderolabs/talos/pkg/machinery/cel"
	"github.com/siderolabs/talos/pkg/machinery/config/types/block"
	"github.com/siderolabs/talos/pkg/machinery/config/types/meta"
	"github.com/siderolabs/talos/pkg/machinery/config/types/runtime/extensions"
	"github.com/siderolabs/talos/pkg/machinery/config/types/security"
	"github.com/siderolabs/talos/pkg/machinery/config/types/v1alpha1"
	"go.yaml.in/yaml/v4"
)

// shape determines how values of a type merge.
type shape uint8

const (
	shapeScalar   shape = iota // replaced as a whole
	shapePointer               // merges what it points to
	shapeList                  // appends, or merges by listRule
	shapeMap                   // merges by key
	shapeStruct                // merges by field
	shapeFreeForm              // meta.Unstructured
)

// plan holds the cached merge metadata of a Go type.
type plan struct {
	typ    reflect.Type
	shape  shape
	elem   *plan
	fields []field
	byName map[string]int
	list   *listRule
	print  func(reflect.Value) string
	// custom is set if the type has a custom unmarshaler and may therefore accept any node kind.
	custom bool
}

// field is one YAML field of a struct, those of inlined structs included.
type field struct {
	name      string
	index     []int
	plan      *plan
	replace   bool
	omitEmpty bool
}

func (p *plan) field(name string) *field {
	if i, ok := p.byName[name]; ok {
		return &p.fields[i]
	}

	return nil
}

// hasFieldNamed reports whether the type has a field of that name, at any depth.
func (p *plan) hasFieldNamed(name string) bool {
	if p.elem != nil {
		return p.elem.hasFieldNamed(name)
	}

	return slices.ContainsFunc(p.fields, func(f field) bool { return f.name == name || f.plan.hasFieldNamed(name) })
}

func (f *field) at(v reflect.Value) reflect.Value {
	if len(f.index) == 1 {
		return v.Field(f.index[0])
	}

	return v.FieldByIndex(f.index)
}

type (
	merger   interface{ Merge(other any) error }
	yamlIn   interface{ UnmarshalYAML(func(any) error) error }
	yamlNode interface{ UnmarshalYAML(*yaml.Node) error }
)

var (
	mergerType          = reflect.TypeFor[merger]()
	yamlInType          = reflect.TypeFor[yamlIn]()
	yamlNodeType        = reflect.TypeFor[yamlNode]()
	yamlOutType         = reflect.TypeFor[yaml.Marshaler]()
	textMarshalerType   = reflect.TypeFor[encoding.TextMarshaler]()
	textUnmarshalerType = reflect.TypeFor[encoding.TextUnmarshaler]()
	freeFormType        = reflect.TypeFor[meta.Unstructured]()
	durationType        = reflect.TypeFor[time.Duration]()
)

// wholeMergers lists the types whose custom merge in machinery is a replacement, or a lossy attempt at one.
var wholeMergers = map[reflect.Type]bool{
	reflect.TypeFor[cel.Expression]():       true,
	reflect.TypeFor[block.ByteSize]():       true,
	reflect.TypeFor[block.PercentageSize](): true,
	reflect.TypeFor[meta.Prefix]():          true,
	reflect.TypeFor[meta.Addr]():            true,
	reflect.TypeFor[meta.AddrPort]():        true,
}

// keyMergers lists the maps whose custom merge in machinery matches this package's default of replacing by key.
var keyMergers = map[reflect.Type]bool{
	reflect.TypeFor[meta.Args](): true,
}

// byteFields lists untagged structs whose marshaler encodes byte fields as base64. They still merge field by field.
var byteFields = map[reflect.Type][][2]string{
	reflect.TypeFor[x509.PEMEncodedCertificate]():       {{"Crt", "crt"}},
	reflect.TypeFor[x509.PEMEncodedCertificateAndKey](): {{"Crt", "crt"}, {"Key", "key"}},
	reflect.TypeFor[x509.PEMEncodedKey]():               {{"Key", "key"}},
}

// listRules are the lists that do not simply append.
var listRules = map[reflect.Type]*listRule{
	reflect.TypeFor[v1alpha1.NetworkDeviceList]():         {keys: []string{"interface", "deviceSelector"}},
	reflect.TypeFor[v1alpha1.VlanList]():                  {keys: []string{"vlanId"}, zeroKey: true},
	reflect.TypeFor[v1alpha1.AdmissionPluginConfigList](): {keys: []string{"name"}, zeroKey: true},
	reflect.TypeFor[extensions.ConfigFileList]():          {keys: []string{"mountPath"}, zeroKey: true},
	reflect.TypeFor[security.ImageVerificationRules]():    {keys: []string{"image"}, zeroKey: true, replace: true},
	// Talos appends and then rejects the duplicate name.
	reflect.TypeFor[v1alpha1.ClusterInlineManifests](): {keys: []string{"name"}, replace: true},
}

var plans sync.Map // of reflect.Type to *plan

// planFor returns the plan of a type. An unknown custom merge rule is an error, so that a machinery upgrade cannot
// silently merge incorrectly.
func planFor(t reflect.Type) (*plan, error) {
	known, ok := plans.Load(t)
	if !ok {
		p, err := buildPlan(t, nil)
		if err != nil {
			return nil, err
		}

		known, _ = plans.LoadOrStore(t, p)
	}

	return known.(*plan), nil //nolint:forcetypeassert // only plans are stored
}

func implements(t, iface reflect.Type) bool {
	return t.Implements(iface) || reflect.PointerTo(t).Implements(iface)
}

// buildPlan describes how to merge and print values of type t. outer lists the enclosing types, to detect recursion.
func buildPlan(t reflect.Type, outer []reflect.Type) (*plan, error) {
	if slices.Contains(outer, t) {
		return nil, fmt.Errorf("type %v contains itself, which merging does not support", t)
	}

	outer = append(outer, t)
	p := &plan{typ: t}

	// Handle pointers before checking interfaces, because a pointer's method set includes that of its target.
	if t.Kind() == reflect.Pointer {
		p.shape = shapePointer

		var err error

		p.elem, err = buildPlan(t.Elem(), outer)

		return p, err
	}

	if t == freeFormType {
		p.shape = shapeFreeForm

		return p, nil
	}

	if names, ok := byteFields[t]; ok {
		return p, p.addByteFields(names)
	}

	p.list = listRules[t]
	p.custom = implements(t, yamlInType) || implements(t, yamlNodeType) || implements(t, textUnmarshalerType)

	if err := p.checkKnown(); err != nil {
		return nil, err
	}

	if p.list == nil && (p.custom || implements(t, yamlOutType) || implements(t, textMarshalerType)) {
		p.print = printer(t)

		return p, nil
	}

	return p, p.addParts(outer)
}

// checkKnown rejects types with an unknown custom merge rule.
func (p *plan) checkKnown() error {
	t := p.typ

	if implements(t, mergerType) && p.list == nil && !wholeMergers[t] && !keyMergers[t] {
		return fmt.Errorf("type %v has an unknown custom merge rule: this is a bug in Ichor, not in your config; please report it", t)
	}

	composite := t.Kind() == reflect.Map || (t.Kind() == reflect.Slice && t.Elem().Kind() != reflect.Uint8)
	if composite && p.custom && p.list == nil && !keyMergers[t] {
		return fmt.Errorf("type %v has a custom YAML decoder and no known merge rule", t)
	}

	return nil
}

func (p *plan) addByteFields(names [][2]string) error {
	p.shape = shapeStruct
	p.byName = make(map[string]int, len(names))

	for i, name := range names {
		sf, ok := p.typ.FieldByName(name[0])
		if !ok || sf.Type.Kind() != reflect.Slice || sf.Type.Elem().Kind() != reflect.Uint8 {
			return fmt.Errorf("type %v has no byte field %s", p.typ, name[0])
		}

		p.byName[name[1]] = i
		p.fields = append(p.fields, field{
			name:  name[1],
			index: sf.Index,
			plan:  &plan{typ: sf.Type, custom: true, print: printer(sf.Type)},
		})
	}

	return nil
}

// addParts sets the plan's shape from the kind of its type, and builds the plans of its elements or fields.
func (p *plan) addParts(outer []reflect.Type) (err error) {
	t := p.typ

	switch t.Kind() {
	case reflect.Slice:
		if t.Elem().Kind() == reflect.Uint8 {
			p.print = printer(t)

			return nil
		}

		p.shape = shapeList
		p.elem, err = buildPlan(t.Elem(), outer)
	case reflect.Map:
		if t.Key().Kind() != reflect.String {
			return fmt.Errorf("type %v has keys that are not strings, which merging does not support", t)
		}

		p.shape = shapeMap
		p.elem, err = buildPlan(t.Elem(), outer)
	case reflect.Struct:
		p.shape = shapeStruct
		p.byName = map[string]int{}
		err = p.addFields(t, nil, outer)
	case reflect.Pointer, reflect.Array, reflect.Chan, reflect.Func, reflect.Interface, reflect.UnsafePointer,
		reflect.Complex64, reflect.Complex128, reflect.Uintptr, reflect.Invalid:
		return fmt.Errorf("merging does not support the type %v", t)
	default:
		p.print = printer(t)
	}

	return err
}

func (p *plan) addFields(t reflect.Type, index []int, outer []reflect.Type) error {
	for i := range t.NumField() {
		sf := t.Field(i)
		if !sf.IsExported() {
			continue
		}

		at := append(slices.Clone(index), i)
		name, options, _ := strings.Cut(sf.Tag.Get("yaml"), ",")

		if name == "-" {
			continue
		}

		if strings.Contains(options, "inline") {
			if sf.Type.Kind() != reflect.Struct {
				return fmt.Errorf("type %v: field %s: only structs can be inlined", t, sf.Name)
			}

			if err := p.addFields(sf.Type, at, outer); err != nil {
				return err
			}

			continue
		}

		name = cmp.Or(name, strings.ToLower(sf.Name))

		fp, err := buildPlan(sf.Type, outer)
		if err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}

		p.byName[name] = len(p.fields)
		p.fields = append(p.fields, field{
			name:      name,
			index:     at,
			plan:      fp,
			replace:   strings.Contains(sf.Tag.Get("merge"), "replace"),
			omitEmpty: strings.Contains(options, "omitempty"),
		})
	}

	return nil
}
