// SPDX-License-Identifier: Apache-2.0

package process

import "syscall"

// processAttributes puts the child in its own process group, so that Ctrl-C reaches only the parent, which stops components
// in order. The kernel kills the child if the parent dies.
func processAttributes() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
}
