// SPDX-License-Identifier: Apache-2.0

// Command clusterctl-ichor is a clusterctl plugin that inspects and validates the machine configs that Ichor generates.
// Installed as kubectl-ichor, it is also a kubectl plugin. See package internal/cli.
package main

import (
	"os"

	"k8s.io/cli-runtime/pkg/genericiooptions"

	bootstrap "github.com/maesh-dev/ichor/bootstrap/setup"
	controlplane "github.com/maesh-dev/ichor/controlplane/setup"
	infrastructure "github.com/maesh-dev/ichor/infrastructure/setup"
	"github.com/maesh-dev/ichor/internal/cli"
	"github.com/maesh-dev/ichor/internal/controller/launch"
)

// version is set by the build.
var version string

// managers are the hidden subcommands that the up command runs as processes.
var managers = map[string]func() launch.Program{
	"ichor-bootstrap-manager":      bootstrap.Program,
	"ichor-controlplane-manager":   controlplane.Program,
	"ichor-infrastructure-manager": infrastructure.Program,
}

func main() {
	if len(os.Args) < 2 || managers[os.Args[1]] == nil {
		os.Exit(cli.Main(os.Args, version, genericiooptions.IOStreams{In: os.Stdin, Out: os.Stdout, ErrOut: os.Stderr}))
	}

	managers[os.Args[1]]().Main(version, os.Args[2:])
}
