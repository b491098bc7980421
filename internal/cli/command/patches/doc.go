// SPDX-License-Identifier: Apache-2.0

// Package patches runs the commands that work on files of Talos documents: convert, which turns them into a
// TalosConfigPatch with package convert and test-renders it, and patch, which merges them.
//
// Only the CLI imports it.
package patches
