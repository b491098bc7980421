// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"
	"k8s.io/apimachinery/pkg/runtime"
	utilruntime "k8s.io/apimachinery/pkg/util/runtime"
	"k8s.io/cli-runtime/pkg/genericclioptions"
	clientgoscheme "k8s.io/client-go/kubernetes/scheme"
	"k8s.io/client-go/rest"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
)

// connection holds kubectl's flags for selecting a cluster.
type connection struct{ *genericclioptions.ConfigFlags }

func addConnectionFlags(command *cobra.Command) connection {
	flags := genericclioptions.NewConfigFlags(true)
	flags.ClusterName = nil // In Cluster API's tools, --cluster names a Cluster object.
	flags.CacheDir = nil
	flags.AddFlags(command.Flags())

	return connection{flags}
}

// connect returns an uncached client, and the namespace from the flags or the kubeconfig.
func (c connection) connect() (client.WithWatch, string, error) {
	config, err := c.ToRESTConfig()
	if err != nil {
		return nil, "", fmt.Errorf("load the kubeconfig: %w", err)
	}

	config.QPS, config.WarningHandler = -1, rest.NoWarnings{}

	namespace, _, err := c.ToRawKubeConfigLoader().Namespace()
	if err != nil {
		return nil, "", err
	}

	result, err := client.NewWithWatch(config, client.Options{Scheme: newScheme()})

	return result, namespace, err
}

func newScheme() *runtime.Scheme {
	scheme := runtime.NewScheme()
	utilruntime.Must(errors.Join(clientgoscheme.AddToScheme(scheme), clusterv1.AddToScheme(scheme),
		bootstrapv1.AddToScheme(scheme), controlplanev1.AddToScheme(scheme), infrastructurev1.AddToScheme(scheme)))

	return scheme
}

// cluster connects, and reads the Cluster that the flag --cluster names.
func (c connection) cluster(ctx context.Context, name string) (client.Client, *clusterv1.Cluster, error) {
	if name == "" {
		return nil, nil, usagef("--cluster is required")
	}

	management, namespace, err := c.connect()
	if err != nil {
		return nil, nil, err
	}

	cluster := &clusterv1.Cluster{}
	if err := management.Get(ctx, client.ObjectKey{Namespace: namespace, Name: name}, cluster); err != nil {
		return nil, nil, fmt.Errorf("read Cluster %s in namespace %s: %w", name, namespace, err)
	}

	return management, cluster, nil
}
