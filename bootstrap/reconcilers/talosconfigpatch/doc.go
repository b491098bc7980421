// SPDX-License-Identifier: Apache-2.0

// Package talosconfigpatch reports whether a TalosConfigPatch renders on every targeted machine, whether it has an
// effect, and how many machines run it. Rendering does not depend on this report.
//
// All patches of a namespace are evaluated together (survey.go), with changes batched (window.go). Machines that differ
// only by name are rendered once, and results are cached until an input changes.
package talosconfigpatch
