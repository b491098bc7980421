// SPDX-License-Identifier: Apache-2.0

package clustersecrets

import (
	"context"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/maesh-dev/ichor/internal/controller/objects"
	"github.com/maesh-dev/ichor/internal/core/secrets"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// KeepAfterDeletion marks the Cluster's bundle and talosconfig Secrets so that they are not deleted with it.
func KeepAfterDeletion(ctx context.Context, c client.Client, cluster *clusterv1.Cluster) error {
	for _, name := range secrets.LastingNames(cluster.Name) {
		secret, err := objects.FindSecret(ctx, c, keyOf(cluster, name))
		if err != nil {
			return err
		}

		if secret == nil || secrets.IsKept(secret) || !secrets.OwnedBy(secret, cluster) {
			continue
		}

		kept := secret.DeepCopy()
		secrets.Keep(kept, cluster)

		if err := c.Patch(ctx, kept, objects.IfUnchanged(secret)); apierrors.IsConflict(err) {
			return err
		} else if err != nil {
			return redactedWriteError(secret, "keep it for the etcd snapshots", err)
		}
	}

	return nil
}

// keptError explains that a Secret was kept from an earlier Cluster, and how to restore that or start a new one.
func keptError(secret *corev1.Secret, cluster *clusterv1.Cluster) error {
	purpose := "retained hosts"
	remedy := "adopt them, or restore a snapshot with " + prose.Command("etcd", "restore", "FILE", "--cluster", cluster.Name, "-n", cluster.Namespace)
	if secrets.IsKept(secret) {
		purpose = "etcd snapshots"
		remedy = "choose one with " + prose.Command("etcd", "list", "--cluster", cluster.Name, "-n", cluster.Namespace)
	}

	return fmt.Errorf("secret %s: was kept for the %s of an earlier Cluster %s, and is not reused unasked. To bring that cluster back, %s. "+
		"To start an empty one instead, save the Secret, without which they are useless, name a copy in spec.secretsRef of the TalosClusterConfig "+
		"if you want the same keys, and run in the management cluster: '%s'",
		secret.Name, purpose, cluster.Name, remedy, prose.ShellWords(append([]string{"kubectl", "delete", "secret", "-n", cluster.Namespace}, secrets.LastingNames(cluster.Name)...)...))
}
