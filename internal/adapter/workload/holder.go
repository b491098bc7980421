// SPDX-License-Identifier: Apache-2.0

package workload

import (
	"context"
	"encoding/json"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/maesh-dev/ichor/internal/core/holder"
	"github.com/maesh-dev/ichor/internal/core/secrets"
)

// HolderSecret in kube-system records who manages a cluster.
const HolderSecret = "ichor-holder"

const (
	holderAnnotation = "ichor.maesh.dev/holder"
	stateKey         = "state"
)

// Holding is the content of HolderSecret. It is one object, so that only the holder can replace the state.
type Holding struct {
	holder.Record

	// State is the encrypted state of the up command, or empty.
	State []byte

	// stored has no resource version if the Secret does not exist.
	stored corev1.Secret
}

// ReadHolding returns an empty Holding if the cluster has none.
func ReadHolding(ctx context.Context, c client.Reader) (*Holding, error) {
	h := &Holding{}

	if err := c.Get(ctx, client.ObjectKey{Namespace: metav1.NamespaceSystem, Name: HolderSecret}, &h.stored); client.IgnoreNotFound(err) != nil {
		return nil, fmt.Errorf("read Secret %s: %w", HolderSecret, secrets.WithoutWords(err))
	}

	if record, found := h.stored.Annotations[holderAnnotation]; found {
		if err := json.Unmarshal([]byte(record), &h.Record); err != nil {
			return nil, fmt.Errorf("annotation %s of Secret %s is invalid; delete the Secret: %w", holderAnnotation, HolderSecret, err)
		}
	}

	h.Name, h.State = holder.PlainName(h.Name), h.stored.Data[stateKey]

	return h, nil
}

// Write stores the Holding. It fails if the Secret has changed since it was read.
func (h *Holding) Write(ctx context.Context, c client.Writer) error {
	record, err := json.Marshal(h.Record)
	if err != nil {
		return err
	}

	secret := h.stored.DeepCopy()
	secret.Namespace, secret.Name, secret.Data = metav1.NamespaceSystem, HolderSecret, nil
	metav1.SetMetaDataAnnotation(&secret.ObjectMeta, holderAnnotation, string(record))

	if len(h.State) > 0 {
		secret.Data = map[string][]byte{stateKey: h.State}
	}

	if secret.ResourceVersion == "" {
		err = c.Create(ctx, secret)
	} else {
		err = c.Update(ctx, secret)
	}

	if err != nil {
		return fmt.Errorf("write Secret %s: %w", HolderSecret, secrets.WithoutWords(err))
	}

	return nil
}
