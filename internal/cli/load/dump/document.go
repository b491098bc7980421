// SPDX-License-Identifier: Apache-2.0

package dump

import (
	"errors"
	"fmt"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/json"
)

const itemsKey = "items"

var (
	errNotObject = errors.New("not a Kubernetes object or list with apiVersion and kind; check that it is the complete output of kubectl get -o yaml")
	errUnnamed   = errors.New("apiVersion, kind and metadata.name are required")

	// errUnrelated reports a file that does not start with a Kubernetes object or list.
	errUnrelated = fmt.Errorf("%w", errNotObject)
)

type addFunc func(*unstructured.Unstructured) error

// document is an object or a list. A list receives its items one at a time, and its other fields at the end.
type document struct {
	add addFunc

	// first is true for the first document of a file.
	first bool

	items int

	// untyped holds the JSON of items without apiVersion and kind, as in the API server's NodeList. The list has both.
	untyped     [][]byte
	untypedSize int
}

func (d *document) addItems(value any) error {
	items, ok := value.([]any)
	if !ok && value != nil {
		return errNotObject
	}

	for _, item := range items {
		if err := d.addItem(item); err != nil {
			return err
		}
	}

	return nil
}

func (d *document) addItem(value any) error {
	item := asObject(value)
	handle := d.addObject
	if untyped := item.GetAPIVersion() == "" && item.GetKind() == ""; untyped && item.GetName() != "" {
		handle = d.keepUntyped
	}

	if err := handle(item); err != nil {
		return fmt.Errorf("items[%d]: %w", d.items, err)
	}

	d.items++

	return nil
}

func (d *document) keepUntyped(item *unstructured.Unstructured) error {
	data, err := json.Marshal(item.Object)
	if err != nil {
		return err
	}

	d.untypedSize += len(data)
	if d.untypedSize > maxUntypedSize {
		return errUnnamed
	}

	d.untyped = append(d.untyped, data)

	return nil
}

func (d *document) addObject(object *unstructured.Unstructured) error {
	if !isIdentified(object) {
		return errUnnamed
	}

	clearNulls(object.Object)

	return d.add(object)
}

// finish adds a parsed document: an object, or a list without the items that were already added. If a file does not
// start with a Kubernetes object, it returns errUnrelated, unless the apiVersion shows a damaged Longhorn object.
func (d *document) finish(value any) error {
	object := asObject(value)
	_, isList := object.Object[itemsKey]
	isLonghorn := strings.HasPrefix(object.GetAPIVersion(), "longhorn.io/")

	switch {
	case isList:
		return d.finishList(object)
	case d.first && !isIdentified(object) && !isLonghorn:
		return errUnrelated
	case object.GetKind() == "":
		return errNotObject
	default:
		return d.addObject(object)
	}
}

func (d *document) finishList(list *unstructured.Unstructured) error {
	// kubectl prints the kind after the items, so a truncated list has none.
	if list.GetKind() == "" {
		return errNotObject
	}

	if err := d.addItems(list.Object[itemsKey]); err != nil {
		return err
	}

	clearNulls(list.Object["metadata"])

	if list.GetContinue() != "" {
		return errors.New("metadata.continue is set, so this is only one page of a list; dump all pages")
	}

	for _, data := range d.untyped {
		item := &unstructured.Unstructured{}
		if err := json.Unmarshal(data, &item.Object); err != nil {
			return err
		}

		item.SetAPIVersion(list.GetAPIVersion())
		item.SetKind(strings.TrimSuffix(list.GetKind(), "List"))

		if err := d.addObject(item); err != nil {
			return fmt.Errorf("item %s: %w", item.GetName(), err)
		}
	}

	return nil
}

// asObject returns an object without fields if value is not a map.
func asObject(value any) *unstructured.Unstructured {
	fields, _ := value.(map[string]any)

	return &unstructured.Unstructured{Object: fields}
}

func isIdentified(object *unstructured.Unstructured) bool {
	gvk := object.GroupVersionKind()

	return gvk.Version != "" && gvk.Kind != "" && object.GetName() != ""
}
