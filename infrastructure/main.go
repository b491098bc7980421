// SPDX-License-Identifier: Apache-2.0

// The infrastructure provider's manager runs Cluster API Machines on existing Talos hosts.
package main

import (
	"os"

	"github.com/maesh-dev/ichor/infrastructure/setup"
)

// version is set by the linker.
var version = "unknown"

func main() {
	setup.Program().Main(version, os.Args[1:])
}
