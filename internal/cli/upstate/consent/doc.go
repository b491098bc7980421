// SPDX-License-Identifier: Apache-2.0

// Package consent names what destroys data or interrupts a node, and blocks controllers until the user accepts it.
//
// Each controller stores a record before it erases, resets or reboots anything, and acts only if that succeeds. The
// Guard is an admission webhook for those writes, and for the deletion of Machines. It therefore also binds Cluster
// API's controllers. For the one reset without a record, see Set.AddResets.
//
// Only the CLI imports the package.
package consent
