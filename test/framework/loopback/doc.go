// SPDX-License-Identifier: Apache-2.0

// Package loopback reserves loopback ports and addresses, so that test environments on one host do not conflict. Each
// reservation is a file lock, which the kernel releases even if the process is killed.
//
// It is not pure, and only packages under test/ may import it.
package loopback
