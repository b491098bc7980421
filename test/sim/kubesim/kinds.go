// SPDX-License-Identifier: Apache-2.0

package kubesim

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"sync"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/runtime/serializer"
	utilruntime "k8s.io/apimachinery/pkg/util/runtime"
	clientgoscheme "k8s.io/client-go/kubernetes/scheme"
)

var (
	scheme = newScheme()
	codecs = serializer.NewCodecFactory(scheme)
)

func newScheme() *runtime.Scheme {
	s := runtime.NewScheme()
	utilruntime.Must(clientgoscheme.AddToScheme(s))
	utilruntime.Must(apiextensionsv1.AddToScheme(s))

	return s
}

// The built-in kinds, by API version.
var (
	namespacedKinds = map[string]string{
		"v1":                           "ConfigMap Event PersistentVolumeClaim Pod Secret Service ServiceAccount",
		"apps/v1":                      "DaemonSet Deployment ReplicaSet StatefulSet",
		"batch/v1":                     "CronJob Job",
		"coordination.k8s.io/v1":       "Lease",
		"discovery.k8s.io/v1":          "EndpointSlice",
		"events.k8s.io/v1":             "Event",
		"policy/v1":                    "PodDisruptionBudget",
		"rbac.authorization.k8s.io/v1": "Role RoleBinding",
	}
	clusterKinds = map[string]string{
		"v1":                              "Namespace Node PersistentVolume",
		"admissionregistration.k8s.io/v1": "MutatingWebhookConfiguration ValidatingAdmissionPolicy ValidatingAdmissionPolicyBinding ValidatingWebhookConfiguration",
		"apiextensions.k8s.io/v1":         "CustomResourceDefinition",
		"authentication.k8s.io/v1":        "TokenReview",
		"authorization.k8s.io/v1":         "SelfSubjectAccessReview SubjectAccessReview",
		"certificates.k8s.io/v1":          "CertificateSigningRequest",
		"rbac.authorization.k8s.io/v1":    "ClusterRole ClusterRoleBinding",
		"storage.k8s.io/v1":               "CSINode StorageClass VolumeAttachment",
	}
)

// kind is a served kind. It is immutable: a changed CRD gets a new one.
type kind struct {
	schema.GroupVersionKind

	resource              schema.GroupResource
	namespaced, hasStatus bool

	// schema is nil for a built-in kind. It compiles the CRD on first use.
	schema func() (*customSchema, error)
}

func builtinKinds() map[schema.GroupResource]*kind {
	kinds := map[schema.GroupResource]*kind{}

	for namespaced, table := range map[bool]map[string]string{true: namespacedKinds, false: clusterKinds} {
		for version, names := range table {
			for name := range strings.FieldsSeq(names) {
				gvk := schema.FromAPIVersionAndKind(version, name)
				plural, _ := meta.UnsafeGuessKindToResource(gvk)
				kinds[plural.GroupResource()] = &kind{GroupVersionKind: gvk, resource: plural.GroupResource(), namespaced: namespaced, hasStatus: true}
			}
		}
	}

	return kinds
}

// define serves the storage version of a CRD, or stops serving its kind. The caller holds the lock.
func (s *Server) define(object *unstructured.Unstructured, deleted bool) {
	crd := as[apiextensionsv1.CustomResourceDefinition](object)
	resource := schema.GroupResource{Group: crd.Spec.Group, Resource: crd.Spec.Names.Plural}

	delete(s.kinds, resource)

	for _, version := range crd.Spec.Versions {
		if deleted || !version.Storage || !version.Served {
			continue
		}

		gvk := schema.GroupVersionKind{Group: crd.Spec.Group, Version: version.Name, Kind: crd.Spec.Names.Kind}
		s.kinds[resource] = &kind{
			GroupVersionKind: gvk, resource: resource, namespaced: crd.Spec.Scope == apiextensionsv1.NamespaceScoped,
			hasStatus: version.Subresources != nil && version.Subresources.Status != nil,
			schema:    sync.OnceValues(func() (*customSchema, error) { return compile(gvk, version.Schema.OpenAPIV3Schema) }),
		}
	}

	if s.kinds[resource] == nil {
		s.endWatches(resource)
	}
}

// discover returns the discovery document at a path, or nil.
func (s *Server) discover(path string) any {
	s.mu.Lock()
	defer s.mu.Unlock()

	lists := map[schema.GroupVersion][]metav1.APIResource{}

	for _, k := range s.kinds {
		verbs := []string{"create", "delete", "get", "list", "patch", "update", "watch"}
		if k.isReview() {
			verbs = verbs[:1]
		}

		lists[k.GroupVersion()] = append(lists[k.GroupVersion()], metav1.APIResource{
			Name: k.resource.Resource, SingularName: strings.ToLower(k.Kind), Kind: k.Kind, Namespaced: k.namespaced, Verbs: verbs,
		})
	}

	core := schema.GroupVersion{Version: "v1"}
	lists[core] = append(lists[core], metav1.APIResource{Name: "pods/eviction", Kind: "Eviction", Group: "policy", Version: "v1", Namespaced: true})
	groups := &metav1.APIGroupList{}

	for _, version := range slices.SortedFunc(maps.Keys(lists), func(a, b schema.GroupVersion) int { return cmp.Compare(a.String(), b.String()) }) {
		if path == "/api/"+version.String() || path == "/apis/"+version.String() {
			return &metav1.APIResourceList{GroupVersion: version.String(), APIResources: lists[version]}
		}

		if version != core {
			only := metav1.GroupVersionForDiscovery{GroupVersion: version.String(), Version: version.Version}
			groups.Groups = append(groups.Groups, metav1.APIGroup{Name: version.Group, Versions: []metav1.GroupVersionForDiscovery{only}, PreferredVersion: only})
		}
	}

	return map[string]any{"/api": &metav1.APIVersions{Versions: []string{"v1"}}, "/apis": groups}[path]
}

// as converts a stored object to its Go type. That cannot fail, because built-in objects are stored only after the same
// conversion.
func as[T any](object *unstructured.Unstructured) *T {
	typed := new(T)
	utilruntime.Must(runtime.DefaultUnstructuredConverter.FromUnstructured(object.Object, typed))

	return typed
}
