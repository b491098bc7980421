// SPDX-License-Identifier: Apache-2.0

package merge

import (
	"encoding"
	"errors"
	"fmt"
	"net/netip"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/siderolabs/talos/pkg/machinery/cel"
	"github.com/siderolabs/talos/pkg/machinery/config/types/block"
	"github.com/siderolabs/talos/pkg/machinery/config/types/meta"
	"github.com/siderolabs/talos/pkg/machinery/config/types/network"
	"github.com/siderolabs/talos/pkg/machinery/config/types/v1alpha1"
	"github.com/siderolabs/talos/pkg/machinery/nethelpers"

	"github.com/maesh-dev/ichor/internal/core/text/suggest"
)

const (
	formAddress     = "an IP address such as 10.0.0.1 or 2001:db8::1"
	formAddressPort = "an IP address and a port, such as 10.0.0.1:51820 or [2001:db8::1]:51820"
	formPrefix      = "an address with a prefix length, such as 10.0.0.0/24 or 2001:db8::/64"
)

// forms describes the format of types with custom unmarshalers. Enums are omitted, because errors list their values.
var forms = map[reflect.Type]string{
	reflect.TypeFor[netip.Addr]():                      formAddress,
	reflect.TypeFor[meta.Addr]():                       formAddress,
	reflect.TypeFor[netip.AddrPort]():                  formAddressPort,
	reflect.TypeFor[meta.AddrPort]():                   formAddressPort,
	reflect.TypeFor[netip.Prefix]():                    formPrefix,
	reflect.TypeFor[meta.Prefix]():                     formPrefix,
	reflect.TypeFor[nethelpers.HardwareAddr]():         "a hardware address, which is pairs of hexadecimal digits such as 02:00:5e:10:00:01",
	reflect.TypeFor[nethelpers.RoutingTable]():         "the number of a routing table such as 123, or main, local or default",
	reflect.TypeFor[network.PortRange]():               "a port such as 443, without quotes, or a range such as 8000-8100",
	reflect.TypeFor[block.ByteSize]():                  "a size such as 10GiB or 500MB",
	reflect.TypeFor[block.Size]():                      "a size such as 10GiB or 500MB, or a share of the disk between 0 and 100 percent such as 50%",
	reflect.TypeFor[v1alpha1.DiskSize]():               "a size such as 10GiB or 500MB",
	reflect.TypeFor[v1alpha1.InstallDiskSizeMatcher](): `a size such as 100GB, or a comparison such as ">= 100GB"`,
	reflect.TypeFor[meta.ArgValue]():                   "a string or a list of strings",
}

// wrongValue returns an error that describes the values a type accepts.
func wrongValue(t reflect.Type, text string, err error) error {
	names := namesOfEnum(t)

	switch {
	case len(names) > 0 && strings.HasSuffix(text, "(0)"): // the encoder's output for an unset enum
		return fmt.Errorf("missing value: want %s", formatChoices(names))
	case len(names) > 0:
		return fmt.Errorf("invalid value %q: want %s%s", text, formatChoices(names), suggestion(names, text))
	case t == reflect.TypeFor[network.PortRange]() && isNumber(text):
		return fmt.Errorf("invalid value %q: a single port is a number: write %s without quotes", text, text)
	case forms[t] == formPrefix && isAddress(text):
		return fmt.Errorf("invalid value %q: the prefix length is missing: want %s", text, formPrefix)
	case forms[t] != "":
		return fmt.Errorf("invalid value %q: want %s", text, forms[t])
	case t == reflect.TypeFor[cel.Expression]():
		return fmt.Errorf("is not a valid CEL expression for this field: %w", err)
	default:
		return fmt.Errorf("invalid value %q: %w", text, err)
	}
}

func isNumber(text string) bool {
	_, err := strconv.ParseUint(text, 10, 32)

	return err == nil
}

func isAddress(text string) bool {
	_, err := netip.ParseAddr(text)

	return err == nil
}

// maxEnumNames is the number of values above which a type is not treated as an enum.
const maxEnumNames = 32

// enumerations caches namesOfEnum by type.
var enumerations sync.Map

// namesOfEnum returns the names of an enum's values, or nil for other types. Machinery's value lists are not reachable
// by reflection, so it tests which numbers round-trip through their names.
func namesOfEnum(t reflect.Type) []string {
	if known, ok := enumerations.Load(t); ok {
		return known.([]string) //nolint:forcetypeassert // only names are stored
	}

	var names []string

	if t.Kind() >= reflect.Int && t.Kind() <= reflect.Uint64 && t != reflect.TypeFor[nethelpers.RoutingTable]() {
		names = findEnumNames(t)
	}

	enumerations.Store(t, names)

	return names
}

// maxEnumValue bounds the enum values to test. VLAN protocols are 16-bit EtherTypes.
const maxEnumValue = 1 << 16

// findEnumNames returns the names of an integer enum, by printing small numbers and keeping those that parse back.
func findEnumNames(t reflect.Type) []string {
	var names []string

	for number := range int64(maxEnumValue) {
		value, parsed := reflect.New(t), reflect.New(t)

		if t.Kind() <= reflect.Int64 {
			value.Elem().SetInt(number)
		} else if value.Elem().OverflowUint(uint64(number)) {
			break
		} else {
			value.Elem().SetUint(uint64(number))
		}

		named, ok := reflect.TypeAssert[fmt.Stringer](value)
		reader, reads := reflect.TypeAssert[encoding.TextUnmarshaler](parsed)

		if !ok || !reads {
			return nil
		}

		// Unnamed values print as "Type(7)".
		name := named.String()
		if strings.ContainsRune(name, '(') {
			continue
		}

		if reader.UnmarshalText([]byte(name)) != nil || parsed.Elem().Interface() != value.Elem().Interface() || isNumber(name) {
			continue
		}

		if names = append(names, name); len(names) > maxEnumNames {
			return nil
		}
	}

	return names
}

// formatChoices formats a list of allowed values, quoting those that YAML would parse as booleans.
func formatChoices(names []string) string {
	shown := make([]string, len(names))
	for i, name := range names {
		if shown[i] = name; isBoolean(name) {
			shown[i] = strconv.Quote(name)
		}
	}

	if len(shown) == 1 {
		return shown[0]
	}

	return "one of " + strings.Join(shown, ", ")
}

// isBoolean reports whether Kubernetes' YAML parser reads the unquoted name as a boolean.
func isBoolean(name string) bool {
	return slices.Contains([]string{"on", "off", "yes", "no", "y", "n", "true", "false"}, strings.ToLower(name))
}

// suggestion returns a message suffix that suggests the intended value, or "".
func suggestion(names []string, text string) string {
	switch near := suggest.Nearest(text, names); {
	case slices.ContainsFunc(names, isBoolean) && (text == "true" || text == "false"):
		return " (quoted, so that YAML does not read it as a boolean)"
	case near != "" && len(names) > 1:
		return fmt.Sprintf("; did you mean %s?", formatChoices([]string{near}))
	default:
		return ""
	}
}

// errSecretForm is for fields whose values are not shown.
var errSecretForm = errors.New("the value has an invalid format")
