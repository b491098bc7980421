// SPDX-License-Identifier: Apache-2.0

// Package schedule decides which Machines of a cluster start their work now, and reports in a Plan why the others wait.
// preconditions.go lists the rules. It is pure.
package schedule
