// SPDX-License-Identifier: Apache-2.0

package realtalos_test

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	utilnet "k8s.io/apimachinery/pkg/util/net"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/discovery"
	"k8s.io/client-go/rest"
)

const (
	probeInterval = time.Second / 2
	probeTimeout  = 2 * time.Second
)

// probeEndpoint queries /readyz over a new connection each time, until the returned function is called. That returns
// the longest outage, or an error if no query has succeeded.
func probeEndpoint(ctx context.Context, config *rest.Config) (stop func() (time.Duration, error)) {
	var (
		prober  sync.WaitGroup
		longest time.Duration
		served  bool
		failure error
	)

	lastReady := time.Now()
	probe := func() {
		err := ready(ctx, config)
		if err != nil || failure != nil {
			longest = max(longest, time.Since(lastReady))
		}

		if failure = err; err == nil {
			lastReady = time.Now()
			served = true
		}
	}

	probe()

	running, cancel := context.WithCancel(ctx)
	prober.Go(func() { wait.Until(probe, probeInterval, running.Done()) })

	return func() (time.Duration, error) {
		cancel()
		prober.Wait()

		if !served {
			return 0, fmt.Errorf("no probe of the endpoint succeeded: %w", failure)
		}

		return longest, nil
	}
}

func ready(ctx context.Context, config *rest.Config) error {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()

	httpClient, err := rest.HTTPClientFor(config)
	if err != nil {
		return err
	}

	defer utilnet.CloseIdleConnectionsFor(httpClient.Transport)

	server, err := discovery.NewDiscoveryClientForConfigAndClient(config, httpClient)
	if err != nil {
		return err
	}

	return server.RESTClient().Get().AbsPath("/readyz").MaxRetries(0).Do(ctx).Error()
}

func TestEndpointProbeReturnsAnErrorIfNoReadyzQuerySucceeded(t *testing.T) {
	g := NewWithT(t)

	var status atomic.Int32

	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(int(status.Load())) }))
	defer server.Close()

	status.Store(http.StatusUnauthorized)
	g.Expect(probeEndpoint(t.Context(), &rest.Config{Host: server.URL})()).Error().To(MatchError(ContainSubstring("no probe")))

	status.Store(http.StatusOK)
	g.Expect(probeEndpoint(t.Context(), &rest.Config{Host: server.URL})()).Error().NotTo(HaveOccurred())
}
