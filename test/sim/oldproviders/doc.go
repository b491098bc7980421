// SPDX-License-Identifier: Apache-2.0

// Package oldproviders simulates the Talos bootstrap and control-plane providers of Sidero Labs, API version v1alpha3,
// for tests of a migration.
//
// Sources: the controllers of cluster-api-control-plane-provider-talos v0.5.12 and cluster-api-bootstrap-provider-talos
// v0.6.12. What matters is kept: the control plane finds its Machines by label and not by owner, ignores the Cluster's
// controlPlaneRef, stops only while it or its Cluster is paused, replaces a missing Machine, replaces those of another
// version unless its strategy is OnDelete, and deletes all of them when it is deleted. A TalosConfig of the control
// plane rewrites the Cluster's talosconfig until it is paused, and etcd is not bootstrapped without that Secret.
// Rollouts for other changes, their health checks, and etcd membership are not simulated.
package oldproviders
