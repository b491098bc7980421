// SPDX-License-Identifier: Apache-2.0

// Package support implements the support command, which writes an archive for a bug report.
//
// It first reads everything and learns the secrets in it, and only then masks and writes. A secret that one source
// reveals is thus removed from all others.
package support
