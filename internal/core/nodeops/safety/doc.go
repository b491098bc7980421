// SPDX-License-Identifier: Apache-2.0

// Package safety decides whether the cluster survives the disruption of a node. Its table of Rules, in rules.go, holds
// everything that must be true until the node goes down. It is pure.
package safety
