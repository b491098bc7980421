// SPDX-License-Identifier: Apache-2.0

// Package overlap has the stories in which something else happens between a check and the disruption that it permits.
package overlap
