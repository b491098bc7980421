// SPDX-License-Identifier: Apache-2.0

package nodeoperations

import (
	"bytes"
	"context"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/maesh-dev/ichor/internal/core/nodeops"
)

// keptKeys are the keys of a Machine's Secret of kept configs, from the last good config to the oldest.
var keptKeys = []string{"value", "earlier-1", "earlier-2", "earlier-3"}

// maxKeptBytes leaves headroom below the size limit of a Secret. Inline manifests can make a config large.
const maxKeptBytes = 900 << 10

// readKept returns the Secret with the configs that the node ran before its last changes. It is new if there is none. The Machine owns
// it, so it moves and is deleted with the Machine.
func (o *operation) readKept(ctx context.Context) (*corev1.Secret, error) {
	secret := &corev1.Secret{Type: clusterv1.ClusterSecretType, ObjectMeta: metav1.ObjectMeta{
		Namespace: o.machine.Namespace, Name: nodeops.KeptSecretName(o.machine.Name),
		Labels: map[string]string{clusterv1.ClusterNameLabel: o.key.Name},
	}}

	if err := o.APIReader.Get(ctx, client.ObjectKeyFromObject(secret), secret); client.IgnoreNotFound(err) != nil {
		return nil, fmt.Errorf("read Secret %s: %w", secret.Name, err)
	}

	return secret, nil
}

func (o *operation) keptConfigs(ctx context.Context) ([][]byte, error) {
	secret, err := o.readKept(ctx)
	if err != nil {
		return nil, err
	}

	return configsIn(secret), nil
}

func configsIn(secret *corev1.Secret) [][]byte {
	var configs [][]byte

	for _, key := range keptKeys {
		if config, found := secret.Data[key]; found {
			configs = append(configs, config)
		}
	}

	return configs
}

// keep stores the active config as the last good one.
func (o *operation) keep(ctx context.Context) error {
	stored, err := o.readKept(ctx)
	if err != nil {
		return err
	}

	if bytes.Equal(stored.Data[keptKeys[0]], o.Node.Active) {
		return nil
	}

	secret := stored.DeepCopy()
	secret.Data = map[string][]byte{keptKeys[0]: o.Node.Active}
	secret.OwnerReferences = []metav1.OwnerReference{{
		APIVersion: clusterv1.GroupVersion.String(), Kind: "Machine", Name: o.machine.Name, UID: o.machine.UID,
	}}

	earlier := slices.DeleteFunc(configsIn(stored), func(config []byte) bool { return bytes.Equal(config, o.Node.Active) })
	size := len(o.Node.Active)

	for i, config := range earlier[:min(len(earlier), len(keptKeys)-1)] {
		size += len(config)
		if size <= maxKeptBytes {
			secret.Data[keptKeys[i+1]] = config
		}
	}

	if stored.ResourceVersion == "" {
		err = o.Client.Create(ctx, secret)
	} else {
		err = o.Client.Patch(ctx, secret, client.MergeFromWithOptions(stored, client.MergeFromWithOptimisticLock{}))
	}

	if err != nil {
		return fmt.Errorf("failed to store the last good config in Secret %s: %w", secret.Name, err)
	}

	return nil
}
