// SPDX-License-Identifier: Apache-2.0

//go:build unix && !linux

package process

import "syscall"

// processAttributes puts the child in its own process group, so that Ctrl-C reaches only the parent, which stops components
// in order. Unlike on Linux, the child survives if the parent is killed.
func processAttributes() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Setpgid: true}
}
