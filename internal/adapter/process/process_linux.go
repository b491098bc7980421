// SPDX-License-Identifier: Apache-2.0

package process

import (
	"os/exec"
	"syscall"
)

// start puts the child in its own process group, so that Ctrl-C reaches only the parent, which stops components in
// order. The kernel kills the child if the parent dies.
func start(cmd *exec.Cmd) (release func(), err error) {
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}

	return func() {}, cmd.Start()
}
