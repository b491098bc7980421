// SPDX-License-Identifier: Apache-2.0

package realtalos_test

import (
	"context"
	"sync"
	"time"

	utilnet "k8s.io/apimachinery/pkg/util/net"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/discovery"
	"k8s.io/client-go/rest"
)

const (
	probeInterval = time.Second / 2
	probeTimeout  = 2 * time.Second
)

// probeEndpoint queries /readyz over a new connection each time, until the returned function is called. That returns the longest outage.
func probeEndpoint(ctx context.Context, config *rest.Config) (stop func() time.Duration) {
	var (
		prober  sync.WaitGroup
		longest time.Duration
	)

	ctx, cancel := context.WithCancel(ctx)
	lastReady := time.Now()

	prober.Go(func() {
		wait.UntilWithContext(ctx, func(ctx context.Context) {
			if ready(ctx, config) {
				lastReady = time.Now()
			} else if ctx.Err() == nil {
				longest = max(longest, time.Since(lastReady))
			}
		}, probeInterval)
	})

	return func() time.Duration {
		cancel()
		prober.Wait()

		return longest
	}
}

func ready(ctx context.Context, config *rest.Config) bool {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()

	httpClient, err := rest.HTTPClientFor(config)
	if err != nil {
		return false
	}

	defer utilnet.CloseIdleConnectionsFor(httpClient.Transport)

	server, err := discovery.NewDiscoveryClientForConfigAndClient(config, httpClient)

	return err == nil && server.RESTClient().Get().AbsPath("/readyz").MaxRetries(0).Do(ctx).Error() == nil
}
