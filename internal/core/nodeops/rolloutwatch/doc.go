// SPDX-License-Identifier: Apache-2.0

// Package rolloutwatch evaluates a config rollout by the health of the whole cluster, and decides which nodes go back
// to a previous config. It is pure.
package rolloutwatch
