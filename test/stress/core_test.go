// SPDX-License-Identifier: Apache-2.0

package stress_test

import (
	"context"
	"crypto/sha256"
	"fmt"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/ptr"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/test/framework/scale"
)

// handedOver records a data Secret's UID and config hash at the time its name was set on the Machine. The machine boots
// from that config.
type handedOver struct {
	secret types.UID
	config [sha256.Size]byte
}

// fakeCore fakes the core manager's side of the bootstrap contract: it sets the Machine's data Secret name once the
// TalosConfig reports the Secret.
type fakeCore struct {
	client client.Client

	mu   sync.Mutex
	seen map[types.UID]handedOver // by Machine
}

// run ends with the context running. ctx bounds each pass, so that the last one completes.
func (c *fakeCore) run(ctx, running context.Context) error {
	for scale.Pause(running, 100*time.Millisecond) == nil {
		if err := c.handOver(ctx); err != nil {
			return err
		}
	}

	return nil
}

// handOver sets the data Secret name on every Machine whose TalosConfig reports one.
func (c *fakeCore) handOver(ctx context.Context) error {
	list := &clusterv1.MachineList{}
	if err := c.client.List(ctx, list, client.InNamespace(namespace)); err != nil {
		return err
	}

	for i := range list.Items {
		machine := &list.Items[i]
		if machine.Spec.Bootstrap.DataSecretName != nil {
			continue
		}

		// Ignore objects that were deleted in the meantime.
		if err := c.handOverTo(ctx, machine); err != nil && !apierrors.IsNotFound(err) && !apierrors.IsConflict(err) {
			return fmt.Errorf("machine %s: %w", machine.Name, err)
		}
	}

	return nil
}

func (c *fakeCore) handOverTo(ctx context.Context, machine *clusterv1.Machine) error {
	config := &bootstrapv1.TalosConfig{}
	if err := c.client.Get(ctx, client.ObjectKeyFromObject(machine), config); err != nil {
		return err
	}

	if !ptr.Deref(config.Status.Initialization.DataSecretCreated, false) {
		return nil
	}

	if len(config.OwnerReferences) != 1 || config.OwnerReferences[0].UID != machine.UID {
		return nil
	}

	// If a TalosConfig's status names a data Secret, that Secret must exist, no matter when a manager was killed.
	secret := &corev1.Secret{}
	if err := c.client.Get(ctx, client.ObjectKey{Namespace: namespace, Name: config.Status.DataSecretName}, secret); err != nil {
		return err
	}

	before := machine.DeepCopy()
	machine.Spec.Bootstrap.DataSecretName = &config.Status.DataSecretName

	if err := c.client.Patch(ctx, machine, client.MergeFromWithOptions(before, client.MergeFromWithOptimisticLock{})); err != nil {
		return err
	}

	c.mu.Lock()
	defer c.mu.Unlock()

	c.seen[machine.UID] = handedOver{secret.UID, sha256.Sum256(secret.Data["value"])}

	return nil
}

func (c *fakeCore) handedOver(machine *clusterv1.Machine) (handedOver, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()

	found, ok := c.seen[machine.UID]

	return found, ok
}
