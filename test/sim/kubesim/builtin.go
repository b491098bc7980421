// SPDX-License-Identifier: Apache-2.0

package kubesim

import (
	"cmp"
	"slices"
	"strings"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	authenticationv1 "k8s.io/api/authentication/v1"
	authorizationv1 "k8s.io/api/authorization/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
)

// normalizeBuiltin passes an object through its Go type, and sets the defaults that clients rely on.
func (k *kind) normalizeBuiltin(object *unstructured.Unstructured) error {
	typed, err := scheme.New(k.GroupVersionKind)
	if err != nil {
		return err
	}

	if err := runtime.DefaultUnstructuredConverter.FromUnstructured(object.Object, typed); err != nil {
		return err
	}

	switch typed := typed.(type) {
	case *corev1.Namespace:
		if typed.Name != "" {
			metav1.SetMetaDataLabel(&typed.ObjectMeta, corev1.LabelMetadataName, typed.Name)
		}
	case *corev1.Secret:
		if typed.Data == nil {
			typed.Data = map[string][]byte{}
		}

		for key, value := range typed.StringData {
			typed.Data[key] = []byte(value)
		}

		typed.StringData = nil
		typed.Type = cmp.Or(typed.Type, corev1.SecretTypeOpaque)
	case *appsv1.Deployment:
		typed.Spec.Replicas = cmp.Or(typed.Spec.Replicas, new(int32(1)))
	}

	object.Object, err = runtime.DefaultUnstructuredConverter.ToUnstructured(typed)

	return err
}

func setInitialStatus(object *unstructured.Unstructured) {
	switch object.GetKind() {
	case "Pod":
		object.Object["status"] = map[string]any{"phase": string(corev1.PodPending)}
	case "Namespace":
		object.Object["status"] = map[string]any{"phase": string(corev1.NamespaceActive)}
	}
}

func hasEnded(pod *corev1.Pod) bool {
	return pod.Status.Phase == corev1.PodSucceeded || pod.Status.Phase == corev1.PodFailed
}

func isReady(pod *corev1.Pod) bool {
	return slices.ContainsFunc(pod.Status.Conditions, func(c corev1.PodCondition) bool {
		return c.Type == corev1.PodReady && c.Status == corev1.ConditionTrue
	})
}

func (k *kind) isReview() bool { return strings.HasSuffix(k.Kind, "Review") }

// token is the only service account token. No request can authenticate with it.
const token = "simulated"

// review responds to the requests that store nothing.
func (s *Server) review(r *request) (runtime.Object, error) {
	object, kind, err := codecs.UniversalDeserializer().Decode(r.body, nil, nil)
	if err != nil {
		return nil, err
	}

	object.GetObjectKind().SetGroupVersionKind(*kind)

	switch review := object.(type) {
	case *authorizationv1.SubjectAccessReview:
		review.Status.Allowed = s.allows(authenticationv1.UserInfo{Username: review.Spec.User, Groups: review.Spec.Groups}, review.Spec.ResourceAttributes)
	case *authorizationv1.SelfSubjectAccessReview:
		review.Status.Allowed = s.allows(r.user, review.Spec.ResourceAttributes)
	case *authenticationv1.TokenReview:
		review.Status.Authenticated = review.Spec.Token == token
	case *authenticationv1.TokenRequest:
		review.Status = authenticationv1.TokenRequestStatus{Token: token, ExpirationTimestamp: metav1.NewTime(time.Now().Add(time.Hour))}
	}

	return object, nil
}
