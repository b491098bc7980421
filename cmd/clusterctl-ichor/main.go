// SPDX-License-Identifier: Apache-2.0

// Command clusterctl-ichor is a clusterctl plugin that inspects and validates the machine configs that Ichor generates.
// Installed as kubectl-ichor, it is also a kubectl plugin. See package internal/cli.
package main

import (
	"os"

	"k8s.io/cli-runtime/pkg/genericiooptions"

	"github.com/maesh-dev/ichor/internal/cli"
)

// version is set by the build.
var version string

func main() {
	os.Exit(cli.Main(os.Args, version, genericiooptions.IOStreams{In: os.Stdin, Out: os.Stdout, ErrOut: os.Stderr}))
}
