// SPDX-License-Identifier: Apache-2.0

// Package fleet supplies the data of the web UI, from a management cluster or from files. It only reads.
//
// A failure is data: each result comes with notices that explain what is missing or stale, and keeps the last value
// that was read.
//
// Only the CLI and its web UI import it.
package fleet
