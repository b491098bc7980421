// SPDX-License-Identifier: Apache-2.0

package longhornapi

import (
	"context"
	"errors"
	"fmt"
	"time"

	"golang.org/x/sync/errgroup"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/resourceversion"
	"k8s.io/utils/ptr"

	"github.com/maesh-dev/ichor/internal/core/storage/longhorn"
)

// A replay computes the result of a list without transferring it. A list of one object returns the resource version at
// which the whole list would be served. A watch from the version of the cached objects then sends the changes in order,
// so all up to the list's version have arrived once a change or a bookmark has that version or a later one.
//
// A kind that nobody writes needs the bookmark. The list advances the API server's watch cache to its version, and the
// cache schedules a bookmark for two seconds before the end of a watch. It sends those that are due every 1 to 1.25
// seconds (k8s.io/apiserver, pkg/storage/cacher: nextBookmarkTime and dispatchEvents). Only speed depends on that.

const (
	// maxListed is the number of objects in all large kinds up to which listing them is as fast as a replay.
	maxListed = 6000

	// replayDuration is the shortest watch that gets a bookmark.
	replayDuration = 3 * time.Second

	// replayTimeout ends a replay whose API server does not.
	replayTimeout = replayDuration + time.Second
)

var (
	// errDiverged means that the cached objects are not an earlier state of the cluster, as after an etcd restore.
	errDiverged = errors.New("the cached objects contradict the API server")

	// errReached ends the watch of a replay that is complete.
	errReached = errors.New("reached the version of the list")
)

// versions has a resource version for each of some kinds. Those of different kinds are not comparable.
type versions map[schema.GroupVersionKind]string

// checkpoint holds some kinds, each as it was at its version. All other kinds are empty.
type checkpoint struct {
	objects  *longhorn.Objects
	versions versions
}

// newCheckpoint copies the kinds that fill more than a page and whose version is known, if they are worth a replay.
func newCheckpoint(objects longhorn.Objects, known versions) checkpoint {
	c := checkpoint{objects: &objects, versions: versions{}}
	count := 0

	for _, k := range kinds(c.objects) {
		if version := known[k.GroupVersionKind]; version != "" && k.items.len() > pageSize {
			k.items.detach()
			c.versions[k.GroupVersionKind] = version
			count += k.items.len()
		} else {
			k.items.reset()
		}
	}

	if count <= maxListed {
		return checkpoint{}
	}

	return c
}

// readFrom is read with a replay for each kind of the checkpoint, which it uses up. The lists keep their order, and each
// replay stops at the version of its list, so the objects are exactly those that read would have got.
func (a api) readFrom(ctx context.Context, from checkpoint) (*longhorn.State, error) {
	objects := from.objects
	objects.Cached = false
	objects.CachedAt = time.Time{}
	objects.ReadAt = time.Now()

	var lists []listed

	// The lists belong to the group too, so that the first failure ends all requests.
	group, groupCtx := errgroup.WithContext(ctx)
	group.Go(func() error {
		for _, k := range kinds(objects) {
			version, err := a.listOrReplay(groupCtx, group, k, from.versions[k.GroupVersionKind])
			if err != nil {
				return err
			}

			lists = append(lists, listed{k, version})
		}

		return nil
	})

	if err := group.Wait(); err != nil {
		return nil, err
	}

	return a.liveState(ctx, objects, lists), nil
}

// listOrReplay lists a kind that has no cached version, and otherwise starts its replay in the group. It returns the
// version of the list.
func (a api) listOrReplay(ctx context.Context, group *errgroup.Group, k kind, cached string) (string, error) {
	if cached == "" {
		return a.list(ctx, k)
	}

	current, err := a.head(ctx, k)
	if err != nil {
		return "", fmt.Errorf("list %s: %w", k.GroupKind(), err)
	}

	group.Go(func() error {
		if err := a.replay(ctx, k, cached, current); err != nil {
			return fmt.Errorf("replay %s: %w", k.GroupKind(), err)
		}

		return nil
	})

	return current.resourceVersion, nil
}

// head describes a list that was not transferred.
type head struct {
	resourceVersion string
	count           int
}

type metadataOnly struct {
	longhorn.Metadata `json:"metadata"`
}

// head requests the first object of a list, and leaves the kind's items as they are.
func (a api) head(ctx context.Context, k kind) (head, error) {
	var first []metadataOnly

	k.items = collect(&first)

	page, err := a.listPage(ctx, k, 1, "")
	if err != nil {
		return head{}, err
	}

	if page.Continue != "" && page.RemainingItemCount == nil {
		return head{}, errors.New("the API server did not count the objects")
	}

	return head{resourceVersion: page.ResourceVersion, count: len(first) + int(ptr.Deref(page.RemainingItemCount, 0))}, nil
}

// replay advances the kind's items from their cached version to a list.
func (a api) replay(ctx context.Context, k kind, cached string, list head) error {
	order, err := resourceversion.CompareResourceVersion(cached, list.resourceVersion)

	switch {
	case err != nil:
		return err
	case order > 0:
		return fmt.Errorf("%w: version %s is ahead of %s", errDiverged, cached, list.resourceVersion)
	case order < 0:
		if err := a.applyChanges(ctx, k, cached, list.resourceVersion); err != nil {
			return err
		}
	}

	if count := k.items.len(); count != list.count {
		return fmt.Errorf("%w: %d objects instead of %d", errDiverged, count, list.count)
	}

	return nil
}

// applyChanges applies the changes after one version, up to and including another. It fails unless it has seen them all.
func (a api) applyChanges(ctx context.Context, k kind, after, upTo string) error {
	ctx, cancel := context.WithTimeout(ctx, replayTimeout)
	defer cancel()

	_, err := a.watch(ctx, k, after, replayDuration, func(e event) error {
		order, err := resourceversion.CompareResourceVersion(e.resourceVersion, upTo)
		if err == nil && order <= 0 {
			_, err = e.applyTo(k.items)
		}

		if err == nil && order >= 0 {
			return errReached
		}

		return err
	})

	switch {
	case errors.Is(err, errReached):
		return nil
	case err == nil:
		return fmt.Errorf("the watch ended before version %s", upTo)
	default:
		return err
	}
}
