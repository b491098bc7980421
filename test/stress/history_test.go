// SPDX-License-Identifier: Apache-2.0

package stress_test

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/apimachinery/pkg/watch"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// history records every version of every Secret in the namespace, from a watch.
type history struct {
	mu    sync.Mutex
	fault error
	seen  sets.Set[version]
}

// version is a Secret with one content. config is the UID of the TalosConfig that owns it, if any.
type version struct {
	name        string
	uid, config types.UID
	content     [sha256.Size]byte
}

// recordSecrets records every version of the namespace's Secrets until ctx is done. Call it before any Secret exists.
func recordSecrets(ctx context.Context, c client.WithWatch) (*history, error) {
	events, err := c.Watch(ctx, &corev1.SecretList{}, client.InNamespace(namespace))
	if err != nil {
		return nil, err
	}

	h := &history{seen: sets.New[version]()}

	go func() {
		defer events.Stop()

		for event := range events.ResultChan() {
			h.note(event)
		}

		if ctx.Err() == nil {
			h.fail(errors.New("the watch of Secrets has ended before the test"))
		}
	}()

	return h, nil
}

func (h *history) note(event watch.Event) {
	secret, ok := event.Object.(*corev1.Secret)
	if !ok {
		h.fail(fmt.Errorf("watch of Secrets: %v", event.Object))

		return
	}

	seen := version{name: secret.Name, uid: secret.UID, content: content(secret)}
	if owner := metav1.GetControllerOf(secret); owner != nil && owner.Kind == "TalosConfig" {
		seen.config = owner.UID
	}

	h.mu.Lock()
	defer h.mu.Unlock()

	h.seen.Insert(seen)
}

func (h *history) fail(err error) {
	h.mu.Lock()
	defer h.mu.Unlock()

	h.fault = errors.Join(h.fault, err)
}

// content returns a hash of the Secret's data.
func content(secret *corev1.Secret) [sha256.Size]byte {
	hash := sha256.New()

	for _, key := range slices.Sorted(maps.Keys(secret.Data)) {
		fmt.Fprintf(hash, "%d:%s%d:%s", len(key), key, len(secret.Data[key]), secret.Data[key])
	}

	return [sha256.Size]byte(hash.Sum(nil))
}

// versions returns the number of distinct Secret versions that were recorded.
func (h *history) versions() int {
	h.mu.Lock()
	defer h.mu.Unlock()

	return h.seen.Len()
}

// check returns an error if a Secret's data ever changed, a Secret selected by once was created twice, or an existing
// TalosConfig ever had two Secrets. Deleted TalosConfigs are exempt, because one may lose its Secret before a manager
// sees the deletion.
func (h *history) check(once func(name string) bool, there map[types.UID]bool) error {
	h.mu.Lock()
	defer h.mu.Unlock()

	faults := []error{h.fault}

	for a := range h.seen {
		for b := range h.seen {
			switch {
			case a.uid == b.uid && a.content != b.content:
				faults = append(faults, fmt.Errorf("secret %s (UID %s) has had several contents", a.name, a.uid))
			case a.uid < b.uid && a.name == b.name && once(a.name):
				faults = append(faults, fmt.Errorf("secret %s was created more than once", a.name))
			case a.uid < b.uid && a.config == b.config && there[a.config]:
				faults = append(faults, fmt.Errorf("the TalosConfig with UID %s was given more than one data Secret", a.config))
			}
		}
	}

	return errors.Join(faults...)
}
