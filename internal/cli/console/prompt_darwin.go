// SPDX-License-Identifier: Apache-2.0

package console

import "golang.org/x/sys/unix"

// discardInput drops what was typed on a terminal and not yet read.
func discardInput(terminal uintptr) error {
	return unix.IoctlSetPointerInt(int(terminal), unix.TIOCFLUSH, unix.TCIFLUSH)
}
