// SPDX-License-Identifier: Apache-2.0

// Package uninstall removes what would block Cluster API without Ichor: deletion hooks and the ExtensionConfig.
//
// Only the CLI imports it.
package uninstall
