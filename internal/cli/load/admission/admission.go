// SPDX-License-Identifier: Apache-2.0

package admission

import (
	"cmp"
	"context"
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/siderolabs/gen/xslices"
	"k8s.io/apiextensions-apiserver/pkg/apis/apiextensions"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	structuralschema "k8s.io/apiextensions-apiserver/pkg/apiserver/schema"
	"k8s.io/apiextensions-apiserver/pkg/apiserver/schema/cel"
	"k8s.io/apiextensions-apiserver/pkg/apiserver/schema/listtype"
	"k8s.io/apiextensions-apiserver/pkg/apiserver/schema/objectmeta"
	"k8s.io/apiextensions-apiserver/pkg/apiserver/schema/pruning"
	schemavalidation "k8s.io/apiextensions-apiserver/pkg/apiserver/validation"
	"k8s.io/apimachinery/pkg/api/validation"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/validation/field"
	celconfig "k8s.io/apiserver/pkg/apis/cel"
	"sigs.k8s.io/yaml"
)

// Finding is one reason why the API server would reject an object.
type Finding struct {
	// Field is a path such as "spec.documents[0].hostnameConfig.auto". It is empty for the whole object.
	Field string

	// Message describes the problem and what is allowed.
	Message string

	// Unnamed is the path of an unknown field that may be a password, for finding its line. Field is then its parent.
	Unnamed string
}

// Rules holds the validation rules of a set of CRDs. It is safe for concurrent use.
type Rules struct {
	kinds map[schema.GroupVersionKind]*kind
}

// kind holds the rules of one kind. Its validators are expensive and are built on first use.
type kind struct {
	namespaced bool
	props      *apiextensions.JSONSchemaProps
	validators func() (*validators, error)
}

type validators struct {
	structural *structuralschema.Structural
	schema     schemavalidation.SchemaValidator
	rules      *cel.Validator
}

func newValidators(props *apiextensions.JSONSchemaProps) (*validators, error) {
	structural, err := structuralschema.NewStructural(props)
	if err != nil {
		return nil, err
	}

	schema, _, err := schemavalidation.NewSchemaValidator(props)

	return &validators{structural, schema, cel.NewValidator(structural, true, celconfig.PerCallLimit)}, err
}

// Load reads the CRDs in every file under the roots.
func Load(roots ...fs.FS) (*Rules, error) {
	rules := &Rules{kinds: map[schema.GroupVersionKind]*kind{}}

	for _, root := range roots {
		if err := fs.WalkDir(root, ".", func(path string, entry fs.DirEntry, err error) error {
			if err != nil || entry.IsDir() {
				return err
			}

			if err = rules.add(root, path); err != nil {
				return fmt.Errorf("%s: %w", path, err)
			}

			return nil
		}); err != nil {
			return nil, err
		}
	}

	return rules, nil
}

func (r *Rules) add(root fs.FS, path string) error {
	data, err := fs.ReadFile(root, path)
	if err != nil {
		return err
	}

	var crd apiextensionsv1.CustomResourceDefinition
	if err := yaml.UnmarshalStrict(data, &crd); err != nil {
		return err
	}

	for i := range crd.Spec.Versions {
		version := &crd.Spec.Versions[i]
		if !version.Served || version.Schema == nil {
			continue
		}

		props := &apiextensions.JSONSchemaProps{}
		if err := apiextensionsv1.Convert_v1_JSONSchemaProps_To_apiextensions_JSONSchemaProps(version.Schema.OpenAPIV3Schema, props, nil); err != nil {
			return err
		}

		if err := restoreDescriptions(crd.Spec.Names.Kind, props); err != nil {
			return err
		}

		gvk := schema.GroupVersionKind{Group: crd.Spec.Group, Version: version.Name, Kind: crd.Spec.Names.Kind}
		r.kinds[gvk] = &kind{
			namespaced: crd.Spec.Scope == apiextensionsv1.NamespaceScoped, props: props,
			validators: sync.OnceValues(func() (*validators, error) { return newValidators(props) }),
		}
	}

	return nil
}

// Kinds returns the loaded kinds, sorted.
func (r *Rules) Kinds() []schema.GroupVersionKind {
	return slices.SortedFunc(maps.Keys(r.kinds), func(a, b schema.GroupVersionKind) int { return cmp.Compare(a.String(), b.String()) })
}

// Schema returns the schema of a kind, or nil. It must not be modified.
func (r *Rules) Schema(gvk schema.GroupVersionKind) *apiextensions.JSONSchemaProps {
	if k := r.kinds[gvk]; k != nil {
		return k.props
	}

	return nil
}

// Check returns every reason why the API server would reject creating the object, including unknown fields. It ignores
// status, which creation drops, and modifies nothing. An error means that the CRD is missing or invalid.
func (r *Rules) Check(object map[string]any) ([]Finding, error) {
	u := &unstructured.Unstructured{Object: runtime.DeepCopyJSON(object)}
	delete(u.Object, "status")

	k := r.kinds[u.GroupVersionKind()]
	if k == nil {
		return nil, fmt.Errorf("%s: no rules for this kind", u.GroupVersionKind())
	}

	v, err := k.validators()
	if err != nil {
		return nil, fmt.Errorf("%s: invalid CRD: %w", u.GroupVersionKind(), err)
	}

	unknown := pruning.PruneWithOptions(u.Object, v.structural, true, structuralschema.UnknownFieldPathOptions{TrackUnknownFieldPaths: true})
	findings := xslices.Map(unknown, func(path string) Finding { return unknownFinding(v.structural, u.Object, path) })

	errs := validation.ValidateObjectMetaAccessor(u, k.namespaced, validation.NameIsDNSSubdomain, field.NewPath("metadata"))
	errs = append(errs, schemavalidation.ValidateCustomResource(nil, u.Object, v.schema)...)
	errs = append(errs, objectmeta.Validate(nil, u.Object, v.structural, false)...)
	errs = append(errs, listtype.ValidateListSetsAndMaps(nil, v.structural, u.Object)...)

	// Like the API server, skip CEL rules after type errors, which would make them fail.
	if !preventsCELRules(errs) {
		broken, _ := v.rules.Validate(context.Background(), nil, v.structural, u.Object, nil, celconfig.RuntimeCELCostBudget)
		errs = append(errs, broken...)
	}

	for _, err := range errs {
		if !followsFromType(err, errs) {
			findings = append(findings, Finding{Field: fieldOf(err), Message: withFieldDescription(v.structural, err, describe(err, u.Object))})
		}
	}

	slices.SortStableFunc(findings, func(a, b Finding) int { return strings.Compare(a.Field, b.Field) })

	return slices.Compact(findings), nil
}

func preventsCELRules(errs field.ErrorList) bool {
	return slices.ContainsFunc(errs, func(err *field.Error) bool {
		return slices.Contains([]field.ErrorType{
			field.ErrorTypeNotSupported, field.ErrorTypeRequired, field.ErrorTypeTooLong, field.ErrorTypeTooMany, field.ErrorTypeTypeInvalid,
		}, err.Type)
	})
}

// followsFromType reports whether err is only a consequence of a type error in the same field.
func followsFromType(err *field.Error, errs field.ErrorList) bool {
	return err.Type == field.ErrorTypeNotSupported && slices.ContainsFunc(errs, func(other *field.Error) bool {
		return other.Type == field.ErrorTypeTypeInvalid && other.Field == err.Field
	})
}
