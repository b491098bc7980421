// SPDX-License-Identifier: Apache-2.0

package input

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"k8s.io/apimachinery/pkg/runtime"
	utilruntime "k8s.io/apimachinery/pkg/util/runtime"
	"k8s.io/cli-runtime/pkg/genericclioptions"
	clientgoscheme "k8s.io/client-go/kubernetes/scheme"
	"k8s.io/client-go/rest"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	runtimev1 "sigs.k8s.io/cluster-api/api/runtime/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
	"github.com/maesh-dev/ichor/internal/cli/inspect/analysis"
)

// Connection holds kubectl's flags for selecting a cluster.
type Connection struct{ *genericclioptions.ConfigFlags }

// Connect returns an uncached client, and the namespace from the flags or the kubeconfig.
func (c Connection) Connect() (client.WithWatch, string, error) {
	config, err := c.ToRESTConfig()
	if err != nil {
		return nil, "", fmt.Errorf("load the kubeconfig: %w", err)
	}

	config.QPS = -1 // no client-side rate limit
	config.WarningHandler = rest.NoWarnings{}

	// The user agent names the field manager. It must not be kubectl-ichor, because Flux removes kubectl's fields.
	config.UserAgent = "clusterctl-ichor"

	namespace, _, err := c.ToRawKubeConfigLoader().Namespace()
	if err != nil {
		return nil, "", err
	}

	result, err := client.NewWithWatch(config, client.Options{Scheme: NewScheme()})

	return result, namespace, err
}

// NewScheme returns a scheme with the kinds of Kubernetes, Cluster API and Ichor.
func NewScheme() *runtime.Scheme {
	scheme := runtime.NewScheme()
	utilruntime.Must(errors.Join(clientgoscheme.AddToScheme(scheme), clusterv1.AddToScheme(scheme), runtimev1.AddToScheme(scheme),
		bootstrapv1.AddToScheme(scheme), controlplanev1.AddToScheme(scheme), infrastructurev1.AddToScheme(scheme)))

	return scheme
}

// Cluster connects, and reads the Cluster that the flag --cluster names.
func (c Connection) Cluster(ctx context.Context, name string) (client.Client, *clusterv1.Cluster, error) {
	if name == "" {
		return nil, nil, errors.New("--cluster is required")
	}

	management, namespace, err := c.Connect()
	if err != nil {
		return nil, nil, err
	}

	cluster := &clusterv1.Cluster{}
	if err := management.Get(ctx, client.ObjectKey{Namespace: namespace, Name: name}, cluster); err != nil {
		return nil, nil, fmt.Errorf("read Cluster %s in namespace %s: %w", name, namespace, err)
	}

	return management, cluster, nil
}

// FindControlPlane returns the named Cluster, or else the only one of the namespace, with its TalosControlPlane.
func FindControlPlane(ctx context.Context, c client.Reader, namespace, name string) (*clusterv1.Cluster, *controlplanev1.TalosControlPlane, error) {
	clusters, err := analysis.ListClusters(ctx, c, namespace)
	if err != nil {
		return nil, nil, err
	}

	clusters = slices.DeleteFunc(clusters, func(cluster clusterv1.Cluster) bool { return name != "" && cluster.Name != name })

	switch {
	case len(clusters) == 0:
		return nil, nil, fmt.Errorf("namespace %s has no matching Cluster with a TalosControlPlane; check --namespace and --cluster", namespace)
	case len(clusters) > 1:
		return nil, nil, fmt.Errorf("namespace %s has %d Clusters; select one with --cluster", namespace, len(clusters))
	}

	tcp := &controlplanev1.TalosControlPlane{}
	if err := c.Get(ctx, client.ObjectKey{Namespace: namespace, Name: clusters[0].Spec.ControlPlaneRef.Name}, tcp); err != nil {
		return nil, nil, fmt.Errorf("read the TalosControlPlane of Cluster %s: %w", clusters[0].Name, err)
	}

	return &clusters[0], tcp, nil
}
