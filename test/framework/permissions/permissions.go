// SPDX-License-Identifier: Apache-2.0

package permissions

import (
	"fmt"
	"net/http"
	"net/url"
	"path"
	"slices"
	"strings"

	eventsv1 "k8s.io/api/events/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/maesh-dev/ichor/test/framework/harness"
)

// Permission permits one verb on a resource or non-resource URL. An empty Namespace or Name matches all.
type Permission struct{ Namespace, Group, Resource, Name, URL, Verb string }

func (r Permission) String() string {
	if r.URL != "" {
		return r.Verb + " " + r.URL
	}

	what := r.Resource + "." + r.Group
	where := "every namespace"
	if r.Name != "" {
		what += " " + r.Name
	}

	if r.Namespace != "" {
		where = "namespace " + r.Namespace
	}

	return fmt.Sprintf("%s %s in %s", r.Verb, what, where)
}

// needed returns the RBAC verbs that a request requires.
func needed(request harness.Request) []string {
	verbs := []string{request.Verb}

	switch uri, err := url.ParseRequestURI(request.URI); {
	case request.Verb == "patch" && request.Code == http.StatusCreated:
		// An apply that creates an object also needs create.
		verbs = append(verbs, "create")
	case request.Verb == "watch" && err == nil && uri.Query().Get("sendInitialEvents") == "true":
		// A streaming list falls back to list on API servers that do not support it.
		verbs = append(verbs, "list")
	case request.Verb == "create" && request.Group == eventsv1.GroupName && request.Resource == "events":
		// Repeated events are patched to update their count. Whether that happens during a test depends on timing.
		verbs = append(verbs, "patch")
	}

	return verbs
}

// grants reports whether this RBAC permission is one that the API server needed in order to allow the request.
func (r Permission) grants(request harness.Request) bool {
	if request.Forbidden() || !slices.Contains(needed(request), r.Verb) {
		return false
	}

	if r.URL != "" {
		requested, _, _ := strings.Cut(request.URI, "?")

		return request.Resource == "" && requested == r.URL
	}

	return (r.Namespace == "" || r.Namespace == request.Namespace) && (r.Name == "" || r.Name == request.Name) &&
		r.Group == request.Group && r.Resource == path.Join(request.Resource, request.Subresource)
}

// Granted lists the permissions that the components grant to the ServiceAccount, and any problems with the roles and
// bindings.
func Granted(components []*unstructured.Unstructured, account string) (permissions []Permission, faults []string) {
	roles := map[string][]rbacv1.PolicyRule{}

	for _, component := range components {
		if kind := component.GetKind(); kind == "Role" || kind == "ClusterRole" {
			role := &rbacv1.ClusterRole{}
			if err := runtime.DefaultUnstructuredConverter.FromUnstructured(component.Object, role); err != nil {
				faults = append(faults, err.Error())
			}

			roles[kind+"/"+component.GetNamespace()+"/"+component.GetName()] = role.Rules
			faults = append(faults, wildcards(component.GetName(), role.Rules)...)
		}
	}

	for _, component := range components {
		if kind := component.GetKind(); kind != "RoleBinding" && kind != "ClusterRoleBinding" {
			continue
		}

		binding := &rbacv1.RoleBinding{}
		if err := runtime.DefaultUnstructuredConverter.FromUnstructured(component.Object, binding); err != nil {
			faults = append(faults, err.Error())
		}

		if !slices.ContainsFunc(binding.Subjects, func(s rbacv1.Subject) bool { return s.Kind == "ServiceAccount" && s.Name == account }) {
			continue
		}

		namespace := binding.Namespace
		if binding.RoleRef.Kind == "ClusterRole" {
			namespace = ""
		}

		rules, ok := roles[binding.RoleRef.Kind+"/"+namespace+"/"+binding.RoleRef.Name]
		if !ok {
			faults = append(faults, fmt.Sprintf("%s %s binds %s %s, which is not there", component.GetKind(), binding.Name, binding.RoleRef.Kind, binding.RoleRef.Name))
		}

		permissions = append(permissions, expand(binding.Namespace, rules)...)
	}

	return permissions, faults
}

func expand(namespace string, rules []rbacv1.PolicyRule) []Permission {
	var permissions []Permission

	for _, rule := range rules {
		names := rule.ResourceNames
		if len(names) == 0 {
			names = []string{""}
		}

		for _, verb := range rule.Verbs {
			for _, url := range rule.NonResourceURLs {
				permissions = append(permissions, Permission{URL: url, Verb: verb})
			}

			for _, group := range rule.APIGroups {
				for _, resource := range rule.Resources {
					for _, name := range names {
						permissions = append(permissions, Permission{Namespace: namespace, Group: group, Resource: resource, Name: name, Verb: verb})
					}
				}
			}
		}
	}

	return permissions
}

func wildcards(role string, rules []rbacv1.PolicyRule) []string {
	var faults []string

	for _, rule := range rules {
		for _, value := range slices.Concat(rule.APIGroups, rule.Resources, rule.ResourceNames, rule.Verbs, rule.NonResourceURLs) {
			if strings.Contains(value, "*") {
				faults = append(faults, fmt.Sprintf("role %s has the wildcard %q", role, value))
			}
		}
	}

	return faults
}

// Compare reports missing and unused permissions.
func Compare(permissions []Permission, requests []harness.Request) (faults []string) {
	for _, request := range requests {
		if request.Forbidden() {
			faults = append(faults, fmt.Sprintf("missing: %s %s", request.Verb, request.URI))
		}
	}

	for _, permission := range permissions {
		if !slices.ContainsFunc(requests, permission.grants) {
			faults = append(faults, "unused: "+permission.String())
		}
	}

	slices.Sort(faults)

	return slices.Compact(faults)
}
