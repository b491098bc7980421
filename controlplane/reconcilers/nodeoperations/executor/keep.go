// SPDX-License-Identifier: Apache-2.0

package executor

import (
	"bytes"
	"compress/gzip"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"

	"github.com/maesh-dev/ichor/internal/adapter/workload"
	"github.com/maesh-dev/ichor/internal/controller/nodeoperations/scope"
	"github.com/maesh-dev/ichor/internal/controller/objects"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/secrets"
)

// keeper keeps in Secrets what a take-back needs: earlier configs, and the previous values of overwritten objects.
type keeper struct {
	client  client.Client
	live    client.Reader
	cluster *clusterv1.Cluster
}

func keeperOf(s *scope.Scope) keeper {
	return keeper{client: s.Client, live: s.APIReader, cluster: s.Cluster}
}

// keptKeys are the keys of the Secret with the configs that a node ran earlier, from the last good config to the oldest.
var keptKeys = []string{"value", "earlier-1", "earlier-2", "earlier-3"}

// maxKeptBytes leaves headroom below the size limit of a Secret. Inline manifests can make a config large.
const maxKeptBytes = 900 << 10

// readSecret reads a Secret of the Cluster live. If there is none, it returns an empty one, which writeSecret creates.
func (k keeper) readSecret(ctx context.Context, name string) (*corev1.Secret, error) {
	secret := &corev1.Secret{Type: clusterv1.ClusterSecretType, ObjectMeta: metav1.ObjectMeta{
		Namespace: k.cluster.Namespace, Name: name,
		Labels: map[string]string{clusterv1.ClusterNameLabel: k.cluster.Name},
	}}

	if err := k.live.Get(ctx, client.ObjectKeyFromObject(secret), secret); client.IgnoreNotFound(err) != nil {
		return nil, fmt.Errorf("read Secret %s: %w", secret.Name, err)
	}

	return secret, nil
}

func (k keeper) keptConfigs(ctx context.Context, machine string) ([][]byte, error) {
	secret, err := k.readSecret(ctx, nodeops.KeptSecretName(machine))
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

// saveLastGoodConfig stores the active config as the one to which a take-back returns. The Secret also keeps up to
// three earlier configs, if they fit. watched are the node's earlier changes that can still be taken back.
func (k keeper) saveLastGoodConfig(ctx context.Context, machine *clusterv1.Machine, active []byte, watched []nodeops.Trial) error {
	stored, err := k.readSecret(ctx, nodeops.KeptSecretName(machine.Name))
	if err != nil {
		return err
	}

	if bytes.Equal(stored.Data[keptKeys[0]], active) {
		return nil
	}

	data := map[string][]byte{keptKeys[0]: active}
	earlier := slices.DeleteFunc(configsIn(stored), func(config []byte) bool { return bytes.Equal(config, active) })
	size := len(active)

	// If there are too many, drop the oldest, except those that a take-back of a watched change would need.
	needed := func(config []byte) bool {
		return slices.ContainsFunc(watched, func(t nodeops.Trial) bool { return t.LastGoodConfig == nodeops.Hash(config) })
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

	if err := k.writeSecret(ctx, stored, data, machine); err != nil {
		return fmt.Errorf("failed to store the last good config: %w", err)
	}

	return nil
}

// writeSecret creates or updates a Secret that readSecret has returned, and fails if it has changed since.
func (k keeper) writeSecret(ctx context.Context, stored *corev1.Secret, data map[string][]byte, owner client.Object) error {
	secret := stored.DeepCopy()
	secret.Data = data
	err := controllerutil.SetOwnerReference(owner, secret, k.client.Scheme())

	switch {
	case err != nil:
	case stored.ResourceVersion == "":
		err = k.client.Create(ctx, secret)
	default:
		err = k.client.Patch(ctx, secret, objects.IfUnchanged(stored))
	}

	if err != nil {
		return fmt.Errorf("write Secret %s: %w", secret.Name, secrets.RedactAPIError(err))
	}

	return nil
}

const (
	overwrittenKey = "objects.json.gz"

	// overwrittenLifetime is how long a backup is kept. It exceeds the time in which any rollout is taken back.
	overwrittenLifetime = 24 * time.Hour
)

// readOverwritten returns the Secret that backs up the objects that manifests have overwritten, and its content.
func (k keeper) readOverwritten(ctx context.Context) (_ *corev1.Secret, stored []workload.Overwritten, _ error) {
	secret, err := k.readSecret(ctx, k.cluster.Name+"-overwritten-objects")
	if err != nil || len(secret.Data) == 0 {
		return secret, nil, err
	}

	content, err := gzip.NewReader(bytes.NewReader(secret.Data[overwrittenKey]))
	if err != nil || json.NewDecoder(content).Decode(&stored) != nil {
		return nil, nil, fmt.Errorf("the key %s of Secret %s is invalid; delete the Secret", overwrittenKey, secret.Name)
	}

	return secret, stored, nil
}

// keepOverwritten backs up the existing objects that new manifests are about to overwrite, for a take-back. The first
// backup of a rollout stays, because later attempts and nodes find the objects already changed.
func (k keeper) keepOverwritten(ctx context.Context, found []workload.Overwritten, rollout string, now time.Time) error {
	secret, stored, err := k.readOverwritten(ctx)
	if err != nil {
		return err
	}

	stored = slices.DeleteFunc(stored, func(each workload.Overwritten) bool { return now.Sub(each.Time) > overwrittenLifetime })

	for _, each := range found {
		each.Rollout = rollout
		each.Time = now

		if i := slices.IndexFunc(stored, func(other workload.Overwritten) bool { return other.UID == each.UID }); i < 0 {
			stored = append(stored, each)
		} else if stored[i].Rollout != each.Rollout {
			stored[i] = each
		}
	}

	var content bytes.Buffer

	compressor := gzip.NewWriter(&content)
	if err := errors.Join(json.NewEncoder(compressor).Encode(stored), compressor.Close()); err != nil {
		return err
	}

	if content.Len() > maxKeptBytes {
		return fmt.Errorf("the backup of the objects that the manifests would overwrite is too large for Secret %s; apply the manifests with kubectl first", secret.Name)
	}

	return k.writeSecret(ctx, secret, map[string][]byte{overwrittenKey: content.Bytes()}, k.cluster)
}
