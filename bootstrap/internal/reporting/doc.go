// SPDX-License-Identifier: Apache-2.0

// Package reporting holds what the bootstrap reconcilers share: messages, status patches and batched watches.
package reporting
