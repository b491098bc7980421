// SPDX-License-Identifier: Apache-2.0

package pods

import (
	"context"
	"fmt"
	"os/exec"
	"slices"
)

// namespaces are the flags of unshare that let any user mount file systems.
var namespaces = []string{"--map-root-user", "--mount"}

// confinement runs a program in a read-only root that holds only the program and the Pod's directory. Container
// runtimes set the same HOME for a user that the image does not know.
const confinement = `
dir=$1 program=$2 root=$1/root
shift 2
mkdir -p "$root"
mount -t tmpfs image "$root"
mkdir -p "$root$dir"
touch "$root/manager"
mount --bind "$dir" "$root$dir"
mount --bind "$program" "$root/manager"
mount -o remount,bind,ro "$root"
exec env -u TMPDIR HOME=/ unshare --root="$root" /manager "$@"`

// CanConfine returns an error if this host cannot run an Image with Confined.
func CanConfine(ctx context.Context) error {
	if output, err := exec.CommandContext(ctx, "unshare", slices.Concat(namespaces, []string{"true"})...).CombinedOutput(); err != nil {
		return fmt.Errorf("unshare cannot create a user namespace: %w: %s", err, output)
	}

	return nil
}

// command returns the command line for a Pod whose files are in dir.
func (i Image) command(dir string, arguments []string) (string, []string) {
	if !i.Confined {
		return i.Program, arguments
	}

	return "unshare", slices.Concat(namespaces, []string{"sh", "-ec", confinement, "sh", dir, i.Program}, arguments)
}
