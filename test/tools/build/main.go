// SPDX-License-Identifier: Apache-2.0

// Command build builds the test tools named as arguments, or all of them. It skips cached tools.
package main

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"

	"github.com/maesh-dev/ichor/test/tools"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := run(ctx, os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, err)
		stop()
		os.Exit(1)
	}
}

func run(ctx context.Context, args []string) error {
	flags := flag.NewFlagSet("build", flag.ExitOnError)
	asJSON := flags.Bool("print", false, "print the paths as JSON, by name, on the standard output")
	output := flags.String("output", "", "also copy the tools into this directory")
	platform := flags.String("platform", "", "build static binaries for a release, such as darwin_arm64")
	links := flags.String("link-kubernetes", "", "build nothing, but fill this directory with links to any supported Kubernetes, for $"+tools.KubernetesEnv)
	flags.Usage = func() {
		fmt.Fprintf(flags.Output(), "Usage: build [FLAG...] [TOOL...]\n\nTools: %s\nCache: $%s, or ichor/test-tools in the user's cache directory\n\n",
			strings.Join(tools.Names(), " "), tools.CacheEnv)
		flags.PrintDefaults()
	}
	if err := flags.Parse(args); err != nil {
		return err
	}
	names := flags.Args()
	if len(names) == 0 {
		names = tools.Names()
	}

	builder, err := tools.NewBuilder(os.Stderr)
	if err != nil {
		return err
	}
	if *links != "" {
		return builder.LinkKubernetes(ctx, *links)
	}
	if *output != "" {
		builder.Kubernetes = "" // An installation or a release always gets the pinned version.
	}
	builder.Platform = *platform
	paths := make(map[string]string, len(names))
	for _, name := range names {
		if paths[name], err = builder.Path(ctx, name); err != nil {
			return err
		}
		if *output == "" {
			continue
		}
		if err := exec.CommandContext(ctx, "cp", paths[name], filepath.Join(*output, name)).Run(); err != nil {
			return fmt.Errorf("copy %s to %s: %w", name, *output, err)
		}
	}
	if !*asJSON {
		return nil
	}
	encoder := json.NewEncoder(os.Stdout)
	encoder.SetIndent("", "  ")
	return encoder.Encode(paths)
}
