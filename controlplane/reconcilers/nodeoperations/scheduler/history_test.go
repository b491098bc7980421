// SPDX-License-Identifier: Apache-2.0

package scheduler

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clocktesting "k8s.io/utils/clock/testing"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/history"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/test/framework/scopetest"
)

// Each attempt to store entries begins with a list of the pages, so the test counts those.
func TestCollectorStoresInBatchesAndKeepsWhatItFailedToStore(t *testing.T) {
	g := NewWithT(t)
	f := scopetest.New()
	clock := clocktesting.NewFakePassiveClock(scopetest.Now)
	f.Clock = clock

	var (
		c        collector
		attempts int
		outage   error
	)

	f.Client = interceptor.NewClient(f.Client.(client.WithWatch), interceptor.Funcs{
		List: func(ctx context.Context, api client.WithWatch, list client.ObjectList, options ...client.ListOption) error {
			attempts++

			return errors.Join(outage, api.List(ctx, list, options...))
		},
	})

	state := &nodeops.State{}
	state.History.Entries = []controlplanev1.HistoryEntry{{ID: "config-1", Kind: "Config", StartTime: metav1.NewTime(scopetest.Now)}}

	// passAfter runs a pass that finds the entry on that many Machines.
	passAfter := func(delay time.Duration, machines int) {
		clock.SetTime(clock.Now().Add(delay))

		for i := range machines {
			c.note(scopetest.NewMachine(fmt.Sprint("w", i)), state)
		}

		c.store(t.Context(), f.Scope)
	}

	for machines := 1; machines <= 101; machines++ {
		passAfter(10*time.Millisecond, machines)
	}

	g.Expect(attempts).To(Equal(2), "101 operations have ended within one second")

	passAfter(time.Hour, 101)
	g.Expect(attempts).To(Equal(2), "nothing is new")

	outage = errors.New("the API server is down")

	passAfter(time.Hour, 102)

	outage = nil

	c.keepOnly(nil) // all Machines have been deleted
	passAfter(f.PollInterval, 0)
	g.Expect(history.List(t.Context(), f.APIReader, f.Cluster)).To(HaveLen(102))

	passAfter(time.Hour, 500)
	passAfter(4*time.Second, 501)
	g.Expect(history.List(t.Context(), f.APIReader, f.Cluster)).To(HaveLen(500), "500 Machines share a write for five seconds")

	passAfter(time.Second, 501)
	g.Expect(history.List(t.Context(), f.APIReader, f.Cluster)).To(HaveLen(501))
}
