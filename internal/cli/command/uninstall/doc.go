// SPDX-License-Identifier: Apache-2.0

// Package uninstall removes what would block Cluster API once Ichor is gone: the deletion hooks of Machines, and the
// ExtensionConfig.
//
// Only the CLI imports it.
package uninstall
