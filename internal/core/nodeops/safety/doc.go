// SPDX-License-Identifier: Apache-2.0

// Package safety decides whether etcd, the API servers, the manager and all volumes survive the disruption of a node. It is pure.
package safety
