// SPDX-License-Identifier: Apache-2.0

package manifest

import metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

// Find returns an object by namespace and name, or nil.
func Find[T metav1.Object](objects []T, namespace, name string) (found T) {
	for _, object := range objects {
		if object.GetName() == name && object.GetNamespace() == namespace {
			return object
		}
	}

	return found
}

// In returns copies of the objects in a namespace.
func In[S any, T interface {
	*S
	metav1.Object
}](objects []T, namespace string) []S {
	var values []S

	for _, object := range objects {
		if object.GetNamespace() == namespace {
			values = append(values, *object)
		}
	}

	return values
}
