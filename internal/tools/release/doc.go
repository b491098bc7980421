// SPDX-License-Identifier: Apache-2.0

// Package release builds release files and clusterctl repositories from a checkout's kustomizations. Its command is
// internal/tools/release/cmd, and tests install its output. It is not pure.
package release
