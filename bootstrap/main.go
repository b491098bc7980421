// SPDX-License-Identifier: Apache-2.0

// The bootstrap provider's manager renders Talos machine configs for Cluster API Machines.
package main

import (
	"os"
	"runtime/debug"

	"github.com/maesh-dev/ichor/bootstrap/setup"
)

// version is set by the linker.
var version = "unknown"

// gcPercent is the default for GOGC. Most of the live heap is caches, which do not need room to double. At 25, the
// manager is a fifth slower.
const gcPercent = 30

func main() {
	if os.Getenv("GOGC") == "" {
		debug.SetGCPercent(gcPercent)
	}

	setup.Program().Main(version, os.Args[1:])
}
