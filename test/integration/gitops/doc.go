// SPDX-License-Identifier: Apache-2.0

// Package gitops tests how Argo CD and Flux assess Ichor's objects. It runs the health checks in docs/gitops with the
// same interpreters and libraries. It has only tests.
package gitops
