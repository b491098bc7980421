// SPDX-License-Identifier: Apache-2.0

// Package hostile generates TalosConfigPatches that are as expensive as possible for the manager or API server, for
// admission tests and benchmarks. It is pure, and only packages under test/ may import it.
package hostile
