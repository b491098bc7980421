// SPDX-License-Identifier: Apache-2.0

// Package realtalos tests Ichor on Talos machines in maintenance mode, which it erases. It starts its own management
// cluster. See test/external/realtalos/README.md.
package realtalos
