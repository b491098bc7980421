// SPDX-License-Identifier: Apache-2.0

// The control-plane provider's manager creates control-plane Machines and manages their etcd membership.
package main

import (
	"os"

	"github.com/maesh-dev/ichor/controlplane/setup"
)

// version is set by the linker.
var version = "unknown"

func main() {
	setup.Program().Main(version, os.Args[1:])
}
