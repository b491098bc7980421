// SPDX-License-Identifier: Apache-2.0

// Command clusterctl-ichor is a clusterctl plugin that inspects and validates the machine configs that Ichor generates.
// Installed as kubectl-ichor, it is also a kubectl plugin. See package internal/cli.
package main

import (
	"context"
	"fmt"
	"io"
	"os"

	"k8s.io/cli-runtime/pkg/genericiooptions"
	ctrl "sigs.k8s.io/controller-runtime"

	bootstrap "github.com/maesh-dev/ichor/bootstrap/setup"
	controlplane "github.com/maesh-dev/ichor/controlplane/setup"
	infrastructure "github.com/maesh-dev/ichor/infrastructure/setup"
	"github.com/maesh-dev/ichor/internal/cli"
)

// version is set by the build.
var version string

// managers are the hidden subcommands that the up command runs as processes.
var managers = map[string]func(ctx context.Context, version string, args []string, out io.Writer) error{
	"ichor-bootstrap-manager":      bootstrap.Run,
	"ichor-controlplane-manager":   controlplane.Run,
	"ichor-infrastructure-manager": infrastructure.Run,
}

func main() {
	if len(os.Args) < 2 || managers[os.Args[1]] == nil {
		os.Exit(cli.Main(os.Args, version, genericiooptions.IOStreams{In: os.Stdin, Out: os.Stdout, ErrOut: os.Stderr}))
	}

	if err := managers[os.Args[1]](ctrl.SetupSignalHandler(), version, os.Args[2:], os.Stdout); err != nil {
		fmt.Fprintf(os.Stderr, "error: %v\n", err)
		os.Exit(1)
	}
}
