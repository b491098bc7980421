// SPDX-License-Identifier: Apache-2.0

package stage

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strconv"

	talosclient "github.com/siderolabs/talos/pkg/machinery/client"
	clientconfig "github.com/siderolabs/talos/pkg/machinery/client/config"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util/kubeconfig"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/maesh-dev/ichor/internal/core/secrets"
	"github.com/maesh-dev/ichor/test/sim/talossim"
)

// Talos returns a Talos client for the node at address, using the cluster's admin talosconfig. The caller must close it.
func Talos(ctx context.Context, c client.Client, cluster client.ObjectKey, address string) (*talosclient.Client, error) {
	config, err := Talosconfig(ctx, c, cluster)
	if err != nil {
		return nil, fmt.Errorf("talosconfig of cluster %s: %w", cluster, err)
	}

	return talosclient.New(ctx, talosclient.WithConfig(config), talosclient.WithEndpoints(address),
		talosclient.WithGRPCDialOptions(talossim.QuickReconnect()))
}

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

// CreateKubeconfig creates the Secret CLUSTER-kubeconfig, signed by the CA in CLUSTER-ca, for a cluster without a
// control-plane provider. Cluster API needs it to reach the cluster and would create it too, but retries only 30
// seconds after finding no CA.
func CreateKubeconfig(ctx context.Context, c client.Client, key client.ObjectKey) error {
	cluster := &clusterv1.Cluster{}
	if err := c.Get(ctx, key, cluster); err != nil {
		return err
	}

	endpoint := cluster.Spec.ControlPlaneEndpoint
	if endpoint.IsZero() {
		return fmt.Errorf("cluster %s: has no control-plane endpoint yet", key)
	}

	owner := metav1.OwnerReference{APIVersion: clusterv1.GroupVersion.String(), Kind: "Cluster", Name: cluster.Name, UID: cluster.UID}
	address := net.JoinHostPort(endpoint.Host, strconv.Itoa(int(endpoint.Port)))

	return client.IgnoreAlreadyExists(kubeconfig.CreateSecretWithOwner(ctx, c, key, address, owner))
}

// KubernetesConfig returns a workload cluster's admin REST config from CLUSTER-kubeconfig.
func KubernetesConfig(ctx context.Context, c client.Client, cluster client.ObjectKey) (*rest.Config, error) {
	content, err := kubeconfig.FromSecret(ctx, c, cluster)
	if err != nil {
		return nil, err
	}

	config, err := clientcmd.RESTConfigFromKubeConfig(content)
	if err != nil {
		return nil, fmt.Errorf("kubeconfig of cluster %s: %w", cluster, err)
	}

	config.QPS = -1

	return config, nil
}

// Kubernetes returns a workload cluster's admin client from CLUSTER-kubeconfig.
func Kubernetes(ctx context.Context, c client.Client, cluster client.ObjectKey) (client.Client, error) {
	config, err := KubernetesConfig(ctx, c, cluster)
	if err != nil {
		return nil, err
	}

	return client.New(config, client.Options{})
}
