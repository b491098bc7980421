// SPDX-License-Identifier: Apache-2.0

package merge

import (
	"encoding"
	"errors"
	"fmt"
	"reflect"
	"regexp"
	"strconv"
	"strings"

	"github.com/siderolabs/talos/pkg/machinery/cel"
	"github.com/siderolabs/talos/pkg/machinery/config/config"
	"go.yaml.in/yaml/v4"

	"github.com/maesh-dev/ichor/internal/core/text/suggest"
)

// decodeError names the field that fails to decode. It keeps the decoder's message only if that cannot leak a secret.
func (d *patchDocument) decodeError(target config.Document) error {
	secrets := secretsOf(target)

	if err := (scalarDecoder{discreet: secrets.hasSecrets()}).firstError(d.presence, d.plan, secrets); err != nil {
		return err
	}

	// No individual field fails. Omit the decoder's message, which may quote values.
	return errors.New("the document does not decode as its kind; check its values against the Talos reference")
}

var hostAndPort = regexp.MustCompile(`^[\w-]+(\.[\w-]+)+:\d+$`)

// scalarDecoder explains why a document fails to decode. If it is discreet, it quotes no value that it cannot recognize.
type scalarDecoder struct{ discreet bool }

// firstError decodes each scalar separately and returns the first error.
func (d scalarDecoder) firstError(s *presence, p *plan, secrets *secretNode) error {
	if s == nil || s.node == nil {
		return nil
	}

	switch p.shape {
	case shapePointer:
		return d.firstError(s, p.elem, secrets)
	case shapeStruct:
		if byteFields[p.typ] != nil {
			break // has a custom unmarshaler
		}

		for _, f := range s.fields {
			if err := d.firstError(f.presence, p.fields[f.index].plan, secrets.child(p.fields[f.index].name)); err != nil {
				return atField(p.fields[f.index].name, err)
			}
		}

		return nil
	case shapeMap:
		for _, k := range s.keys {
			if err := d.firstError(k.presence, p.elem, secrets.element(k.key)); err != nil {
				return atField(k.key, err)
			}
		}

		return nil
	case shapeList:
		for i, item := range s.items {
			if err := d.firstError(item, p.elem, secrets.element("")); err != nil {
				return atField(strconv.Itoa(i), err)
			}
		}

		return nil
	case shapeScalar, shapeFreeForm:
	}

	return d.scalarError(s.node, p, secrets)
}

// scalarError decodes one value, and explains a failure without quoting anything that may be a secret.
func (d scalarDecoder) scalarError(node *yaml.Node, p *plan, secrets *secretNode) error {
	err := node.Decode(reflect.New(p.typ).Interface())

	switch {
	case err == nil:
		return nil
	case byteFields[p.typ] != nil:
		return at(node, errors.New("want base64 of PEM text"))
	case p.custom && node.Kind != yaml.ScalarNode && forms[p.typ] != "":
		return at(node, fmt.Errorf("want %s, found %s", forms[p.typ], describeNode(node)))
	case !p.custom && node.ShortTag() == "!!str" && decodesPlain(node, p.typ):
		return at(node, fmt.Errorf("want %s, found a string: write it without quotes", describeType(p.typ)))
	case !p.custom && node.ShortTag() == "!!timestamp":
		return at(node, fmt.Errorf("want %s, found a date: write it in quotation marks", describeType(p.typ)))
	case !p.custom || node.Kind != yaml.ScalarNode:
		return at(node, fmt.Errorf("want %s, found %s that is invalid here", describeType(p.typ), describeNode(node)))
	case p.typ == urlType || p.typ == endpointType:
		// Omit the value, because a URL may contain a password.
		return at(node, errors.New("want a URL such as https://host:port/path"))
	case secrets.isSecret():
		return at(node, errSecretForm)
	default:
		return at(node, d.valueError(p.typ, node.Value, err))
	}
}

func (d scalarDecoder) valueError(t reflect.Type, text string, err error) error {
	names := namesOfEnum(t)
	isNearName := suggest.Nearest(text, names) != "" || strings.HasSuffix(text, "(0)")
	recognized := isNearName || isNumber(text) || isAddress(text) || hostAndPort.MatchString(text)

	switch {
	case !d.discreet, recognized, t == reflect.TypeFor[cel.Expression]():
		return wrongValue(t, text, textError(t, text, err))
	case len(names) > 0:
		return fmt.Errorf("invalid value: want %s", formatChoices(names))
	case forms[t] != "":
		return fmt.Errorf("invalid value: want %s", forms[t])
	default:
		return errSecretForm
	}
}

// decodesPlain reports whether a quoted string would decode without its quotes.
func decodesPlain(node *yaml.Node, t reflect.Type) bool {
	var plain yaml.Node

	return yaml.Unmarshal([]byte(node.Value), &plain) == nil && len(plain.Content) == 1 && plain.Content[0].ShortTag() != "!!str" &&
		plain.Decode(reflect.New(t).Interface()) == nil
}

// textError returns the type's unmarshal error without the YAML decoder's wrapping.
func textError(t reflect.Type, text string, wrapped error) error {
	if reads, ok := reflect.TypeAssert[encoding.TextUnmarshaler](reflect.New(t)); ok {
		if err := reads.UnmarshalText([]byte(text)); err != nil {
			return err
		}
	}

	if several, ok := errors.AsType[*yaml.LoadErrors](wrapped); ok && len(several.Errors) > 0 {
		return errors.New(several.Errors[0].Message)
	}

	return wrapped
}
