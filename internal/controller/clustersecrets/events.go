// SPDX-License-Identifier: Apache-2.0

package clustersecrets

import (
	corev1 "k8s.io/api/core/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// Reasons of events about a Cluster's secrets.
const (
	// EventSecretsBundleCreated reports that the bundle was generated or copied from a user's Secret.
	EventSecretsBundleCreated = "SecretsBundleCreated"

	// EventTalosconfigRenewed is the reason when the talosconfig got a new client certificate.
	EventTalosconfigRenewed = "TalosconfigRenewed"

	// EventSecretsFault reports a problem with a cluster's secrets that the user must fix.
	EventSecretsFault = "ClusterSecretsFault"
)

// Actions of events.
const (
	actionMake  = "CreateSecretsBundle"
	actionRenew = "RenewTalosconfig"
	actionKeep  = "KeepSecrets"
)

func (k *Keeper) recordBundleCreated(cluster *clusterv1.Cluster, secret *corev1.Secret, origin string) {
	if k.Made != nil {
		k.Made()
	}

	k.recorder.Eventf(cluster, secret, corev1.EventTypeNormal, EventSecretsBundleCreated, actionMake,
		"Created Secret %s with the cluster's Talos secrets: %s", secret.Name, origin)
}

// RecordFault emits a warning event for the error.
func (k *Keeper) RecordFault(cluster *clusterv1.Cluster, fault *FaultError) {
	// An event has a note of at most 1024 bytes.
	k.recorder.Eventf(cluster, nil, corev1.EventTypeWarning, EventSecretsFault, actionKeep, "%s", prose.Shorten(fault.Error()))
}
