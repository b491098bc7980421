// SPDX-License-Identifier: Apache-2.0

package records

import (
	"bytes"
	"encoding/json"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// ApplierOf returns the field manager that owns an annotation or a field of that name through server-side apply, or "".
func ApplierOf(object metav1.Object, key string) string {
	for _, entry := range object.GetManagedFields() {
		fields, _ := json.Marshal(entry.FieldsV1) // They were decoded from JSON.

		if entry.Operation == metav1.ManagedFieldsOperationApply && bytes.Contains(fields, []byte(`"f:`+key+`"`)) {
			return entry.Manager
		}
	}

	return ""
}
