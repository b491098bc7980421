// SPDX-License-Identifier: Apache-2.0

// Package bootstrapdata reads a machine's bootstrap data. It is not pure.
package bootstrapdata

import (
	"context"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/ptr"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	infrav1 "github.com/maesh-dev/ichor/test/sim/infrastructure/api/v1alpha1"
)

// key is the Secret key that holds bootstrap data.
const key = "value"

// Missing explains why there is no bootstrap data, as a reason and message for the Ready condition.
type Missing struct {
	Reason, Message string
}

// Read reads the bootstrap Secret of a Machine or MachinePool. If the Secret is absent or unusable, the returned Missing explains why. If
// no watch event would trigger another reconcile, Read also returns an error, so that the caller retries.
func Read(ctx context.Context, secrets client.Reader, cluster *clusterv1.Cluster, namespace string, bootstrap clusterv1.Bootstrap) ([]byte, Missing, error) {
	if !ptr.Deref(cluster.Status.Initialization.InfrastructureProvisioned, false) {
		return nil, Missing{Reason: infrav1.WaitingForClusterInfrastructureReason}, nil
	}

	name := bootstrap.DataSecretName
	if name == nil {
		return nil, Missing{Reason: infrav1.WaitingForBootstrapDataReason}, nil
	}

	secret := &corev1.Secret{}
	if err := secrets.Get(ctx, client.ObjectKey{Namespace: namespace, Name: *name}, secret); err != nil {
		return nil, Missing{infrav1.BootstrapDataUnusableReason, fmt.Sprintf("Secret %s cannot be read", *name)}, fmt.Errorf("bootstrap data: %w", err)
	}

	if len(secret.Data[key]) == 0 {
		message := fmt.Sprintf("Secret %s has nothing under the key %q", *name, key)

		return nil, Missing{infrav1.BootstrapDataUnusableReason, message}, fmt.Errorf("bootstrap data: %s", message)
	}

	return secret.Data[key], Missing{}, nil
}
