// SPDX-License-Identifier: Apache-2.0

package longhornapi

import (
	"cmp"
	"encoding/json"
	"fmt"
	"reflect"
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
)

// collection holds the objects of one kind, sorted by name and trimmed to the fields that verdicts read.
type collection interface {
	// put adds or replaces the object that decode fills, and reports whether that changed the collection.
	put(decode func(into any) error) (changed bool, err error)

	// add appends a new object in constant time. Call sort before any other method.
	add(decode func(into any) error) error
	sort()

	remove(name string)
	len() int

	// reset empties the collection, and leaves the objects to those who share them.
	reset()

	// detach gives the collection its own copy of the objects.
	detach()
}

type named interface{ GetName() string }

type sorted[T named] struct{ items *[]T }

func collect[T named](items *[]T) collection { return sorted[T]{items} }

func (s sorted[T]) find(name string) (index int, found bool) {
	return slices.BinarySearchFunc(*s.items, name, func(item T, name string) int { return cmp.Compare(item.GetName(), name) })
}

func (s sorted[T]) put(decode func(into any) error) (bool, error) {
	var item T
	if err := decode(&item); err != nil {
		return false, err
	}

	switch i, found := s.find(item.GetName()); {
	case !found:
		*s.items = slices.Insert(*s.items, i, item)
	case reflect.DeepEqual((*s.items)[i], item):
		return false, nil
	default:
		(*s.items)[i] = item
	}

	return true, nil
}

func (s sorted[T]) add(decode func(into any) error) error {
	var item T
	if err := decode(&item); err != nil {
		return err
	}

	*s.items = append(*s.items, item)

	return nil
}

func (s sorted[T]) sort() {
	slices.SortFunc(*s.items, func(a, b T) int { return cmp.Compare(a.GetName(), b.GetName()) })
}

func (s sorted[T]) remove(name string) {
	if i, found := s.find(name); found {
		*s.items = slices.Delete(*s.items, i, i+1)
	}
}

func (s sorted[T]) len() int { return len(*s.items) }

func (s sorted[T]) reset() { *s.items = nil }

func (s sorted[T]) detach() { *s.items = slices.Clone(*s.items) }

// fromUnstructured returns the decode function for an object of a dump.
func fromUnstructured(object *unstructured.Unstructured) func(into any) error {
	return func(into any) error {
		err := runtime.DefaultUnstructuredConverter.FromUnstructured(object.Object, into)
		if err == nil {
			return nil
		}

		// The slower JSON decoder names the field.
		if data, marshalErr := object.MarshalJSON(); marshalErr == nil {
			err = cmp.Or(json.Unmarshal(data, into), err)
		}

		return fmt.Errorf("decode %s %s: %w", object.GetKind(), object.GetName(), err)
	}
}
