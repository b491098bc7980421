// SPDX-License-Identifier: Apache-2.0

// Package cli implements Ichor's plugin for clusterctl and kubectl. To add a command, write an options struct with complete, validate and
// run methods, and register it in root.go.
//
// The exit status is 0 on success, 1 if problems were found, and 2 for usage errors and unreadable input. The result types define the
// JSON and YAML output: fields may be added, but not renamed or removed.
//
// Output, warnings and errors contain no secrets unless --show-secrets is set. There are two exceptions: patch filters the user's own
// files without masking, and convert writes secrets to the file that the user specifies.
//
// Only cmd/clusterctl-ichor imports it.
package cli
