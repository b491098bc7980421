// SPDX-License-Identifier: Apache-2.0

// Command release writes the files of a release: manifests, a clusterctl repository, container images or CLI archives.
package main

import (
	"context"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"syscall"

	"github.com/maesh-dev/ichor/internal/tools/release"
	"github.com/maesh-dev/ichor/internal/tools/release/packaging"
)

var (
	repository = flag.Bool("repository", false, "write a clusterctl repository and its clusterctl.yaml")
	images     = flag.String("images", "", "write container images from the binaries in this directory")
	push       = flag.Bool("push", false, "push the images to the registry")
	archives   = flag.String("archives", "", "write CLI archives from the binaries in this directory")
)

func main() {
	options := release.Options{Root: "."}
	flag.StringVar(&options.Version, "version", "", "release version, such as v0.1.0")
	flag.StringVar(&options.Registry, "registry", "", "image name prefix, such as registry.example.com/ichor")
	flag.StringVar(&options.GitHubRepository, "github-repository", os.Getenv("GITHUB_REPOSITORY"), "OWNER/NAME of a fork that publishes the release")
	flag.StringVar(&options.Output, "output", "", "output directory")
	flag.Parse()

	if err := run(options); err != nil {
		fmt.Fprintf(os.Stderr, "error: %v\n", err)
		os.Exit(1)
	}

	_, _ = fmt.Fprintf(os.Stdout, "wrote %s\n", options.Output)

	if *repository {
		_, _ = fmt.Fprintf(os.Stdout, "use it with: clusterctl init --config %s --bootstrap ichor ...\n", filepath.Join(options.Output, release.ConfigFile))
	}
}

func run(options release.Options) error {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()

	switch {
	case *repository:
		return release.WriteRepository(ctx, options)
	case *images != "":
		return packaging.WriteImages(ctx, *images, options, *push)
	case *archives != "":
		return packaging.WriteArchives(*archives, options)
	default:
		return release.Write(ctx, options)
	}
}
