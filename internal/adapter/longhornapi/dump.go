// SPDX-License-Identifier: Apache-2.0

package longhornapi

import (
	"fmt"
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/maesh-dev/ichor/internal/core/storage/longhorn"
)

// Dump collects objects that were saved from a cluster, and keeps only the fields that verdicts read. The zero value is empty.
type Dump struct {
	objects        longhorn.Objects
	seen           map[string]bool
	unknownVersion string
}

// UsesResource reports whether verdicts read a resource, which is given as a lowercase plural without a group.
func UsesResource(resource string) bool {
	return slices.ContainsFunc(kinds(&longhorn.Objects{}), func(k kind) bool { return k.resource() == resource })
}

// Add adds an object. It ignores kinds that verdicts do not use.
func (d *Dump) Add(object *unstructured.Unstructured) error {
	gvk := object.GroupVersionKind()
	all := kinds(&d.objects)
	i := slices.IndexFunc(all, func(k kind) bool { return k.GroupKind() == gvk.GroupKind() && k.selects(object) })
	id := gvk.GroupKind().String() + " " + object.GetName()

	switch {
	case i < 0:
		return nil
	case gvk != all[i].GroupVersionKind:
		d.unknownVersion = object.GetAPIVersion()

		return nil
	case d.seen[id]:
		return fmt.Errorf("%s appears twice; use one dump of one cluster", id)
	case d.seen == nil:
		d.seen = map[string]bool{}
	}

	d.seen[id] = true

	if gvk == nodeKind {
		d.objects.Namespace = object.GetNamespace()
	}

	return all[i].items.add(fromUnstructured(object))
}

// State returns the state of all objects that were added. If any that a verdict needs are missing, the verdict is unknown.
func (d *Dump) State() *longhorn.State {
	if d.unknownVersion != "" {
		return longhorn.UnknownVersion(d.unknownVersion)
	}

	for _, k := range kinds(&d.objects) {
		k.items.sort()
	}

	d.objects.Dump = true

	return longhorn.NewState(&d.objects)
}
