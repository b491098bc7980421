// SPDX-License-Identifier: Apache-2.0

package v1alpha1

// ConsentsAnnotation on a Machine, a TalosControlPlane or a Cluster holds the one-time consents that are not used yet,
// as JSON. Do not edit it.
const ConsentsAnnotation = "controlplane.ichor.maesh.dev/consents"

// The annotations with which earlier releases took a consent. Ichor moves them into ConsentsAnnotation.
const (
	OverwriteDisksAnnotation     = "controlplane.ichor.maesh.dev/overwrite-disks"
	AcceptDisksAnnotation        = "controlplane.ichor.maesh.dev/accept-disks"
	EraseVolumesAnnotation       = "controlplane.ichor.maesh.dev/erase-volumes"
	InsistAnnotation             = "controlplane.ichor.maesh.dev/insist"
	EtcdLostAnnotation           = "controlplane.ichor.maesh.dev/etcd-lost"
	EraseFormerMembersAnnotation = "controlplane.ichor.maesh.dev/erase-former-members"
)
