// SPDX-License-Identifier: Apache-2.0

// Package cli defines the commands, flags and help texts of Ichor's plugin for clusterctl and kubectl. Each command
// binds its flags to an options struct of a subpackage, which does the work. root.go registers the commands.
//
// The exit status is 0 on success, 1 if problems were found, and 2 for usage errors and unreadable input.
//
// Output, warnings and errors contain no secrets unless --show-secrets is set. There are two exceptions: patch filters
// the user's own files without masking, and convert writes secrets to the file that the user specifies.
//
// Only cmd/clusterctl-ichor imports it.
package cli
