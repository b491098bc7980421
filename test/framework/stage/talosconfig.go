// SPDX-License-Identifier: Apache-2.0

package stage

import (
	"context"
	"errors"

	talosclient "github.com/siderolabs/talos/pkg/machinery/client"
	clientconfig "github.com/siderolabs/talos/pkg/machinery/client/config"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/maesh-dev/ichor/internal/secrets"
)

// Talosconfig downloads a cluster's admin talosconfig.
func Talosconfig(ctx context.Context, c client.Client, cluster client.ObjectKey) (*clientconfig.Config, error) {
	secret := &corev1.Secret{}
	if err := c.Get(ctx, client.ObjectKey{Namespace: cluster.Namespace, Name: secrets.TalosconfigName(cluster.Name)}, secret); err != nil {
		return nil, err
	}

	return clientconfig.FromBytes(secret.Data[secrets.TalosconfigKey])
}

// CallTalos makes one call to the node at address over a new connection.
func CallTalos(ctx context.Context, config *clientconfig.Config, address string) error {
	talosctl, err := talosclient.New(ctx, talosclient.WithConfig(config), talosclient.WithEndpoints(address))
	if err != nil {
		return err
	}

	_, err = talosctl.Version(ctx)

	return errors.Join(err, talosctl.Close())
}
