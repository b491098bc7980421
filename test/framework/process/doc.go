// SPDX-License-Identifier: Apache-2.0

// Package process runs test components as child processes that log to files. On Linux, they exit even if the parent is
// killed.
//
// It is not pure. Only packages under test/ and commands that start the test environment may import it.
package process
