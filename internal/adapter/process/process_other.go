// SPDX-License-Identifier: Apache-2.0

//go:build unix && !linux

package process

import "os/exec"

func start(cmd *exec.Cmd) (release func(), err error) { return StartWatched(cmd) }
