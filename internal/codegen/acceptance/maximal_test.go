// SPDX-License-Identifier: Apache-2.0

package acceptance_test

import (
	"errors"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/util/intstr"

	machineconfigv1alpha1 "github.com/maesh-dev/ichor/api/machineconfig/v1alpha1"
	"github.com/maesh-dev/ichor/internal/codegen/history"
	"github.com/maesh-dev/ichor/internal/codegen/load"
	"github.com/maesh-dev/ichor/internal/codegen/model"
	"github.com/maesh-dev/ichor/internal/codegen/tables"
	"github.com/maesh-dev/ichor/test/framework/check"
)

// buildModel runs the code generator without writing its output.
func buildModel(t *testing.T) *model.API {
	t.Helper()

	if cachedModel != nil {
		return cachedModel
	}

	catalog, err := load.Load(t.Context(), tables.Machinery(repository))
	check.NoError(t, err)

	decisions := tables.Talos()
	decisions.Since = firstVersions(t).Fields()

	api, err := model.Build(catalog, decisions)
	check.NoError(t, err)

	cachedModel = api
	cachedCatalog = catalog

	return api
}

// firstVersions reads all Talos machinery releases to find the one that introduced each field.
func firstVersions(t *testing.T) *history.Table {
	t.Helper()

	if cachedVersions != nil {
		return cachedVersions
	}

	table, err := history.Make(t.Context(), tables.Releases(repository), tables.FormChanges())
	check.NoError(t, err)

	cachedVersions = table

	return table
}

// Loading machinery's source takes seconds, so the tests share the results. They run serially and must not modify them.
var (
	cachedModel    *model.API
	cachedCatalog  *load.Catalog
	cachedVersions *history.Table
)

// filler sets every field of a Talos document to a sample value. For a field with a fixed set of permitted values, turn
// selects which one, so that filling repeatedly with increasing turns uses them all.
type filler struct {
	scalars map[string]*model.Scalar // by Go name
	structs map[string]*model.Struct // by Go name
	turn    int
	texts   int // strings generated so far
	turns   int // how many turns it takes to use every value
	sources sources
}

// fillers returns a constructor for fillers, which set every field of the generated API types.
func fillers(api *model.API) func() *filler {
	scalars := map[string]*model.Scalar{}
	structs := map[string]*model.Struct{}

	for _, s := range api.Scalars {
		scalars[s.Name] = s
	}

	for _, s := range api.Structs {
		structs[s.Name] = s
	}

	return func() *filler { return &filler{scalars: scalars, structs: structs, turns: 2, sources: sources{}} }
}

// document returns a document of a kind with every field set, and that document in Talos' format.
func (f *filler) document(t *testing.T, kind string) (*machineconfigv1alpha1.Document, []byte) {
	t.Helper()

	doc := &machineconfigv1alpha1.Document{Kind: machineconfigv1alpha1.DocumentKind(kind)}
	f.fill(t, reflect.ValueOf(doc).Elem().FieldByName(kind))

	source, err := doc.TalosJSON(f.sources.value)
	check.NoError(t, err)

	return doc, source
}

func (f *filler) pick(values []string) string {
	f.turns = max(f.turns, len(values))

	return values[f.turn%len(values)]
}

func (f *filler) fill(t *testing.T, v reflect.Value) {
	t.Helper()

	if scalar, ok := f.scalars[v.Type().Name()]; ok {
		f.fillScalar(t, v, scalar)

		return
	}

	switch v.Kind() {
	case reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		f.fill(t, v.Elem())
	case reflect.Struct:
		f.fillStruct(t, v)
	case reflect.Slice:
		if v.Type().Elem().Kind() == reflect.Uint8 {
			v.SetBytes([]byte{1, 2, 3})

			return
		}

		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		f.fill(t, v.Index(0))
	case reflect.Map:
		elem := reflect.New(v.Type().Elem()).Elem()
		f.fill(t, elem)
		v.Set(reflect.MakeMap(v.Type()))
		v.SetMapIndex(reflect.ValueOf("key"), elem)
	case reflect.String:
		// Give every string field a different value. Otherwise both ends of a veth pair would get the same name, which Talos rejects.
		f.texts++
		v.SetString("text" + strconv.Itoa(f.texts))
	case reflect.Bool:
		v.SetBool(true)
	case reflect.Int32, reflect.Int64:
		v.SetInt(7)
	default:
		t.Fatalf("no value for a %s", v.Type())
	}
}

func (f *filler) fillStruct(t *testing.T, v reflect.Value) {
	t.Helper()

	for i := range v.NumField() {
		field := v.Type().Field(i)
		if _, refused := field.Tag.Lookup("refused"); refused {
			continue
		}

		_, refers := field.Tag.Lookup("resolves")

		switch described := f.field(v.Type().Name(), field.Name); {
		case described.Form == "object": // it excludes the typed field, which is the one to cover here
		case refers:
			f.fillReference(t, v, i)
		case len(described.Enum) > 0:
			value := f.pick(described.Enum)
			v.Field(i).Set(reflect.ValueOf(&value))
		default:
			f.fill(t, v.Field(i))
		}
	}

	f.choose(v)
}

// field returns the generator's description of a field, or none if the type is not generated.
func (f *filler) field(structName, name string) model.Field {
	if s := f.structs[structName]; s != nil {
		for _, field := range s.Fields {
			if field.Name == name {
				return *field
			}
		}
	}

	return model.Field{}
}

// choose handles fields whose permitted content depends on a sibling field, such as a plugin's arguments on its name.
// It picks one value for the sibling, and keeps only the content that belongs to that value.
func (f *filler) choose(v reflect.Value) {
	for i := range v.NumField() {
		choice := f.field(v.Type().Name(), v.Type().Field(i).Name).Choice
		if choice == nil {
			continue
		}

		kinds := map[string]string{}
		fields := map[string][]string{}

		var names []string

		for _, of := range choice.Of {
			for _, name := range of.For {
				names = append(names, name)
				kinds[name] = of.Kind
				fields[name] = of.Fields
			}
		}

		name := f.pick(names)
		setText(byJSON(v, choice.By), name)

		content := v.Field(i).Elem()
		for j := range content.NumField() {
			switch wire := jsonName(content.Type().Field(j)); {
			case wire == "kind":
				setText(content.Field(j), kinds[name])
			case wire != "apiVersion" && !slices.Contains(fields[name], wire):
				content.Field(j).SetZero()
			}
		}
	}
}

func setText(v reflect.Value, text string) {
	if v.Kind() == reflect.Pointer {
		v.Set(reflect.New(v.Type().Elem()))
		v = v.Elem()
	}

	v.SetString(text)
}

func byJSON(v reflect.Value, name string) reflect.Value {
	for i := range v.NumField() {
		if jsonName(v.Type().Field(i)) == name {
			return v.Field(i)
		}
	}

	return reflect.Value{}
}

func (f *filler) fillScalar(t *testing.T, v reflect.Value, scalar *model.Scalar) {
	t.Helper()

	value := f.pick(append(append([]string{}, scalar.Enum...), scalar.Examples...))

	switch scalar.Base {
	case model.IntOrString, model.Number:
		v.Set(reflect.ValueOf(intstr.FromString(value)).Convert(v.Type()))
	case model.Integer:
		number, err := strconv.ParseInt(value, 10, 64)
		check.NoError(t, err, scalar.Name, value)

		v.SetInt(number)
	case model.Arguments:
		v.Set(reflect.ValueOf([]string{value, "second"}[:1+f.turn%2]).Convert(v.Type()))
	case model.Bytes:
		v.SetBytes([]byte(value))
	default:
		v.SetString(value)
	}
}

// rewritten maps values that machinery normalizes to their normalized form. nil means that the value is omitted.
var rewritten = map[string]any{
	// Talos treats an enum's zero value as an absent field, and omits it.
	"RAIDArrayConfig metadata 1.0":                nil,
	"ResolverConfig nameservers[0].protocol Do53": nil,
	"RoutingRuleConfig action unspec":             nil,
	"UserVolumeConfig filesystem.type none":       nil,
	// Talos machinery writes this disk size in bytes, because 10GiB is not a whole number of any decimal unit.
	"Config machine.disks[0].partitions[0].size 10GiB": float64(10 << 30),
}

// A filler sets every field of a document, and takes several turns to use every listed value. It returns the API type
// and the expected Talos JSON. Each result must pass the CRD's schema, have only its referenced values redacted, keep
// every value when Talos reads and writes it, and convert back.
func TestFullyPopulatedDocumentsSurviveARoundTrip(t *testing.T) {
	server := newAPIServer(t)
	newFiller := fillers(buildModel(t))

	for _, kind := range offeredKinds() {
		t.Run(kind, func(t *testing.T) {
			f := newFiller()

			for ; f.turn < f.turns; f.turn++ {
				doc, want := f.document(t, kind)
				check.NoError(t, server.validate(t, string(encode(t, doc))).ToAggregate(), "the API server rejects what Talos permits")

				redactsReferencesOnly(t, doc, want)

				written := toJSON(t, canonical(t, readOne(t, want)))
				compareLeaves(t, kind, want, written)

				again, err := fromTalosJSON(withoutRefused(t, written))
				check.NoError(t, err, written)

				check.Equal(t, doc.Kind, again.Kind)
				check.Equal(t, doc.Name(), again.Name())
			}
		})
	}
}

// withoutRefused returns the JSON document source without the fields that Ichor forbids in patches. Talos machinery
// writes those fields even if they are empty.
func withoutRefused(t *testing.T, source []byte) []byte {
	t.Helper()

	_, err := fromTalosJSON(source)

	if refused, ok := errors.AsType[*machineconfigv1alpha1.RefusedError](err); ok {
		return without(t, source, refused.Fields)
	}

	return source
}

// compareLeaves checks that Talos machinery wrote every value that it was given.
func compareLeaves(t *testing.T, kind string, want, got []byte) {
	t.Helper()

	gave, wrote := leaves(t, want), leaves(t, got)

	for path, value := range gave {
		expected := value
		if text, ok := value.(string); ok {
			if other, ok := rewritten[kind+" "+path+" "+text]; ok {
				expected = other
			}
		}

		check.EqualIn(t, path+" as machinery writes it", expected, wrote[path])
	}
}

// leaves maps the paths of all scalars, empty lists and empty objects to their values.
func leaves(t *testing.T, source []byte) map[string]any {
	t.Helper()

	out := map[string]any{}

	var walk func(path string, v any)

	walk = func(path string, v any) {
		switch v := v.(type) {
		case map[string]any:
			for key, e := range v {
				walk(strings.TrimPrefix(path+"."+key, "."), e)
			}

			if len(v) == 0 {
				out[path] = v
			}
		case []any:
			for i, e := range v {
				walk(path+"["+strconv.Itoa(i)+"]", e)
			}

			if len(v) == 0 {
				out[path] = v
			}
		default:
			out[path] = v
		}
	}

	walk("", treeOf(t, source))

	return out
}
