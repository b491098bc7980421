// SPDX-License-Identifier: Apache-2.0

package bubble

import (
	"context"
	"errors"
	"net"

	talosclient "github.com/siderolabs/talos/pkg/machinery/client"
	clientconfig "github.com/siderolabs/talos/pkg/machinery/client/config"
	"google.golang.org/grpc"
	corev1 "k8s.io/api/core/v1"

	"github.com/maesh-dev/ichor/internal/core/secrets"
	"github.com/maesh-dev/ichor/test/framework/nodeopstest"
)

// CallWithTalosconfig calls each node over a new connection, with the talosconfig that a Keeper has written.
func (c *Cluster) CallWithTalosconfig() error {
	secret := Get(c, secrets.TalosconfigName(ClusterName), &corev1.Secret{})
	config := nodeopstest.Must(clientconfig.FromBytes(secret.Data[secrets.TalosconfigKey]))
	dialer := grpc.WithContextDialer(func(ctx context.Context, address string) (net.Conn, error) {
		return c.Network.DialContext(ctx, "tcp", address)
	})

	var errs []error

	for _, node := range c.World.Nodes() {
		talosctl := nodeopstest.Must(talosclient.New(c.Ctx,
			talosclient.WithConfig(config), talosclient.WithEndpoints(node.Address()), talosclient.WithGRPCDialOptions(dialer)))
		_, err := talosctl.Version(c.Ctx)
		errs = append(errs, err, talosctl.Close())
	}

	return errors.Join(errs...)
}
