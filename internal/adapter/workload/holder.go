// SPDX-License-Identifier: Apache-2.0

package workload

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/maesh-dev/ichor/internal/core/holder"
	"github.com/maesh-dev/ichor/internal/core/secrets"
)

// HolderSecret in kube-system records who manages a cluster.
const HolderSecret = "ichor-holder"

const (
	holderAnnotation = "ichor.maesh.dev/holder"
	stateKey         = "state"

	// holdingTimeout limits how long an unreachable API server delays a repair.
	holdingTimeout = 2 * time.Second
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
		return nil, fmt.Errorf("read Secret %s: %w", HolderSecret, secrets.RedactAPIError(err))
	}

	if record, found := h.stored.Annotations[holderAnnotation]; found {
		if err := json.Unmarshal([]byte(record), &h.Record); err != nil {
			return nil, fmt.Errorf("annotation %s of Secret %s is invalid; delete the Secret: %w", holderAnnotation, HolderSecret, err)
		}
	}

	h.Name = holder.PlainName(h.Name)
	h.State = h.stored.Data[stateKey]

	return h, nil
}

// Write stores the Holding. It fails if the Secret has changed since it was read.
func (h *Holding) Write(ctx context.Context, c client.Writer) error {
	record, err := json.Marshal(h.Record)
	if err != nil {
		return err
	}

	secret := h.stored.DeepCopy()
	secret.Namespace = metav1.NamespaceSystem
	secret.Name = HolderSecret
	secret.Data = nil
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
		return fmt.Errorf("write Secret %s: %w", HolderSecret, secrets.RedactAPIError(err))
	}

	return nil
}

// FetchHolding connects to a cluster and reads its Holding. It also returns the client, for a write.
func FetchHolding(ctx context.Context, management client.Reader, clients Clients, cluster *clusterv1.Cluster) (client.Client, *Holding, error) {
	ctx, cancel := context.WithTimeout(ctx, holdingTimeout)
	defer cancel()

	c, err := Connect(ctx, management, clients, client.ObjectKeyFromObject(cluster))
	if err != nil {
		return nil, nil, err
	}

	held, err := ReadHolding(ctx, c)

	return c, held, err
}

// Claim makes a Cluster the holder in the workload cluster's record, and rejects the pending claims of its copies, such
// as restored backups. name describes the holder to users; if it is empty, a later call fills it in.
func (h *Holding) Claim(ctx context.Context, c client.Writer, cluster *clusterv1.Cluster, name string) error {
	self := holder.ManagerOf(cluster, name)
	alreadyHolder := h.ID == self.ID
	// A Cluster that is being deleted marks the record as released, so that another manager may take over.
	deleting := !cluster.DeletionTimestamp.IsZero()

	if alreadyHolder && h.Released == deleting && h.Name != "" && !h.Paused && len(h.Claimants) == 0 {
		return nil // The record already has every value that is set below.
	}

	// Drop the state that an earlier holder's up command stored, which this holder will not keep current.
	if !alreadyHolder {
		h.State = nil
	}

	h.Record = h.HeldBy(self).Objecting()
	h.Name = cmp.Or(h.Name, name)
	h.Released = deleting
	h.Paused = false

	return h.Write(ctx, c)
}

// HeldElsewhere reports whether another manager holds the cluster, and records a takeover by the user. Reconcilers call
// it before they change a node, because the Cluster is paused only at the next periodic check.
func HeldElsewhere(ctx context.Context, management client.Reader, clients Clients, cluster *clusterv1.Cluster) bool {
	c, record, err := FetchHolding(ctx, management, clients, cluster)
	if err != nil {
		// The record is unreadable. A copy of a Cluster then assumes another holder, unless the user has taken over.
		return holder.IsWaitingCopy(cluster) && !holder.Overrules(cluster) && !holder.EndsLastKnownTerm(cluster)
	}

	if !holder.Overrules(cluster) {
		return !record.AdmitsCluster(cluster)
	}

	// The user has made this Cluster the holder, whatever the record is. Writing that stops any other manager. An error
	// is ignored, so that a workload cluster cannot block the takeover by rejecting the write.
	_ = record.Claim(ctx, c, cluster, "")

	return false
}
