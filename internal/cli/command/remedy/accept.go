// SPDX-License-Identifier: Apache-2.0

package remedy

import (
	"context"
	"fmt"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/util/retry"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/offers"
	"github.com/maesh-dev/ichor/internal/core/consents"
)

// Accept waits for up to recordTimeout until the manager has recorded a consent.
const (
	recordInterval = 200 * time.Millisecond
	recordTimeout  = 30 * time.Second
)

// Accept shows what is at stake in the question with an ID, and gives the user's consent.
func (c *Cluster) Accept(ctx context.Context, id string) (string, error) {
	offer, offered, err := offers.Find(ctx, c.Client, c.Cluster, c.ControlPlane, id)
	if err != nil {
		return "", err
	}

	if !offered {
		return "", c.notOffered(id)
	}

	stake, err := c.stakeOf(ctx, offer)
	if err != nil {
		return "", err
	}

	if err := c.Ask(ctx, stake); err != nil {
		return "", err
	}

	created := offers.NewConsent(c.Cluster, id)
	if err := retry.OnError(WebhookRetry, apierrors.IsInternalError, func() error { return c.Client.Create(ctx, created) }); err != nil {
		return "", fmt.Errorf("create a TalosConsent: %w", err)
	}

	switch {
	case c.NoManagers:
		return "Stored your consent. Ichor records it once the controllers run, if the facts are still the same", nil
	case offers.Deferred(c.Cluster, c.ControlPlane, id):
		return "Stored your consent. Ichor records it once Cluster " + c.Cluster.Name + " is no longer paused, if the facts are still the same", nil
	}

	if err := c.awaitRecord(ctx, created); err != nil {
		return "", err
	}

	return "Accepted " + id, nil
}

func (c *Cluster) notOffered(id string) error {
	return rejectf("nothing in Cluster %s waits for the ID %q. An ID ends when it is used or its facts change: "+
		"check --namespace and --cluster, and copy the current ID from the message that asks", client.ObjectKeyFromObject(c.Cluster), id)
}

func (c *Cluster) stakeOf(ctx context.Context, offer consents.Offer) (string, error) {
	switch {
	case offer.Entry.Kind == consents.FormerMember:
		erased, err := c.erasedBy(ctx, offer.Entry.ID)

		return offer.Message + "\nThis:\n" + erased.String(), err
	case offer.Machine != "":
		return "At stake on Machine " + offer.Machine + ":\n" + offer.Message, nil
	default:
		return "At stake in Cluster " + c.Cluster.Name + ":\n" + offer.Message, nil
	}
}

// awaitRecord returns an error unless the manager records the consent in time. The manager deletes the TalosConsent
// also if it rejects that, so only the history tells.
func (c *Cluster) awaitRecord(ctx context.Context, created *controlplanev1.TalosConsent) error {
	err := wait.PollUntilContextTimeout(ctx, recordInterval, recordTimeout, true, func(ctx context.Context) (bool, error) {
		err := c.Client.Get(ctx, client.ObjectKeyFromObject(created), &controlplanev1.TalosConsent{})

		return apierrors.IsNotFound(err), client.IgnoreNotFound(err)
	})
	if wait.Interrupted(err) {
		return rejectf("TalosConsent %s is stored, but not recorded yet: either the facts have changed, and Ichor deletes it, "+
			"or the control-plane manager is not running", created.Name)
	} else if err != nil {
		return fmt.Errorf("read TalosConsent %s: %w", created.Name, err)
	}

	recorded, err := offers.Recorded(ctx, c.Client, c.Cluster, created)
	if err == nil && !recorded {
		return c.notOffered(created.Spec.ID)
	}

	return err
}
