// SPDX-License-Identifier: Apache-2.0

package merge

import (
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/go-openapi/jsonpointer"
)

// ElementPointer converts a `$patch: delete` selector on the list at the given pointer to a JSON Pointer for
// [Config.Delete]. The last token is the value if key is the list's Talos merge key, and "key=value" otherwise.
func ElementPointer(id ID, list, key, value string) (string, error) {
	tokens, err := splitPointer(list)
	if err != nil {
		return "", err
	}

	_, p, err := headOf(id).plan()
	if err != nil {
		return "", err
	}

	if p = p.descend(tokens); p == nil {
		return "", errors.New("there is no such list")
	}

	if p = p.target(); p.shape == shapeList {
		if f := p.elem.target().field(key); f == nil {
			return "", fmt.Errorf("elements of this list have no field %q to select one by", key)
		}

		if p.list != nil && slices.Contains(p.list.keys, key) && value != "" {
			return list + "/" + jsonpointer.Escape(value), nil
		}
	} else if p.shape != shapeFreeForm {
		return "", errors.New("there is no list")
	}

	return list + "/" + jsonpointer.Escape(key+"="+value), nil
}

// target dereferences pointer plans.
func (p *plan) target() *plan {
	for p.shape == shapePointer {
		p = p.elem
	}

	return p
}

// descend returns the plan at a path, or nil.
func (p *plan) descend(tokens []string) *plan {
	if p == nil || len(tokens) == 0 {
		return p
	}

	return p.below(tokens[0]).descend(tokens[1:])
}

// below returns the plan of the child at token, or nil. Children of free-form values are free-form.
func (p *plan) below(token string) *plan {
	switch p = p.target(); p.shape {
	case shapeStruct:
		if f := p.field(token); f != nil {
			return f.plan
		}
	case shapeMap, shapeList:
		return p.elem
	case shapeFreeForm:
		return p
	case shapeScalar, shapePointer:
	}

	return nil
}

// splitFieldSelector splits a list element selector such as "path=/etc/hosts". Any other token has an empty key.
func splitFieldSelector(token string) (key, value string) {
	if key, value, ok := strings.Cut(token, "="); ok {
		return key, value
	}

	return "", ""
}

func (r *listRule) hasNumericKey(element *plan) bool {
	return r != nil && slices.ContainsFunc(r.keys, func(key string) bool {
		f := element.field(key)

		return f != nil && f.plan.target().typ.ConvertibleTo(reflect.TypeFor[int]())
	})
}
