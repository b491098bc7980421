// SPDX-License-Identifier: Apache-2.0

package kubesim

import (
	"bytes"
	"cmp"
	"errors"
	"maps"
	"reflect"
	"strings"

	jsonpatch "github.com/evanphx/json-patch/v5"
	admissionv1 "k8s.io/api/admission/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/json"
	"k8s.io/apimachinery/pkg/util/strategicpatch"
	"k8s.io/apimachinery/pkg/util/uuid"
	"k8s.io/apimachinery/pkg/util/yaml"
	"k8s.io/apiserver/pkg/storage/names"
)

// errStale means that another write came first. The request is then handled again, as in the API server's GuaranteedUpdate.
var errStale = errors.New("the object has been modified; please apply your changes to the latest version and try again")

func retryStale(try func() (*stored, error)) (*stored, error) {
	for {
		if written, err := try(); !errors.Is(err, errStale) {
			return written, err
		}
	}
}

func (r *request) patchType() types.PatchType { return types.PatchType(r.Header.Get("Content-Type")) }
func (r *request) applies() bool              { return r.patchType() == types.ApplyYAMLPatchType }
func (r *request) dryRun() bool               { return r.URL.Query().Has("dryRun") }

// write handles a create, update or patch in the order of k8s.io/apiserver's handlers and its generic registry.
func (s *Server) write(r *request) (*stored, error) {
	old, err := s.existing(r)
	if mayCreate := r.Verb == "create" || (r.applies() && r.Subresource == ""); err != nil && !mayCreate {
		return nil, err
	}

	object, err := r.requested(old)
	if err != nil {
		return nil, err
	}

	// Cluster API applies an old MachineSet from its cache after deleting it. Creating that again would repeat both steps forever.
	if old == nil && r.applies() && object.GetUID() != "" {
		return nil, apierrors.NewConflict(r.kind.resource, r.Name, errors.New("uid mismatch: no existing object was found"))
	}

	operation := admissionv1.Create
	before := (*unstructured.Unstructured)(nil)
	if old != nil {
		operation = admissionv1.Update
		before = old.Unstructured
	}

	if err := s.admit(r, mutating, operation, object, before); err != nil {
		return nil, err
	}

	if old == nil {
		r.kind.prepareForCreate(object)
	} else if object, err = r.prepareForUpdate(object, old); err != nil {
		return nil, err
	}

	if errs := r.kind.validate(r.Context(), object, before); len(errs) > 0 {
		return nil, apierrors.NewInvalid(r.kind.GroupKind(), object.GetName(), errs)
	}

	if err := s.admit(r, validating, operation, object, before); err != nil {
		return nil, err
	}

	return s.store(r, old, object)
}

func (s *Server) store(r *request, old *stored, object *unstructured.Unstructured) (*stored, error) {
	written, err := encode(r.kind, object)
	if err != nil {
		return nil, err
	}

	existing := s.get(r.kind.resource, written.key())
	nameTaken := r.Verb == "create" && existing != nil

	switch {
	case nameTaken && r.kind.Kind == "Event" && existing.Object["note"] != object.Object["note"]:
		// client-go names an Event after its object and the nanosecond, which is not unique in virtual time.
		object.SetName(object.GetName() + "0")

		return s.store(r, old, object)
	case nameTaken:
		return nil, apierrors.NewAlreadyExists(r.kind.resource, object.GetName())
	case r.dryRun(), old != nil && bytes.Equal(written.json, old.json):
		return written, nil
	default:
		return s.commit(r.kind, old, object, isFinalized(object))
	}
}

// requested returns the object that a request asks for, with its managed fields.
func (r *request) requested(old *stored) (*unstructured.Unstructured, error) {
	live := &unstructured.Unstructured{}
	live.SetGroupVersionKind(r.kind.GroupVersionKind)

	if old != nil {
		live = old.DeepCopy()
	}

	object, err := r.decode(old)
	if err != nil {
		return nil, err
	}

	object.SetGroupVersionKind(r.kind.GroupVersionKind)
	object.SetNamespace(r.Namespace)

	if !r.applies() {
		if err := r.kind.normalize(object); err != nil {
			return nil, err
		}

		// Built-in objects are seldom applied, so their fields are tracked only from then on.
		if r.kind.schema == nil && len(live.GetManagedFields()) == 0 {
			return object, nil
		}
	}

	tracker, err := r.kind.fieldManager(r.Subresource)
	if err != nil {
		return nil, err
	}

	program, _, _ := strings.Cut(r.UserAgent(), "/")
	manager := cmp.Or(r.URL.Query().Get("fieldManager"), program)

	if !r.applies() {
		return tracker.UpdateNoErrors(live, object, manager).(*unstructured.Unstructured), nil
	}

	applied, err := tracker.Apply(live, object, manager, r.URL.Query().Get("force") == "true")
	if err != nil {
		return nil, err
	}

	object = applied.(*unstructured.Unstructured)

	return object, r.kind.normalize(object)
}

// decode returns the object in a request's body, or the result of its patch.
func (r *request) decode(old *stored) (_ *unstructured.Unstructured, err error) {
	var content []byte

	object := &unstructured.Unstructured{}

	switch r.patchType() {
	case types.MergePatchType:
		content, err = jsonpatch.MergePatch(old.json, r.body)
	case types.JSONPatchType:
		content, err = applyJSONPatch(old.json, r.body)
	case types.StrategicMergePatchType:
		typed, _ := scheme.New(r.kind.GroupVersionKind) // the patch fails for a custom resource
		content, err = strategicpatch.StrategicMergePatch(old.json, r.body, typed)
	case types.PatchType(runtime.ContentTypeProtobuf):
		var typed runtime.Object

		if typed, err = runtime.Decode(codecs.UniversalDeserializer(), r.body); err == nil {
			object.Object, err = runtime.DefaultUnstructuredConverter.ToUnstructured(typed)
		}

		return object, err
	default:
		content, err = yaml.ToJSON(r.body)
	}

	if err != nil {
		return nil, err
	}

	return object, json.Unmarshal(content, &object.Object)
}

func applyJSONPatch(document, operations []byte) ([]byte, error) {
	patch, err := jsonpatch.DecodePatch(operations)
	if err != nil {
		return nil, err
	}

	return patch.Apply(document)
}

func (k *kind) prepareForCreate(object *unstructured.Unstructured) {
	if object.GetName() == "" && object.GetGenerateName() != "" {
		object.SetName(names.SimpleNameGenerator.GenerateName(object.GetGenerateName()))
	}

	object.SetUID(uuid.NewUUID())
	object.SetCreationTimestamp(metav1.Now())
	object.SetDeletionTimestamp(nil)
	object.SetGeneration(1)

	if k.schema == nil {
		setInitialStatus(object)
	} else if k.hasStatus {
		delete(object.Object, "status")
	}
}

// prepareForUpdate keeps the fields that the request cannot change.
func (r *request) prepareForUpdate(object *unstructured.Unstructured, old *stored) (*unstructured.Unstructured, error) {
	staleVersion := object.GetResourceVersion() != "" && object.GetResourceVersion() != old.GetResourceVersion()
	if otherObject := object.GetUID() != "" && object.GetUID() != old.GetUID(); staleVersion || otherObject {
		return nil, apierrors.NewConflict(r.kind.resource, r.Name, errStale)
	}

	if r.Subresource == "status" {
		updated := old.DeepCopy()
		copyField(updated.Object, object.Object, "status")
		copyField(metadataOf(updated), metadataOf(object), "managedFields")

		return updated, nil
	}

	if r.kind.hasStatus {
		copyField(object.Object, old.Object, "status")
	}

	for _, name := range []string{"uid", "resourceVersion", "generation", "creationTimestamp", "deletionTimestamp", "deletionGracePeriodSeconds"} {
		copyField(metadataOf(object), metadataOf(old.Unstructured), name)
	}

	if !reflect.DeepEqual(withoutMetadata(object), withoutMetadata(old.Unstructured)) {
		object.SetGeneration(old.GetGeneration() + 1)
	}

	return object, nil
}

func metadataOf(object *unstructured.Unstructured) map[string]any {
	return object.Object["metadata"].(map[string]any)
}

func withoutMetadata(object *unstructured.Unstructured) map[string]any {
	rest := maps.Clone(object.Object)
	delete(rest, "metadata")

	return rest
}

func copyField(to, from map[string]any, name string) {
	if value, found := from[name]; found {
		to[name] = value
	} else {
		delete(to, name)
	}
}
