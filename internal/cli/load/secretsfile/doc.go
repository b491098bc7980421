// SPDX-License-Identifier: Apache-2.0

// Package secretsfile writes files that hold secrets. Only their owner can read them, and a secrets file never loses
// content, because it may be the only copy.
//
// Only the CLI imports it.
package secretsfile
