// SPDX-License-Identifier: Apache-2.0

package kubesim

import (
	"context"
	"encoding/json"
	"maps"
	"sync"

	"k8s.io/apiextensions-apiserver/pkg/apis/apiextensions"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	structuralschema "k8s.io/apiextensions-apiserver/pkg/apiserver/schema"
	"k8s.io/apiextensions-apiserver/pkg/apiserver/schema/cel"
	"k8s.io/apiextensions-apiserver/pkg/apiserver/schema/defaulting"
	"k8s.io/apiextensions-apiserver/pkg/apiserver/schema/listtype"
	"k8s.io/apiextensions-apiserver/pkg/apiserver/schema/objectmeta"
	"k8s.io/apiextensions-apiserver/pkg/apiserver/schema/pruning"
	"k8s.io/apiextensions-apiserver/pkg/apiserver/validation"
	apivalidation "k8s.io/apimachinery/pkg/api/validation"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured/unstructuredscheme"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/managedfields"
	"k8s.io/apimachinery/pkg/util/validation/field"
	celconfig "k8s.io/apiserver/pkg/apis/cel"
	"k8s.io/client-go/applyconfigurations"
	"k8s.io/kube-openapi/pkg/validation/spec"
	"sigs.k8s.io/structured-merge-diff/v6/fieldpath"
)

// customSchema is the compiled schema of a CRD.
type customSchema struct {
	structural *structuralschema.Structural
	openAPI    validation.SchemaValidator
	rules      *cel.Validator
	types      managedfields.TypeConverter
}

// metadataSchema has the merge rules of ObjectMeta, which a CRD's schema leaves out.
const metadataSchema = `{"type": "object", "x-kubernetes-preserve-unknown-fields": true, "properties": {
	"labels": {"type": "object", "additionalProperties": {"type": "string"}},
	"annotations": {"type": "object", "additionalProperties": {"type": "string"}},
	"finalizers": {"type": "array", "x-kubernetes-list-type": "set", "items": {"type": "string"}},
	"ownerReferences": {"type": "array", "x-kubernetes-list-type": "map", "x-kubernetes-list-map-keys": ["uid"],
		"items": {"type": "object", "x-kubernetes-map-type": "atomic", "x-kubernetes-preserve-unknown-fields": true,
			"properties": {"uid": {"type": "string"}}}}}}`

func compile(gvk schema.GroupVersionKind, external *apiextensionsv1.JSONSchemaProps) (_ *customSchema, err error) {
	c := &customSchema{}
	internal := &apiextensions.JSONSchemaProps{}
	metadata := spec.Schema{}

	if err := apiextensionsv1.Convert_v1_JSONSchemaProps_To_apiextensions_JSONSchemaProps(external, internal, nil); err != nil {
		return nil, err
	}

	if c.structural, err = structuralschema.NewStructural(internal); err != nil {
		return nil, err
	}

	if c.openAPI, _, err = validation.NewSchemaValidator(internal); err != nil {
		return nil, err
	}

	if err := json.Unmarshal([]byte(metadataSchema), &metadata); err != nil {
		return nil, err
	}

	root := c.structural.ToKubeOpenAPI().SetProperty("metadata", metadata)
	root.SetProperty("apiVersion", *spec.StringProperty()).SetProperty("kind", *spec.StringProperty())
	root.AddExtension("x-kubernetes-group-version-kind", []any{map[string]any{"group": gvk.Group, "version": gvk.Version, "kind": gvk.Kind}})

	c.rules = cel.NewValidator(c.structural, true, celconfig.PerCallLimit)
	c.types, err = managedfields.NewTypeConverter(map[string]*spec.Schema{gvk.Kind: root}, false)

	return c, err
}

// normalize drops an object's unknown fields and sets its defaults.
func (k *kind) normalize(object *unstructured.Unstructured) error {
	if k.schema == nil {
		return k.normalizeBuiltin(object)
	}

	c, err := k.schema()
	if err != nil {
		return err
	}

	metadata, _, err := objectmeta.GetObjectMeta(object.Object, false)
	if err != nil {
		return err
	}

	pruning.Prune(object.Object, c.structural, true)
	defaulting.PruneNonNullableNullsWithoutDefaults(object.Object, c.structural)
	defaulting.Default(object.Object, c.structural)

	return objectmeta.SetObjectMeta(object.Object, metadata)
}

// validate checks an object's metadata, and a custom resource against its schema. old is nil for a new object.
func (k *kind) validate(ctx context.Context, object, old *unstructured.Unstructured) field.ErrorList {
	anyName := func(string, bool) []string { return nil }
	path := field.NewPath("metadata")
	errs := apivalidation.ValidateObjectMetaAccessor(object, k.namespaced, anyName, path)

	var before any

	if old != nil {
		before = old.Object

		if old.GetDeletionTimestamp() != nil {
			errs = append(errs, apivalidation.ValidateNoNewFinalizers(object.GetFinalizers(), old.GetFinalizers(), path.Child("finalizers"))...)
		}
	}

	if k.schema == nil {
		return errs
	}

	c, _ := k.schema() // normalize has returned any error
	content := maps.Clone(object.Object)
	content["metadata"] = map[string]any{"name": object.GetName()}

	errs = append(errs, validation.ValidateCustomResource(nil, content, c.openAPI)...)
	if errs = append(errs, listtype.ValidateListSetsAndMaps(nil, c.structural, content)...); len(errs) > 0 {
		return errs
	}

	errs, _ = c.rules.Validate(ctx, nil, c.structural, content, before, celconfig.RuntimeCELCostBudget)

	return errs
}

var builtinTypes = sync.OnceValue(func() managedfields.TypeConverter { return applyconfigurations.NewTypeConverter(scheme) })

// fieldManager returns the tracker of field ownership for requests to a subresource, or to the object itself.
func (k *kind) fieldManager(subresource string) (*managedfields.FieldManager, error) {
	types := builtinTypes()

	if k.schema != nil {
		c, err := k.schema()
		if err != nil {
			return nil, err
		}

		types = c.types
	}

	ignored := fieldpath.NewSet()

	if subresource != "" {
		ignored = fieldpath.NewSet(fieldpath.MakePathOrDie("metadata"), fieldpath.MakePathOrDie("spec"))
	} else if k.hasStatus {
		ignored = fieldpath.NewSet(fieldpath.MakePathOrDie("status"))
	}

	filters := fieldpath.NewExcludeFilterSetMap(map[fieldpath.APIVersion]*fieldpath.Set{fieldpath.APIVersion(k.GroupVersion().String()): ignored})

	return managedfields.NewDefaultCRDFieldManager(types, oneVersion{}, unstructuredscheme.NewUnstructuredDefaulter(),
		unstructuredscheme.NewUnstructuredCreator(), k.GroupVersionKind, k.GroupVersion(), subresource, filters)
}

// oneVersion is the converter of a kind that has a single version. A field manager calls only ConvertToVersion.
type oneVersion struct{ runtime.ObjectConvertor }

func (oneVersion) ConvertToVersion(in runtime.Object, _ runtime.GroupVersioner) (runtime.Object, error) {
	return in, nil
}
