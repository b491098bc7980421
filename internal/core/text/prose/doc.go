// SPDX-License-Identifier: Apache-2.0

// Package prose formats lists and messages for conditions: deduplicated, sorted, truncated and printable, so that equal
// facts give equal messages. It is pure.
package prose
