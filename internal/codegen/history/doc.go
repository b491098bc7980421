// SPDX-License-Identifier: Apache-2.0

// Package history finds the first Talos version of each kind, field and value by comparing machinery's minor versions.
//
// A build contains only one version, so the others are parsed without compiling them or fetching their dependencies.
// Types from other modules are treated as leaves.
//
// It runs the go command and reads source files. Only internal/codegen and the tests of its output may import it.
package history
