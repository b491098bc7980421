// SPDX-License-Identifier: Apache-2.0

package merge

import (
	"errors"
	"fmt"
	"reflect"
	"slices"

	"github.com/siderolabs/gen/xslices"
	"github.com/siderolabs/talos/pkg/machinery/config/types/v1alpha1"
	"go.yaml.in/yaml/v4"

	"github.com/maesh-dev/ichor/internal/core/text/suggest"
	"github.com/maesh-dev/ichor/internal/core/version"
)

// describeType describes the values that a primitive type accepts.
func describeType(t reflect.Type) string {
	if t == durationType {
		return `a duration such as "1m30s"`
	}

	switch t.Kind() {
	case reflect.Bool:
		return "true or false"
	case reflect.Int, reflect.Int8, reflect.Int16, reflect.Int32, reflect.Int64:
		return "a whole number"
	case reflect.Uint, reflect.Uint8, reflect.Uint16, reflect.Uint32, reflect.Uint64:
		return fmt.Sprintf("a whole number from 0 to %d", ^uint64(0)>>(64-t.Bits())) //nolint:gosec // bits are 8 to 64
	case reflect.Float32, reflect.Float64:
		return "a number"
	default:
		return "a string"
	}
}

// describeNode describes a node's type. It never includes the value, which may be secret.
func describeNode(node *yaml.Node) string {
	switch node.Kind { //nolint:exhaustive // the rest is the default
	case yaml.MappingNode:
		return "a map"
	case yaml.SequenceNode:
		return "a list"
	}

	switch node.ShortTag() {
	case "!!int":
		return "a whole number"
	case "!!float":
		return "a fractional number"
	case "!!bool":
		return "true or false"
	case "!!null":
		return "null"
	default:
		return "a string"
	}
}

func unknownField(p *plan, name string) error {
	names := xslices.Map(p.fields, func(f field) string { return f.name })

	if near := suggest.Best(name, names); near != "" {
		return &UnknownFieldError{Suggestion: near}
	}

	names = slices.DeleteFunc(names, func(name string) bool { return name == "apiVersion" || name == "kind" })
	slices.Sort(names)

	if len(names) > 12 { // too many to list in a message
		return &UnknownFieldError{}
	}

	return &UnknownFieldError{Valid: names}
}

func unknownKind(kind string) error {
	const message = "unknown kind: this version of Ichor does not support this Talos document"

	kinds := slices.DeleteFunc(version.Kinds(), func(kind string) bool { return kind == v1alpha1.Version })
	if near := suggest.Nearest(kind, kinds); near != "" {
		return fmt.Errorf("%s; did you mean %s?", message, near)
	}

	return errors.New(message)
}
