// SPDX-License-Identifier: Apache-2.0

package talos

import (
	"context"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/apiendpoint"
	"github.com/maesh-dev/ichor/internal/core/secrets"
	"github.com/maesh-dev/ichor/internal/core/targeting"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// maxAcceptedCASecrets is the number of Secret versions whose CAs a Pool caches.
const maxAcceptedCASecrets = 1024

// Readers read a Cluster's connection settings from the management cluster. Without caches, all three are one client.
type Readers struct {
	// Objects lists TalosClusterConfigs.
	Objects client.Reader

	// Metadata reads the version of a Secret. Live reads its data, once for each version.
	Metadata, Live client.Reader

	// SecretValues reads what the patches of a namespace take from Secrets. A caller that reports quoted logs must set it.
	SecretValues func(ctx context.Context, namespace string) ([]string, error)
}

// Connect returns a client for the nodes of a Cluster's Machines, with the routes and accepted CAs of its
// TalosClusterConfig. It does not dial. The bundle and the rotation must come from one version of their Secret.
func (p *Pool) Connect(ctx context.Context, from Readers, cluster *clusterv1.Cluster, bundle *secrets.Bundle, rotation secrets.Rotation,
	machines []Machine,
) (*Nodes, error) {
	config, err := ClusterConfig(ctx, from.Objects, cluster)
	if err != nil {
		return nil, err
	}

	reach := Reach{Endpoint: apiendpoint.InUse(cluster).Host}
	credentials := Credentials{Bundle: bundle}

	if config != nil {
		reach.API = config.Spec.TalosAPI

		if credentials.AcceptedCAs, err = p.acceptedCAs(ctx, from, config); err != nil {
			return nil, err
		}
	}

	if accepted := rotation.AcceptedFor(secrets.TalosCA); len(accepted) > 0 {
		credentials.AcceptedCAs = slices.Concat(accepted, []byte("\n"), credentials.AcceptedCAs)
	}

	opened, err := p.open(client.ObjectKeyFromObject(cluster), credentials)
	if err != nil {
		return nil, fmt.Errorf("connect to the nodes: %w", err)
	}

	nodes := opened.Nodes(reach, machines)
	namespace := cluster.Namespace

	if from.SecretValues != nil {
		nodes.secretValues = func(ctx context.Context) ([]string, error) { return from.SecretValues(ctx, namespace) }
	}

	return nodes, nil
}

// ConnectDirectly is Connect for a cluster without a TalosClusterConfig. It may dial any address that only one Machine has.
func (p *Pool) ConnectDirectly(cluster client.ObjectKey, bundle *secrets.Bundle, machines []Machine) (*Nodes, error) {
	opened, err := p.open(cluster, Credentials{Bundle: bundle})
	if err != nil {
		return nil, fmt.Errorf("connect to the nodes: %w", err)
	}

	return opened.Nodes(Reach{}, machines), nil
}

// ClusterConfig returns the TalosClusterConfig that specifies how to reach a Cluster's nodes, or nil. More than one is
// an error, because guessing could dial wrong addresses or distrust valid nodes. One with an invalid selector is
// ignored, so that it cannot disconnect every Cluster of its namespace.
func ClusterConfig(ctx context.Context, reader client.Reader, cluster *clusterv1.Cluster) (*bootstrapv1.TalosClusterConfig, error) {
	list := &bootstrapv1.TalosClusterConfigList{}
	if err := reader.List(ctx, list, client.InNamespace(cluster.Namespace)); err != nil {
		return nil, fmt.Errorf("list TalosClusterConfigs: %w", err)
	}

	var found *bootstrapv1.TalosClusterConfig

	for i := range list.Items {
		if !targeting.Matches(list.Items[i].Spec.ClusterTargeting, cluster.Namespace, cluster) {
			continue
		}

		if found != nil {
			return nil, fmt.Errorf("TalosClusterConfigs %s both target Cluster %s, so its Talos API settings are ambiguous: change or delete one",
				prose.Names([]string{found.Name, list.Items[i].Name}), cluster.Name)
		}

		found = &list.Items[i]
	}

	return found, nil
}

// acceptedCAs returns the additional Talos CAs that are trusted during a rotation. A missing Secret holds none.
func (p *Pool) acceptedCAs(ctx context.Context, from Readers, config *bootstrapv1.TalosClusterConfig) ([]byte, error) {
	ref := config.Spec.AcceptedCAsSecretRef
	if ref == nil {
		return nil, nil
	}

	key := client.ObjectKey{Namespace: config.Namespace, Name: ref.Name}
	metadata := &metav1.PartialObjectMetadata{}
	metadata.SetGroupVersionKind(corev1.SchemeGroupVersion.WithKind("Secret"))

	if err := from.Metadata.Get(ctx, key, metadata); apierrors.IsNotFound(err) {
		return nil, nil
	} else if err != nil {
		return nil, &secrets.ReadError{Object: "Secret " + ref.Name, Err: err}
	}

	version := string(metadata.UID) + "/" + metadata.ResourceVersion

	cached, _ := p.accepted.Get(version)
	if certificates, found := cached.([]byte); found {
		return certificates, nil
	}

	secret := &corev1.Secret{}
	if err := from.Live.Get(ctx, key, secret); err != nil {
		return nil, &secrets.ReadError{Object: "Secret " + ref.Name, Err: err}
	}

	p.accepted.Add(version, secret.Data[bootstrapv1.TalosCAKey])

	return secret.Data[bootstrapv1.TalosCAKey], nil
}
