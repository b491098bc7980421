// SPDX-License-Identifier: Apache-2.0

package longhornapi

import (
	"context"
	"errors"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/maesh-dev/ichor/internal/core/expiry"
)

const (
	// slowRead is how long the lists may take without a catchUp. The rest of the limit is for the other facts, and for the call.
	slowRead = expiry.Limit / 2

	// catchUpDuration is how long the API server gets to send the changes since the lists.
	catchUpDuration = 2 * time.Second
)

// listed is a kind with the resource version of its list. That is empty if the kind is not served.
type listed struct {
	kind

	resourceVersion string
}

// catchUp applies the changes that were made while the lists were read, by watching each kind briefly. Its cost does
// not grow with the number of objects, so even the state of a large Longhorn can be recent enough for a reboot.
func (a api) catchUp(ctx context.Context, lists []listed) error {
	ctx, cancel := context.WithTimeout(ctx, expiry.Limit)
	defer cancel()

	group, ctx := errgroup.WithContext(ctx)

	for _, list := range lists {
		if list.resourceVersion == "" {
			continue
		}

		group.Go(func() error {
			began := time.Now()

			_, err := a.watch(ctx, list.kind, list.resourceVersion, catchUpDuration, func(e event) error {
				_, err := e.applyTo(list.items)

				return err
			})
			// A watch has no signal for having caught up, so only one that has run for long enough counts.
			if err == nil && time.Since(began) < catchUpDuration/2 {
				return errors.New("the API server ended the watch early")
			}

			return err
		})
	}

	return group.Wait()
}
