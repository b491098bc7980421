// SPDX-License-Identifier: Apache-2.0

package tools

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
)

// versionArguments make the tools that users often have print their version.
var versionArguments = map[string][]string{
	Etcd:                  {"--version"},
	KubeAPIServer:         {"--version"},
	KubeControllerManager: {"--version"},
	Kubectl:               {"version", "--client"},
	Clusterctl:            {"version", "--output", "short"},
}

// printedVersion matches a version, with any suffix. Each tool prints its own first, and etcd prints it without the v.
var printedVersion = regexp.MustCompile(`\d+\.\d+\.\d+\S*`)

// searchPath lists the directories with installed tools: $KUBEBUILDER_ASSETS, and then $PATH.
func searchPath() []string {
	dirs := append([]string{os.Getenv("KUBEBUILDER_ASSETS")}, filepath.SplitList(os.Getenv("PATH"))...)
	return slices.DeleteFunc(dirs, func(dir string) bool { return !filepath.IsAbs(dir) })
}

// findInstalled returns the first binary of exactly the given version in dirs, or an empty string.
func findInstalled(ctx context.Context, dirs []string, name, version string) string {
	for _, dir := range dirs {
		if installedVersion(ctx, dir, name) == version {
			return filepath.Join(dir, name)
		}
	}
	return ""
}

// installedVersion returns the version of a tool in a directory, or an empty string if it is missing or does not run.
func installedVersion(ctx context.Context, dir, name string) string {
	arguments, known := versionArguments[name]
	if !known {
		return ""
	}
	command := exec.CommandContext(ctx, filepath.Join(dir, name), arguments...)
	command.Env = append(os.Environ(), "CLUSTERCTL_DISABLE_VERSIONCHECK=true")
	output, err := command.Output()
	if err != nil || !printedVersion.Match(output) {
		return ""
	}
	return "v" + string(printedVersion.Find(output))
}
