// SPDX-License-Identifier: Apache-2.0

// Package health evaluates the health checks of a node, and selects those that a config change needs. It is pure.
package health
