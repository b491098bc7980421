// SPDX-License-Identifier: Apache-2.0

package harness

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
	// heedTimeout bounds the wait for one right, and heedInterval is how often it is asked for.
	heedTimeout  = time.Minute
	heedInterval = 10 * time.Millisecond
)

// heeded waits until the API server grants what the bindings among the objects give. It learns of them as any client does, some moments
// after they are written: a manager that is faster is refused, and says so in its log.
func (mc *ManagementCluster) heeded(ctx context.Context, objects []*unstructured.Unstructured) error {
	for _, object := range objects {
		if kind := object.GetKind(); object.GroupVersionKind().Group != rbacv1.GroupName || kind != "RoleBinding" && kind != "ClusterRoleBinding" {
			continue
		}
		binding := &rbacv1.RoleBinding{}
		if err := runtime.DefaultUnstructuredConverter.FromUnstructured(object.Object, binding); err != nil {
			return fmt.Errorf("binding %s: %w", object.GetName(), err)
		}
		rules, err := mc.boundRules(ctx, binding)
		if err != nil {
			return fmt.Errorf("binding %s: %w", binding.Name, err)
		}
		for _, subject := range binding.Subjects {
			for _, rule := range rules {
				if len(rule.NonResourceURLs) > 0 && binding.Namespace != "" {
					continue // no URL belongs to a namespace
				}
				if err := mc.granted(ctx, question(binding.Namespace, subject, rule)); err != nil {
					return fmt.Errorf("binding %s: %s %s: %w", binding.Name, subject.Kind, subject.Name, err)
				}
			}
		}
	}
	return nil
}

// boundRules are those of the role that a binding gives. A role that is not there has none.
func (mc *ManagementCluster) boundRules(ctx context.Context, binding *rbacv1.RoleBinding) ([]rbacv1.PolicyRule, error) {
	if binding.RoleRef.Kind == "ClusterRole" {
		role := &rbacv1.ClusterRole{}
		err := mc.client.Get(ctx, client.ObjectKey{Name: binding.RoleRef.Name}, role)
		return role.Rules, client.IgnoreNotFound(err)
	}
	role := &rbacv1.Role{}
	err := mc.client.Get(ctx, client.ObjectKey{Namespace: binding.Namespace, Name: binding.RoleRef.Name}, role)
	return role.Rules, client.IgnoreNotFound(err)
}

func (mc *ManagementCluster) granted(ctx context.Context, spec authorizationv1.SubjectAccessReviewSpec) error {
	return wait.PollUntilContextTimeout(ctx, heedInterval, heedTimeout, true, func(ctx context.Context) (bool, error) {
		review := &authorizationv1.SubjectAccessReview{Spec: spec}
		err := mc.client.Create(ctx, review)
		return review.Status.Allowed, err
	})
}

// question asks for one of the things that a rule allows: the API server learns of a role as a whole.
func question(namespace string, subject rbacv1.Subject, rule rbacv1.PolicyRule) authorizationv1.SubjectAccessReviewSpec {
	spec := authorizationv1.SubjectAccessReviewSpec{User: subject.Name}
	switch subject.Kind {
	case rbacv1.GroupKind:
		spec.User, spec.Groups = "", []string{subject.Name}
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
