// SPDX-License-Identifier: Apache-2.0

package longhorn

import (
	"errors"
	"fmt"
	"io"
	"slices"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/yaml"

	"github.com/maesh-dev/ichor/internal/storage"
)

// sniffLength is how many bytes the decoder examines to tell JSON from YAML.
const sniffLength = 4096

// Dump collects objects from the YAML or JSON output of kubectl get. The zero value is empty.
type Dump struct {
	objects        storage.Objects
	seen           map[string]bool
	unknownVersion string
}

// Read adds the objects of one file: any number of documents, each an object or a list. It ignores kinds that verdicts do not use.
func (d *Dump) Read(r io.Reader) error {
	// PowerShell redirects output as UTF-16 with a byte order mark.
	decoder := yaml.NewYAMLOrJSONDecoder(transform.NewReader(r, unicode.BOMOverride(transform.Nop)), sniffLength)

	for document := 1; ; {
		var raw runtime.RawExtension

		err := decoder.Decode(&raw)

		switch {
		case errors.Is(err, io.EOF) && document == 1:
			return errors.New("contains no objects")
		case errors.Is(err, io.EOF):
			return nil
		case err == nil && len(raw.Raw) == 0:
			continue
		case err == nil:
			err = d.addDocument(raw.Raw)
		}

		if err != nil {
			return fmt.Errorf("document %d: %w", document, err)
		}

		document++
	}
}

func (d *Dump) addDocument(data []byte) error {
	// The decoder's error quotes the whole document, which could be a Secret.
	switch decoded, _, err := unstructured.UnstructuredJSONScheme.Decode(data, nil, nil); object := decoded.(type) {
	case *unstructured.Unstructured:
		if err == nil {
			return d.add(object)
		}
	case *unstructured.UnstructuredList:
		if err == nil {
			return d.addList(object)
		}
	}

	return errors.New("not a Kubernetes object or list with apiVersion and kind; check that it is the complete output of kubectl get -o yaml")
}

func (d *Dump) addList(list *unstructured.UnstructuredList) error {
	if list.GetContinue() != "" {
		return errors.New("metadata.continue is set, so this is only one page of a list; dump all pages")
	}

	for i := range list.Items {
		if err := d.add(&list.Items[i]); err != nil {
			return fmt.Errorf("items[%d]: %w", i, err)
		}
	}

	return nil
}

func (d *Dump) add(object *unstructured.Unstructured) error {
	gvk, all := object.GroupVersionKind(), kinds(&d.objects)
	i := slices.IndexFunc(all, func(k kind) bool { return k.GroupKind() == gvk.GroupKind() })
	id := gvk.GroupKind().String() + " " + object.GetName()

	switch {
	case gvk.Kind == "" || gvk.Version == "" || object.GetName() == "":
		return errors.New("apiVersion, kind and metadata.name are required")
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

	_, err := all[i].items.put(fromUnstructured(object))

	return err
}

// State returns the state of all objects that were read. If any that a verdict needs are missing, the verdict is unknown.
func (d *Dump) State() *storage.State {
	if d.unknownVersion != "" {
		return storage.UnknownVersion(d.unknownVersion)
	}

	d.objects.Dump = true

	return storage.NewState(&d.objects)
}
