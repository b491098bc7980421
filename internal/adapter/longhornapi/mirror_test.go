// SPDX-License-Identifier: Apache-2.0

package longhornapi

import (
	"encoding/json"
	"slices"
	"testing"

	. "github.com/onsi/gomega"
	"k8s.io/apimachinery/pkg/watch"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/maesh-dev/ichor/internal/core/storage/longhorn"
)

func TestEventsLeaveEarlierStatesUnchanged(t *testing.T) {
	g := NewWithT(t)
	w := (&scriptedServer{volumes: 3, watchesLast: watchDuration}).watch(t)
	m := w.cache.existing(client.ObjectKey{})
	all := kinds(&m.objects)
	volumes := all[slices.IndexFunc(all, func(k kind) bool { return k.GroupVersionKind == volumeKind })]

	after := func(action watch.EventType, name, claim string) *longhorn.State {
		g.Expect(m.apply(volumes, event{action: action, name: name, object: json.RawMessage(scriptedVolume(name, 11, claim))})).To(Succeed())

		return w.cached()
	}
	claims := func(state *longhorn.State) []string {
		found, _ := claimsOf(state)

		return found
	}

	first := after(watch.Modified, "1", "x")
	second := after(watch.Modified, "1", "y")
	third := after(watch.Deleted, "1", "y")

	g.Expect(claims(first)).To(ConsistOf("1=x"))
	g.Expect(claims(second)).To(ConsistOf("1=y"))
	g.Expect(claims(third)).To(BeEmpty())
}
