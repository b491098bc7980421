// SPDX-License-Identifier: Apache-2.0

// Package adopt derives Ichor's objects from the machine configs of a running cluster, and proves that they render
// those configs again. It performs no I/O.
package adopt
