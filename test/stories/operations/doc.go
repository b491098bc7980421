// SPDX-License-Identifier: Apache-2.0

// Package operations has only tests. They run the reconciler of node operations through its controls, probes and queue.
package operations
