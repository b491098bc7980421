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

// gcPercent is the default for GOGC. The heap is mostly caches, which need not double. At 25, it is a fifth slower.
const gcPercent = 30

func main() {
	if os.Getenv("GOGC") == "" {
		debug.SetGCPercent(gcPercent)
	}

	setup.Program().Main(version, os.Args[1:])
}
