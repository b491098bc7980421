// SPDX-License-Identifier: Apache-2.0

package kubesim

import (
	"cmp"
	"fmt"
	"net/http"
	"path"
	"slices"

	authenticationv1 "k8s.io/api/authentication/v1"
	authorizationv1 "k8s.io/api/authorization/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apiserver/pkg/authentication/user"
	"k8s.io/component-helpers/auth/rbac/validation"
)

const administrator = "admin"

func authenticate(r *http.Request) authenticationv1.UserInfo {
	if name := r.Header.Get(authenticationv1.ImpersonateUserHeader); name != "" {
		return authenticationv1.UserInfo{Username: name, Groups: r.Header.Values(authenticationv1.ImpersonateGroupHeader)}
	}

	if r.TLS != nil && len(r.TLS.PeerCertificates) > 0 {
		subject := r.TLS.PeerCertificates[0].Subject

		return authenticationv1.UserInfo{Username: subject.CommonName, Groups: subject.Organization}
	}

	return authenticationv1.UserInfo{Username: administrator, Groups: []string{user.SystemPrivilegedGroup}}
}

// grant is a binding with the rules of its role. A ClusterRoleBinding has no namespace.
type grant struct {
	*rbacv1.RoleBinding

	rules []rbacv1.PolicyRule
}

func (s *Server) readPolicy() []grant {
	var grants []grant

	roles := slices.Concat(s.all("roles.rbac.authorization.k8s.io"), s.all("clusterroles.rbac.authorization.k8s.io"))

	for _, object := range slices.Concat(s.all("rolebindings.rbac.authorization.k8s.io"), s.all("clusterrolebindings.rbac.authorization.k8s.io")) {
		binding := as[rbacv1.RoleBinding](object.Unstructured)

		for _, role := range roles {
			inScope := role.GetNamespace() == "" || role.GetNamespace() == binding.Namespace
			if inScope && role.GetKind() == binding.RoleRef.Kind && role.GetName() == binding.RoleRef.Name {
				grants = append(grants, grant{binding, as[rbacv1.Role](role.Unstructured).Rules})
			}
		}
	}

	return grants
}

// allows evaluates RBAC. Kubelets may do anything, and so may everyone outside of resources.
func (s *Server) allows(who authenticationv1.UserInfo, access *authorizationv1.ResourceAttributes) bool {
	if access == nil || slices.Contains(who.Groups, user.SystemPrivilegedGroup) || slices.Contains(who.Groups, user.NodesGroup) {
		return true
	}

	isUser := func(subject rbacv1.Subject) bool {
		switch subject.Kind {
		case rbacv1.ServiceAccountKind:
			return who.Username == "system:serviceaccount:"+subject.Namespace+":"+subject.Name
		case rbacv1.GroupKind:
			return slices.Contains(who.Groups, subject.Name)
		default:
			return who.Username == subject.Name
		}
	}
	needed := []rbacv1.PolicyRule{{
		Verbs: []string{access.Verb}, APIGroups: []string{access.Group},
		Resources: []string{path.Join(access.Resource, access.Subresource)}, ResourceNames: []string{access.Name},
	}}

	s.mu.Lock()
	policy := s.policy
	s.mu.Unlock()

	return slices.ContainsFunc(policy(), func(g grant) bool {
		if cmp.Or(g.Namespace, access.Namespace) != access.Namespace || !slices.ContainsFunc(g.Subjects, isUser) {
			return false
		}

		covered, _ := validation.Covers(g.rules, needed)

		return covered
	})
}

func (s *Server) authorize(r *request) error {
	if s.allows(r.user, &authorizationv1.ResourceAttributes{
		Verb: r.Verb, Group: r.APIGroup, Resource: r.Resource, Subresource: r.Subresource, Namespace: r.Namespace, Name: r.Name,
	}) {
		return nil
	}

	return apierrors.NewForbidden(schema.GroupResource{Group: r.APIGroup, Resource: r.Resource}, r.Name,
		fmt.Errorf("User %q cannot %s resource %q", r.user.Username, r.Verb, path.Join(r.Resource, r.Subresource))) //nolint:staticcheck // The API server's text.
}

// allowedVerbs reports for each verb that writes whether the user of a request may use it on the same object.
func (s *Server) allowedVerbs(r *request) map[string]bool {
	allowed := map[string]bool{}

	for _, verb := range []string{"create", "update", "patch", "delete"} {
		allowed[verb] = s.allows(r.user, &authorizationv1.ResourceAttributes{
			Verb: verb, Group: r.APIGroup, Resource: r.Resource, Subresource: r.Subresource, Namespace: r.Namespace, Name: r.Name,
		})
	}

	return allowed
}

func selects(selector *metav1.LabelSelector, object *stored) bool {
	parsed, err := metav1.LabelSelectorAsSelector(selector)

	return err == nil && parsed.Matches(labels.Set(object.GetLabels()))
}

// aggregateRoles gives each aggregated ClusterRole the rules of the roles that it selects.
func (s *Server) aggregateRoles() {
	roles := s.all("clusterroles.rbac.authorization.k8s.io")

	for _, object := range roles {
		if object.Object["aggregationRule"] == nil {
			continue
		}

		role := as[rbacv1.ClusterRole](object.Unstructured)
		role.Rules = nil

		for _, other := range roles {
			if other != object && slices.ContainsFunc(role.AggregationRule.ClusterRoleSelectors, func(by metav1.LabelSelector) bool { return selects(&by, other) }) {
				role.Rules = append(role.Rules, as[rbacv1.ClusterRole](other.Unstructured).Rules...)
			}
		}

		s.update(object, role)
	}
}
