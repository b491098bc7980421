// SPDX-License-Identifier: Apache-2.0

// Package healthchecks runs the health checks in docs/gitops as Argo CD and Flux do. Its paths are relative to a suite
// in test/TIER/NAME.
package healthchecks
