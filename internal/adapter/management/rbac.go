// SPDX-License-Identifier: Apache-2.0

package management

import (
	"context"
	"fmt"
	"strings"
	"time"

	authorizationv1 "k8s.io/api/authorization/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/wait"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

const (
	// permissionTimeout bounds the wait for one permission, and permissionInterval is the poll interval.
	permissionTimeout  = time.Minute
	permissionInterval = 10 * time.Millisecond
)

// awaitBindings waits until the bindings among the objects are effective. The API server learns of them through a
// watch, so a manager that starts sooner would log forbidden errors.
func (c *Cluster) awaitBindings(ctx context.Context, objects []*unstructured.Unstructured) error {
	for _, object := range objects {
		if kind := object.GetKind(); object.GroupVersionKind().Group != rbacv1.GroupName || (kind != "RoleBinding" && kind != "ClusterRoleBinding") {
			continue
		}
		binding := &rbacv1.RoleBinding{}
		if err := runtime.DefaultUnstructuredConverter.FromUnstructured(object.Object, binding); err != nil {
			return fmt.Errorf("binding %s: %w", object.GetName(), err)
		}
		rules, err := c.boundRules(ctx, binding)
		if err != nil {
			return fmt.Errorf("binding %s: %w", binding.Name, err)
		}
		for _, subject := range binding.Subjects {
			for _, rule := range rules {
				if len(rule.NonResourceURLs) > 0 && binding.Namespace != "" {
					continue // non-resource URLs are not namespaced
				}
				if err := c.awaitPermission(ctx, reviewOf(binding.Namespace, subject, rule)); err != nil {
					return fmt.Errorf("binding %s: %s %s: %w", binding.Name, subject.Kind, subject.Name, err)
				}
			}
		}
	}
	return nil
}

// boundRules returns the rules of a binding's role, or none if the role does not exist.
func (c *Cluster) boundRules(ctx context.Context, binding *rbacv1.RoleBinding) ([]rbacv1.PolicyRule, error) {
	if binding.RoleRef.Kind == "ClusterRole" {
		role := &rbacv1.ClusterRole{}
		err := c.client.Get(ctx, client.ObjectKey{Name: binding.RoleRef.Name}, role)
		return role.Rules, client.IgnoreNotFound(err)
	}
	role := &rbacv1.Role{}
	err := c.client.Get(ctx, client.ObjectKey{Namespace: binding.Namespace, Name: binding.RoleRef.Name}, role)
	return role.Rules, client.IgnoreNotFound(err)
}

func (c *Cluster) awaitPermission(ctx context.Context, spec authorizationv1.SubjectAccessReviewSpec) error {
	return wait.PollUntilContextTimeout(ctx, permissionInterval, permissionTimeout, true, func(ctx context.Context) (bool, error) {
		review := &authorizationv1.SubjectAccessReview{Spec: spec}
		err := c.client.Create(ctx, review)
		return review.Status.Allowed, err
	})
}

// reviewOf returns an access review for one permission of a rule. One is enough, because a role takes effect as a whole.
func reviewOf(namespace string, subject rbacv1.Subject, rule rbacv1.PolicyRule) authorizationv1.SubjectAccessReviewSpec {
	spec := authorizationv1.SubjectAccessReviewSpec{User: subject.Name}
	switch subject.Kind {
	case rbacv1.GroupKind:
		spec.User = ""
		spec.Groups = []string{subject.Name}
	case rbacv1.ServiceAccountKind:
		spec.User = "system:serviceaccount:" + subject.Namespace + ":" + subject.Name
	}
	if len(rule.NonResourceURLs) > 0 {
		spec.NonResourceAttributes = &authorizationv1.NonResourceAttributes{Path: rule.NonResourceURLs[0], Verb: rule.Verbs[0]}
		return spec
	}
	resource, subresource, _ := strings.Cut(rule.Resources[0], "/")
	spec.ResourceAttributes = &authorizationv1.ResourceAttributes{
		Namespace: namespace, Verb: rule.Verbs[0], Group: rule.APIGroups[0], Resource: resource, Subresource: subresource,
	}
	if len(rule.ResourceNames) > 0 {
		spec.ResourceAttributes.Name = rule.ResourceNames[0]
	}
	return spec
}

// AwaitAggregatedRoles waits until the aggregated ClusterRoles among the objects have rules. Before that, a manager
// would get forbidden errors and back off. Without a controller manager, it returns immediately.
func (c *Cluster) AwaitAggregatedRoles(ctx context.Context, objects []*unstructured.Unstructured) error {
	for _, object := range objects {
		if !c.aggregatesRoles || !isAggregated(object) {
			continue
		}
		role := &rbacv1.ClusterRole{}
		if err := wait.PollUntilContextCancel(ctx, readyInterval, true, func(ctx context.Context) (bool, error) {
			err := c.client.Get(ctx, client.ObjectKey{Name: object.GetName()}, role)
			return len(role.Rules) > 0, err
		}); err != nil {
			return fmt.Errorf("wait for the rules of ClusterRole %s: %w", object.GetName(), err)
		}
	}
	return nil
}

func isAggregated(object *unstructured.Unstructured) bool {
	return object.Object["aggregationRule"] != nil
}
