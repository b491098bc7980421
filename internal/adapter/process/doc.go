// SPDX-License-Identifier: Apache-2.0

// Package process runs components as child processes that log to files, and that exit even if their parent is killed.
//
// It is not pure.
package process
