// SPDX-License-Identifier: Apache-2.0

package nodeops

import "time"

// FallbackKept is a failure to keep Talos from going back to the previous image by itself.
type FallbackKept struct {
	Problem string `json:"problem"`

	// Retry is when to try again. It is zero if Talos has denied the call.
	Retry time.Time `json:"retry,omitzero"`
}
