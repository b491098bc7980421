// SPDX-License-Identifier: Apache-2.0

// Package steps advances one running operation. Next returns its next step, and After the state that follows the action
// of that step. steps.go has the state machine. A step is a function of an Operation, whose methods are the queries
// that steps share. It is pure.
package steps
