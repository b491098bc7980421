// SPDX-License-Identifier: Apache-2.0

// Package reporting holds what the bootstrap reconcilers share: targeting messages, status patches, failure messages
// and batched watches.
package reporting
