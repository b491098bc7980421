// SPDX-License-Identifier: Apache-2.0

package local

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/gobuffalo/flect"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/runtime/serializer/protobuf"
	kjson "k8s.io/apimachinery/pkg/util/json"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/apiutil"
)

// resourceVersion marks an object as stored. etcd's values have none.
const resourceVersion = "1"

// Reader serves Objects without an API server. Lists can select by namespace and by label.
type Reader struct {
	Objects Objects
	Scheme  *runtime.Scheme
}

// Get implements client.Reader.
func (r Reader) Get(_ context.Context, key client.ObjectKey, object client.Object, _ ...client.GetOption) error {
	kind, err := apiutil.GVKForObject(object, r.Scheme)
	if err != nil {
		return err
	}

	stored := KeyOf(resourceOf(kind), key.Namespace, key.Name)
	if r.Objects[stored] == nil {
		return apierrors.NewNotFound(resourceOf(kind), key.Name)
	}

	content, err := r.asJSON(stored)
	if err != nil {
		return err
	}

	err = kjson.Unmarshal(content, object)
	object.SetResourceVersion(resourceVersion)

	return err
}

// List implements client.Reader.
func (r Reader) List(_ context.Context, list client.ObjectList, options ...client.ListOption) error {
	kind, err := apiutil.GVKForObject(list, r.Scheme)
	if err != nil {
		return err
	}

	selection := (&client.ListOptions{LabelSelector: labels.Everything()}).ApplyOptions(options)
	prefix := KeyOf(resourceOf(kind.GroupVersion().WithKind(strings.TrimSuffix(kind.Kind, "List"))), selection.Namespace, "")

	var items [][]byte

	for _, key := range slices.Sorted(maps.Keys(r.Objects)) {
		if strings.HasPrefix(key, prefix) {
			item, err := r.asJSON(key)
			if err != nil {
				return err
			}

			items = append(items, item)
		}
	}

	content := fmt.Appendf(nil, `{"apiVersion":%q,"kind":%q,"items":[%s]}`, kind.GroupVersion(), kind.Kind, bytes.Join(items, []byte(",")))

	// Decoding would merge with the items that the list already has.
	if err := errors.Join(meta.SetList(list, nil), kjson.Unmarshal(content, list)); err != nil {
		return err
	}

	all, err := meta.ExtractList(list)
	if err != nil {
		return err
	}

	for _, item := range all {
		item.(client.Object).SetResourceVersion(resourceVersion)
	}

	return meta.SetList(list, slices.DeleteFunc(all, func(item runtime.Object) bool {
		return !selection.LabelSelector.Matches(labels.Set(item.(client.Object).GetLabels()))
	}))
}

// asJSON returns a stored object as JSON. The API server stores the built-in kinds as protocol buffers.
func (r Reader) asJSON(key string) ([]byte, error) {
	if bytes.HasPrefix(r.Objects[key], []byte("{")) {
		return r.Objects[key], nil
	}

	object, err := runtime.Decode(protobuf.NewSerializer(r.Scheme, r.Scheme), r.Objects[key])
	if err != nil {
		return nil, fmt.Errorf("%s cannot be decoded", key) // The error may quote a Secret.
	}

	return json.Marshal(object)
}

func resourceOf(kind schema.GroupVersionKind) schema.GroupResource {
	return schema.GroupResource{Group: kind.Group, Resource: flect.Pluralize(strings.ToLower(kind.Kind))}
}
