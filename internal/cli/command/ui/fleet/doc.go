// SPDX-License-Identifier: Apache-2.0

// Package fleet supplies the data of the web UI, from a management cluster or from files. It only reads.
//
// A failure is data: each result keeps the last value that was read, and its notices explain what is missing or stale.
//
// Only the CLI and its web UI import it.
package fleet
