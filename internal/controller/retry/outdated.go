// SPDX-License-Identifier: Apache-2.0

package retry

import (
	"context"
	"encoding/json"
	"errors"
	"strconv"
	"sync"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/cache"
	"k8s.io/utils/clock"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// versionLifetime is how long an object's resource version is remembered. A restore of etcd can bring back an older one.
const versionLifetime = 10 * time.Second

// SkipOutdated returns a client that answers a patch with a conflict itself, if the patch's optimistic lock is on a
// resource version that the client knows to be outdated.
//
// The caches fall behind when the API server is overloaded. Each retry from a stale cache would cost that server a whole
// admission only to fail, which keeps the caches behind.
func SkipOutdated(c client.Client, clock clock.Clock) client.Client {
	return &skippingClient{Client: c, versions: &versions{clock: clock, byUID: cache.NewExpiringWithClock(clock)}}
}

type skippingClient struct {
	client.Client

	versions *versions
}

func (c *skippingClient) Patch(ctx context.Context, object client.Object, patch client.Patch, options ...client.PatchOption) error {
	return c.versions.patch(object, patch, func() error { return c.Client.Patch(ctx, object, patch, options...) })
}

func (c *skippingClient) Status() client.SubResourceWriter {
	return &skippingStatus{SubResourceWriter: c.Client.Status(), versions: c.versions}
}

type skippingStatus struct {
	client.SubResourceWriter

	versions *versions
}

func (s *skippingStatus) Patch(ctx context.Context, object client.Object, patch client.Patch, options ...client.SubResourcePatchOption) error {
	return s.versions.patch(object, patch, func() error { return s.SubResourceWriter.Patch(ctx, object, patch, options...) })
}

// versions holds a lowestVersion for each object that has been patched recently.
type versions struct {
	clock clock.Clock

	raising sync.Mutex
	byUID   *cache.Expiring
}

// lowestVersion is the lowest resource version that an object can still have, and when that became known.
type lowestVersion struct {
	version uint64
	since   time.Time
}

// patch calls send unless the patch is bound to fail, and learns from the response.
func (v *versions) patch(object client.Object, patch client.Patch, send func() error) error {
	read := versionOf(object)

	if lowest := v.lowest(object); read < lowest.version && isLocked(object, patch) {
		conflict := apierrors.NewConflict(schema.GroupResource{}, object.GetName(), errors.New("the object has been modified since it was read"))

		return &outdatedError{StatusError: conflict, age: v.clock.Since(lowest.since)}
	}

	err := send()

	switch {
	case err == nil:
		v.raise(object, versionOf(object))
	case apierrors.IsConflict(err) && isLocked(object, patch):
		v.raise(object, read+1)
	}

	return err
}

func (v *versions) lowest(object client.Object) lowestVersion {
	stored, _ := v.byUID.Get(object.GetUID())
	lowest, _ := stored.(lowestVersion)

	return lowest
}

func (v *versions) raise(object client.Object, version uint64) {
	v.raising.Lock()
	defer v.raising.Unlock()

	if object.GetUID() != "" && version > v.lowest(object).version {
		v.byUID.Set(object.GetUID(), lowestVersion{version, v.clock.Now()}, versionLifetime)
	}
}

// versionOf returns zero for an object without a resource version. Kubernetes orders those of one kind as integers.
func versionOf(object client.Object) uint64 {
	version, _ := strconv.ParseUint(object.GetResourceVersion(), 10, 64)

	return version
}

// isLocked reports whether a patch applies only to the object's resource version.
func isLocked(object client.Object, patch client.Patch) bool {
	var content metav1.PartialObjectMetadata

	data, err := patch.Data(object)

	return err == nil && json.Unmarshal(data, &content) == nil && content.ResourceVersion != "" && content.ResourceVersion == object.GetResourceVersion()
}

// outdatedError is the conflict of a patch that has not been sent. The object has been known to be outdated for age.
type outdatedError struct {
	*apierrors.StatusError

	age time.Duration
}
