// SPDX-License-Identifier: Apache-2.0

// Package snapshot verifies etcd snapshots and stores them in a directory or an S3 bucket. It streams them, so its
// memory use does not depend on their size.
//
// It is an adapter for the control-plane manager and the CLI.
package snapshot
