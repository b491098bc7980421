// SPDX-License-Identifier: Apache-2.0

//go:build faketime

package harness

import (
	"context"

	"k8s.io/client-go/tools/clientcmd"

	"github.com/maesh-dev/ichor/test/framework/capi"
	"github.com/maesh-dev/ichor/test/framework/graceful"
)

// startCAPICore runs the core manager in this process. The build tag keeps its controllers out of all other test binaries.
func (mc *ManagementCluster) startCAPICore(ctx context.Context) error {
	config, err := clientcmd.BuildConfigFromFlags("", mc.core.Kubeconfig)
	if err != nil {
		return err
	}

	config.QPS = -1

	mgr, err := capi.NewManager(context.WithoutCancel(ctx), config, mc.core.Webhooks, mc.options.CAPIFeatureGates)
	if err != nil {
		return err
	}

	stop, err := graceful.Start(ctx, mgr, true)
	if err == nil {
		mc.parts = append(mc.parts, stop)
	}

	return err
}
