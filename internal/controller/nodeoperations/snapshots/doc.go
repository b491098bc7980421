// SPDX-License-Identifier: Apache-2.0

// Package snapshots takes etcd snapshots in the background: on a schedule, and before an upgrade of the control plane.
package snapshots
