// SPDX-License-Identifier: Apache-2.0

// The bootstrap provider's manager renders Talos machine configs for Cluster API Machines.
package main

import (
	"fmt"
	"os"
	"runtime/debug"

	ctrl "sigs.k8s.io/controller-runtime"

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

	if err := setup.Run(ctrl.SetupSignalHandler(), version, os.Args[1:], os.Stdout); err != nil {
		fmt.Fprintf(os.Stderr, "error: %v\n", err)
		os.Exit(1)
	}
}
