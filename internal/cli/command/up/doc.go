// SPDX-License-Identifier: Apache-2.0

// Package up applies a folder to a local management cluster, and follows the cluster until it matches.
//
// No controller runs until the user has seen the changes and all of them are stored. An interrupted run therefore
// leaves either objects that the next run completes first, or operations that the managers resume from their records.
//
// The preview and the progress are pure. Only the CLI imports the package.
package up
