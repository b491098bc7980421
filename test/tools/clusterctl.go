// SPDX-License-Identifier: Apache-2.0

package tools

import (
	"context"
	"os/exec"
)

// ClusterctlCommand returns a clusterctl command that is isolated from the user's environment and configuration, with
// home as its home directory and no version check. Errors are those of Path.
func ClusterctlCommand(ctx context.Context, home string, arguments ...string) (*exec.Cmd, error) {
	program, err := Path(ctx, Clusterctl)
	if err != nil {
		return nil, err
	}
	command := exec.CommandContext(ctx, program, arguments...)
	command.Env = []string{"HOME=" + home, "XDG_CONFIG_HOME=" + home, "CLUSTERCTL_DISABLE_VERSIONCHECK=true"}
	return command, nil
}
