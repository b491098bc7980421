// SPDX-License-Identifier: Apache-2.0

// Package scratch creates temporary directories for tests. Callers remove their own. If a process panics or is killed,
// the next one to create a directory cleans up after it, keeping logs for a day.
//
// It is not pure, and only packages under test/ may import it.
package scratch
