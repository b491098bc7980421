// SPDX-License-Identifier: Apache-2.0

// Package emit renders the model as Go types and markers, without conversion code. The templates define the file
// layout, and markers.go translates the model's rules to kubebuilder markers.
//
// It is pure: the caller writes the files. Only internal/codegen may import it.
package emit
