// SPDX-License-Identifier: Apache-2.0

package pods

import (
	"path"
	"strings"
)

// Image is what runs in place of a container image.
type Image struct {
	// Program is the path of the manager.
	Program string

	// LeaseNamespaceFlag is the manager's flag, including the leading dashes, that sets the namespace of the leader
	// election lease. It is empty if the manager has no such flag.
	LeaseNamespaceFlag string

	// Confined hides the host's files from the manager, as an image that holds nothing else does, and makes its root read-only.
	Confined bool

	// ExclusivePorts are fixed ports that the manager always binds. The Pod waits until no other test process on this host
	// uses them, as it would for host ports.
	ExclusivePorts []int
}

// imageName returns the last path element of an image reference, without tag and digest.
func imageName(reference string) string {
	name := path.Base(reference)
	name, _, _ = strings.Cut(name, "@")
	name, _, _ = strings.Cut(name, ":")

	return name
}

// find returns the Image for a reference, by name and tag, such as manager:v0.1.0, or else by name alone.
func find(images map[string]Image, reference string) (Image, bool) {
	name := imageName(reference)

	if _, tag, tagged := strings.Cut(path.Base(reference), ":"); tagged {
		if image, ok := images[name+":"+tag]; ok {
			return image, true
		}
	}

	image, ok := images[name]

	return image, ok
}
