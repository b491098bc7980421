// SPDX-License-Identifier: Apache-2.0

// Package changes has only tests. They run the reconciler of node operations through config changes that fail or do harm.
package changes
