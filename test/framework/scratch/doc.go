// SPDX-License-Identifier: Apache-2.0

// Package scratch makes the temporary directories of the test world. Who makes one removes it in the end; what a process leaves that panicked or
// was killed is removed by the next one that makes a directory. Its logs stay for a day, to be read.
//
// It is not pure, and only packages under test/ may import it.
package scratch
