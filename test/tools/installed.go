// SPDX-License-Identifier: Apache-2.0

package tools

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
)

// versionArguments make the tools that users often have print their version.
var versionArguments = map[string][]string{
	Etcd:                  {"--version"},
	KubeAPIServer:         {"--version"},
	KubeControllerManager: {"--version"},
	Kubectl:               {"version", "--client"},
	Clusterctl:            {"version", "--output", "short"},
}

// findInstalled returns a binary of exactly the pinned version from $KUBEBUILDER_ASSETS or $PATH, or an empty string.
func findInstalled(ctx context.Context, t tool, version string) string {
	arguments, known := versionArguments[t.name]
	if !known {
		return ""
	}
	for _, dir := range append([]string{os.Getenv("KUBEBUILDER_ASSETS")}, filepath.SplitList(os.Getenv("PATH"))...) {
		if !filepath.IsAbs(dir) {
			continue
		}
		command := exec.CommandContext(ctx, filepath.Join(dir, t.name), arguments...)
		command.Env = append(os.Environ(), "CLUSTERCTL_DISABLE_VERSIONCHECK=true")
		output, err := command.Output()
		if err == nil && slices.ContainsFunc(strings.Fields(string(output)), func(word string) bool { return word == version || "v"+word == version }) {
			return command.Path
		}
	}
	return ""
}
