// SPDX-License-Identifier: Apache-2.0

// Package health evaluates the health checks of a node, and selects the probes for a config change. It is pure.
package health
