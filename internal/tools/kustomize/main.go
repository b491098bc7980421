// SPDX-License-Identifier: Apache-2.0

// Command kustomize prints the manifests of the kustomization in a directory, as kustomize build does.
package main

import (
	"context"
	"errors"
	"fmt"
	"os"

	"github.com/maesh-dev/ichor/internal/tools/release"
)

func main() {
	if err := run(os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func run(args []string) error {
	if len(args) != 1 {
		return errors.New("usage: kustomize DIRECTORY")
	}

	manifests, err := release.Kustomize(context.Background(), "", args[0])
	if err != nil {
		return err
	}

	_, err = os.Stdout.Write(manifests)

	return err
}
