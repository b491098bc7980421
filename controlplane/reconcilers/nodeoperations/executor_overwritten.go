// SPDX-License-Identifier: Apache-2.0

package nodeoperations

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
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/maesh-dev/ichor/internal/adapter/workload"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
)

const (
	overwrittenKey = "objects.json.gz"

	// overwrittenLifetime outlasts the watch of any rollout to the control plane.
	overwrittenLifetime = 24 * time.Hour
)

// readOverwritten returns the cluster's Secret with the previous values of objects that manifests have overwritten, and its content.
func (o *operation) readOverwritten(ctx context.Context) (_ *corev1.Secret, stored []workload.Overwritten, _ error) {
	secret, err := o.readSecret(ctx, o.key.Name+"-overwritten-objects")
	if err != nil || len(secret.Data) == 0 {
		return secret, nil, err
	}

	content, err := gzip.NewReader(bytes.NewReader(secret.Data[overwrittenKey]))
	if err != nil || json.NewDecoder(content).Decode(&stored) != nil {
		return nil, nil, fmt.Errorf("the key %s of Secret %s is invalid; delete the Secret", overwrittenKey, secret.Name)
	}

	return secret, stored, nil
}

// keepOverwritten stores what a take-back needs to restore the objects that no previous manifest has. The first record of a rollout stays,
// because later attempts and nodes find the objects already changed.
func (o *operation) keepOverwritten(ctx context.Context, live client.Client, objects []map[string]any, previous []nodeops.ObjectRef) error {
	trial := &o.State.History.Trial
	if !trial.Reversible() || o.State.Record.Work.TakesBack() {
		return nil
	}

	found, err := workload.FindOverwritten(ctx, live, objects, previous, trial.Manifests.Since)
	if err != nil || len(found) == 0 {
		return err
	}

	secret, stored, err := o.readOverwritten(ctx)
	if err != nil {
		return err
	}

	stored = slices.DeleteFunc(stored, func(each workload.Overwritten) bool { return o.Now.Sub(each.Time) > overwrittenLifetime })

	for _, each := range found {
		each.Rollout, each.Time = trial.Rollout, o.Now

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
		return fmt.Errorf("the values that the manifests overwrite do not fit into Secret %s; apply the manifests with kubectl first", secret.Name)
	}

	return o.writeSecret(ctx, secret, map[string][]byte{overwrittenKey: content.Bytes()}, o.cluster)
}
