// SPDX-License-Identifier: Apache-2.0

package v1alpha1

// KeptForAnnotation on the secrets bundle and the talosconfig Secret is the UID of their Cluster, if that has had a
// target for etcd snapshots. It replaces the owner reference, so that the Secrets outlive the Cluster. Do not edit
// it.
const KeptForAnnotation = "bootstrap.ichor.maesh.dev/kept-for"
