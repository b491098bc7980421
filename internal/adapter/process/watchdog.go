// SPDX-License-Identifier: Apache-2.0

package process

import (
	"os/exec"
	"syscall"
)

// StartWatched starts a command that ends with this process, on systems without a parent-death signal. It joins a
// shell's process group. The shell kills the group when its input closes: on release, or when this process dies.
func StartWatched(cmd *exec.Cmd) (release func(), err error) {
	watchdog := exec.Command("/bin/sh", "-c", "read -r line; kill -s KILL 0")
	watchdog.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}

	input, err := watchdog.StdinPipe()
	if err != nil {
		return nil, err
	}

	if err := watchdog.Start(); err != nil {
		return nil, err
	}

	release = func() {
		_ = input.Close()
		_ = watchdog.Wait() // It kills itself too.
	}

	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pgid: watchdog.Process.Pid}
	if err := cmd.Start(); err != nil {
		release()

		return nil, err
	}

	return release, nil
}
