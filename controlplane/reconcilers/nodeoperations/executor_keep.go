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
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"

	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/secrets"
)

// keptKeys are the keys of a Machine's Secret of kept configs, from the last good config to the oldest.
var keptKeys = []string{"value", "earlier-1", "earlier-2", "earlier-3"}

// maxKeptBytes leaves headroom below the size limit of a Secret. Inline manifests can make a config large.
const maxKeptBytes = 900 << 10

// readKept returns the Secret with the configs that the node ran before its last changes. It is new if there is none. The Machine owns
// it, so it moves and is deleted with the Machine.
func (o *operation) readKept(ctx context.Context) (*corev1.Secret, error) {
	return o.readSecret(ctx, nodeops.KeptSecretName(o.machine.Name))
}

// readSecret returns a new Secret if there is none.
func (o *operation) readSecret(ctx context.Context, name string) (*corev1.Secret, error) {
	secret := &corev1.Secret{Type: clusterv1.ClusterSecretType, ObjectMeta: metav1.ObjectMeta{
		Namespace: o.machine.Namespace, Name: name,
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

	data := map[string][]byte{keptKeys[0]: o.Node.Active}
	earlier := slices.DeleteFunc(configsIn(stored), func(config []byte) bool { return bytes.Equal(config, o.Node.Active) })
	size := len(o.Node.Active)

	// However many changes follow, the config before a watched one is not the one to drop.
	needed := func(config []byte) bool {
		return slices.ContainsFunc(o.Verdict.StillWatched(o.State.History.Trial), func(t nodeops.Trial) bool { return t.Previous == nodeops.Hash(config) })
	}

	for i := len(earlier) - 1; i >= 0 && len(earlier) >= len(keptKeys); i-- {
		if !needed(earlier[i]) {
			earlier = slices.Delete(earlier, i, i+1)
		}
	}

	for i, config := range earlier[:min(len(earlier), len(keptKeys)-1)] {
		size += len(config)
		if size <= maxKeptBytes {
			data[keptKeys[i+1]] = config
		}
	}

	if err := o.writeSecret(ctx, stored, data, o.machine); err != nil {
		return fmt.Errorf("failed to store the last good config: %w", err)
	}

	return nil
}

// writeSecret replaces the data of a Secret from readSecret.
func (o *operation) writeSecret(ctx context.Context, stored *corev1.Secret, data map[string][]byte, owner client.Object) error {
	secret := stored.DeepCopy()
	secret.Data = data
	err := controllerutil.SetOwnerReference(owner, secret, o.Client.Scheme())

	switch {
	case err != nil:
	case stored.ResourceVersion == "":
		err = o.Client.Create(ctx, secret)
	default:
		err = o.Client.Patch(ctx, secret, client.MergeFromWithOptions(stored, client.MergeFromWithOptimisticLock{}))
	}

	if err != nil {
		return fmt.Errorf("write Secret %s: %w", secret.Name, secrets.WithoutWords(err))
	}

	return nil
}
