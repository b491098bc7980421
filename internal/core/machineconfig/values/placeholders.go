// SPDX-License-Identifier: Apache-2.0

package values

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"net/netip"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"github.com/go-openapi/jsonpointer"

	machineconfigv1alpha1 "github.com/maesh-dev/ichor/api/machineconfig/v1alpha1"
)

var (
	// placeholder also matches misspelled names, so that they are reported. It does not match a shell's $(hostname).
	placeholder = regexp.MustCompile(`\$\(((?:machine|host|ipam)\.[^()\s]*)\)`)

	// nearMiss matches the name of a value in the syntax of another tool, or with spaces or capitals.
	nearMiss = regexp.MustCompile(`(?i)(?:\$[({]?|\{\{) *\.?(?:(?:machine|host)\.(?:name|address|values\.\w+)|ipam\.\w+\.\w+)\b(?: *[)}]+)?`)

	// unknownSource matches any other dotted name, such as $(hosts.name).
	unknownSource = regexp.MustCompile(`\$\([A-Za-z][\w-]*(\.[\w-]+)+\)`)

	knownName = regexp.MustCompile(
		`^(machine\.name|host\.(name|address)|(machine|host)\.values\.[a-zA-Z][a-zA-Z0-9]*|ipam\.[a-z][a-z0-9]*\.(address|prefix|gateway))$`)

	// word is a value that means nothing to YAML, JSON, TOML or a shell.
	word = regexp.MustCompile(`^[A-Za-z0-9/]([A-Za-z0-9._/:@+=-]*[A-Za-z0-9])?$`)

	// contentField matches the pointers of files and manifests, which another parser reads.
	contentField = regexp.MustCompile(`/(content|contents|manifest)$`)
)

// maxLength is the limit of a TalosHost's values, which also applies to annotations.
const maxLength = 1024

// Field is a string of a document that has placeholders.
type Field struct {
	// Pointer locates the string in the Talos document.
	Pointer string

	// Text is the string as it is written, and Names are the values that it uses.
	Text  string
	Names []string

	// form is zero if the string's type has none.
	form  form
	isKey bool
}

// Lookup returns the value with a name, and whether there is one.
type Lookup func(name string) (string, bool)

// In returns the names of the placeholders in a text.
func In(text string) []string {
	var names []string

	for _, match := range placeholder.FindAllStringSubmatch(text, -1) {
		if !slices.Contains(names, match[1]) {
			names = append(names, match[1])
		}
	}

	return names
}

// Fields returns the strings of a document that have placeholders, in a fixed order.
func Fields(document *machineconfigv1alpha1.Document) []Field {
	var fields []Field

	Fill(document, func(field Field) string {
		fields = append(fields, field)

		return field.Text
	})

	return fields
}

// Check returns an error if no machine could fill the field: it is a key, names an unknown value, or has bad syntax.
func (f Field) Check() error {
	if f.isKey {
		return errors.New("a key cannot take a value: write the key itself")
	}

	for _, name := range f.Names {
		if !knownName.MatchString(name) {
			return fmt.Errorf("$(%s) is not a value: use machine.name, machine.values.KEY, host.name, host.address, host.values.KEY, "+
				"or ipam.NAME with .address, .prefix or .gateway", name)
		}
	}

	return f.checkForm()
}

// checkForm rejects a field for an address whose text would be invalid with both a sample IPv4 and IPv6 address. It
// skips a field with a placeholder for free text, such as host.values.KEY, which could complete it in any way.
func (f Field) checkForm() error {
	isFreeText := func(name string) bool { return ClaimOf(name) == "" && name != HostAddress }
	if f.form.accepts == nil || slices.ContainsFunc(f.Names, isFreeText) {
		return nil
	}

	if f.form.accepts(f.withAddress(sampleAddress)) || f.form.accepts(f.withAddress("2001:db8::1")) {
		return nil
	}

	return fmt.Errorf("would be a value like %s, but must be %s", f.withAddress(sampleAddress), f.form.description)
}

// NearMiss returns an error for the first text of a document that resembles a placeholder and is not replaced, or nil.
func NearMiss(document *machineconfigv1alpha1.Document) error {
	encoded, _ := json.Marshal(document) // API types always encode.

	rest := placeholder.ReplaceAllString(string(encoded), "")

	match := cmp.Or(nearMiss.FindString(rest), unknownSource.FindString(rest))
	if match == "" {
		return nil
	}

	return fmt.Errorf("%s is not a placeholder, so every machine gets it as it is written: use the form $(machine.name), "+
		"with parentheses, in lowercase and without spaces, and begin with machine, host or ipam", match)
}

// Accepts returns why the field cannot take a value, or nil. The error begins with a verb.
func (f Field) Accepts(value string) error {
	isContent := contentField.MatchString(f.Pointer) || strings.Contains(f.Text, "\n")

	switch {
	case value == "" || len([]rune(value)) > maxLength:
		return fmt.Errorf("must have 1 to %d characters", maxLength)
	case strings.ContainsFunc(value, func(r rune) bool { return !unicode.IsPrint(r) }):
		return errors.New("must be one line of printable characters")
	case isContent && !word.MatchString(value):
		return errors.New("could change the structure of this content: use only letters and digits, with . _ / : @ + = - between them")
	default:
		return nil
	}
}

// Expand replaces each placeholder once, so that a value is never searched for further ones.
func (f Field) Expand(lookup Lookup) string {
	// Most fields are one placeholder, and a check for a shared hostname expands them for every pair of machines.
	if len(f.Names) == 1 && len(f.Text) == len("$()")+len(f.Names[0]) {
		value, _ := lookup(f.Names[0])

		return value
	}

	return placeholder.ReplaceAllStringFunc(f.Text, func(match string) string {
		value, _ := lookup(match[len("$(") : len(match)-len(")")])

		return value
	})
}

// Sample returns a string that can stand for the field in a check without a machine.
func (f Field) Sample() string { return cmp.Or(f.form.sample, f.withAddress(sampleAddress)) }

func (f Field) withAddress(address string) string {
	return f.Expand(func(name string) (string, bool) {
		switch name[strings.LastIndex(name, ".")+1:] {
		case "address", "gateway":
			return address, true
		case "prefix":
			return "24", true
		default:
			return "sample", true
		}
	})
}

const sampleAddress = "192.0.2.1"

// form is the syntax of a type of string.
type form struct {
	// sample replaces the whole string in a check without a machine.
	sample string

	// accepts and description are set for addresses.
	accepts     func(string) bool
	description string
}

func parsedBy[T any](parse func(string) (T, error)) func(string) bool {
	return func(text string) bool {
		_, err := parse(text)

		return err == nil
	}
}

var (
	addressForm = form{sampleAddress, parsedBy(netip.ParseAddr), "an address without a prefix length or a port"}
	portForm    = form{sampleAddress + ":1", parsedBy(netip.ParseAddrPort), "an address with a port, such as $(host.address):51820"}
	prefixForm  = form{
		sampleAddress + "/24", parsedBy(netip.ParsePrefix),
		"an address with a prefix length, such as $(ipam.NAME.address)/$(ipam.NAME.prefix) or $(host.address)/24",
	}
)

var forms = map[reflect.Type]form{
	reflect.TypeFor[machineconfigv1alpha1.MetaAddr]():               addressForm,
	reflect.TypeFor[machineconfigv1alpha1.NetipAddr]():              addressForm,
	reflect.TypeFor[machineconfigv1alpha1.MetaAddrPort]():           portForm,
	reflect.TypeFor[machineconfigv1alpha1.NetipAddrPort]():          portForm,
	reflect.TypeFor[machineconfigv1alpha1.MetaPrefix]():             prefixForm,
	reflect.TypeFor[machineconfigv1alpha1.NetipPrefix]():            prefixForm,
	reflect.TypeFor[machineconfigv1alpha1.NethelpersHardwareAddr](): {sample: "02:00:00:00:00:01"},
	reflect.TypeFor[machineconfigv1alpha1.CELExpression]():          {sample: "true"},
}

// ErrNotString describes a placeholder in a number or a boolean.
var ErrNotString = errors.New("a placeholder works only in a string: write the value itself, in one patch for each group of machines that shares it")

// Fill returns a copy of a document in which each string with placeholders is replaced. It sets Go strings and parses
// no text, so a replacement cannot add a field, an item or a document.
func Fill(document *machineconfigv1alpha1.Document, replace func(Field) string) *machineconfigv1alpha1.Document {
	filled := document.DeepCopy()
	if _, body, ok := filled.Body(); ok {
		fill(reflect.ValueOf(body), "", replace)
	}

	return filled
}

func fill(v reflect.Value, pointer string, replace func(Field) string) {
	switch v.Kind() {
	case reflect.String:
		if names := In(v.String()); len(names) > 0 {
			v.SetString(replace(Field{Pointer: pointer, Text: v.String(), Names: names, form: forms[v.Type()]}))
		}
	case reflect.Pointer:
		fill(v.Elem(), pointer, replace)
	case reflect.Struct:
		for field, value := range v.Fields() {
			if name, _, _ := strings.Cut(field.Tag.Get("json"), ","); name != "" && !value.IsZero() {
				fill(value, pointer+"/"+name, replace)
			}
		}
	case reflect.Slice:
		for i := range v.Len() {
			fill(v.Index(i), pointer+"/"+strconv.Itoa(i), replace)
		}
	case reflect.Map:
		fillMap(v, pointer, replace)
	default:
	}
}

func fillMap(v reflect.Value, pointer string, replace func(Field) string) {
	keys := v.MapKeys()
	slices.SortFunc(keys, func(a, b reflect.Value) int { return cmp.Compare(a.String(), b.String()) })

	for _, key := range keys {
		at := pointer + "/" + jsonpointer.Escape(key.String())

		// A key with placeholders is reported to replace but left as it is, because two keys could become equal.
		if names := In(key.String()); len(names) > 0 {
			replace(Field{Pointer: at, Text: key.String(), Names: names, isKey: true})
		}

		element := reflect.New(v.Type().Elem()).Elem()
		element.Set(v.MapIndex(key))
		fill(element, at, replace)
		v.SetMapIndex(key, element)
	}
}
