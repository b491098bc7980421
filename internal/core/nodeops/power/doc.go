// SPDX-License-Identifier: Apache-2.0

// Package power decides how a whole cluster is shut down and started again, and which machines can be switched off. Its
// table of steps is in steps.go. It is pure.
package power
