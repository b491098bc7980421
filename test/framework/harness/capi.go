// SPDX-License-Identifier: Apache-2.0

package harness

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/maesh-dev/ichor/internal/adapter/management"
	"github.com/maesh-dev/ichor/test/tools"
)

// IdleCAPICore restarts Cluster API's core manager so that it watches only its own namespace. Its webhooks keep serving
// all namespaces, but its controllers no longer reconcile the objects of a test.
func (mc *ManagementCluster) IdleCAPICore(ctx context.Context) error {
	if mc.coreProcess == nil {
		return errors.New("the core manager runs only with Options.CAPICore")
	}
	if err := mc.coreProcess.Stop(); err != nil {
		return err
	}
	return mc.startCAPIProcess(ctx, "--namespace="+mc.core.Namespace)
}

func (mc *ManagementCluster) startCAPIProcess(ctx context.Context, args ...string) (err error) {
	mc.coreProcess, err = mc.StartManager(ctx, management.Manager{Name: tools.CAPICore, Installation: mc.core, Binary: management.Binary{
		Path: mc.paths[tools.CAPICoreFastRetry],
		Args: append(args, "--feature-gates="+featureGates(mc.options.CAPIFeatureGates)),
		Env:  []string{"POD_NAMESPACE=" + mc.core.Namespace, "POD_NAME=" + tools.CAPICore},
	}})
	return err
}

func featureGates(gates map[string]bool) string {
	settings := []string{}
	if _, set := gates["ReconcilerRateLimiting"]; !set {
		settings = append(settings, "ReconcilerRateLimiting=false")
	}
	for name, enabled := range gates {
		settings = append(settings, fmt.Sprintf("%s=%t", name, enabled))
	}
	slices.Sort(settings)
	return strings.Join(settings, ",")
}
