// SPDX-License-Identifier: Apache-2.0

// Package secrets generates, decodes and validates the Talos secrets bundle, the Cluster API Secrets derived from it,
// and the talosconfig. Names and formats match the existing Talos providers, so their clusters can be adopted.
//
// It performs no I/O, and its errors hold no secret values. The clock is injected; randomness comes from machinery.
package secrets
