// SPDX-License-Identifier: Apache-2.0

// Package oldproviders simulates the Talos bootstrap and control-plane providers of Sidero Labs, API version v1alpha3, for tests of a
// migration.
//
// Sources: controllers/taloscontrolplane_controller.go of cluster-api-control-plane-provider-talos v0.5.12, and controllers/secrets.go and
// talosconfig_controller.go of cluster-api-bootstrap-provider-talos. What matters is kept: the control plane finds its Machines by label
// and not by owner, ignores the Cluster's controlPlaneRef, stops only while it or its Cluster is paused, replaces a missing Machine, and
// deletes all of them when it is deleted. Rollouts and etcd membership are not simulated.
package oldproviders
