// SPDX-License-Identifier: Apache-2.0

package secrets

import metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

// Rotation names the annotations for regenerating a Secret. The user sets Ask to any value, and Answered records the
// last fulfilled value. Each new value triggers one rotation.
type Rotation struct{ Ask, Answered string }

// Asked reports whether a request is pending.
func (r Rotation) Asked(object metav1.Object) bool {
	asked, found := object.GetAnnotations()[r.Ask]
	answered, done := object.GetAnnotations()[r.Answered]

	return found && (!done || asked != answered)
}

// Reason returns the message for a requested rotation.
func (r Rotation) Reason() string { return "the annotation " + r.Ask + " requests a rotation" }

// Settle marks a request as fulfilled, or forgets a removed one so that its value can be reused. It reports a change.
func (r Rotation) Settle(object metav1.Object) bool {
	annotations := object.GetAnnotations()
	asked, found := annotations[r.Ask]
	_, done := annotations[r.Answered]

	switch {
	case r.Asked(object):
		annotations[r.Answered] = asked
	case !found && done:
		delete(annotations, r.Answered)
	default:
		return false
	}

	object.SetAnnotations(annotations)

	return true
}
