// SPDX-License-Identifier: Apache-2.0

package fleet

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/siderolabs/gen/xslices"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/workload"
	"github.com/maesh-dev/ichor/internal/core/storage"
	"github.com/maesh-dev/ichor/internal/core/storage/checks"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// Checks are the verdicts of the storage systems other than Longhorn on one node.
type Checks struct{ Reboot, Delete Check }

// Check has the verdict of the systems that can hold a disruption, and that of those that only warn.
type Check struct{ Enforced, Advisory storage.Verdict }

// Doubted are the nodes that the plan reports as unknown or unhealthy. Storage may take a minute to notice a dead node.
type Doubted []string

// Evaluate runs a storage check twice: as requested, and as if the nodes in d were down. If the second result is worse
// than a first that allows the operation, the verdict is unknown.
func (d Doubted) Evaluate(check func(storage.Request) storage.Verdict, request storage.Request) storage.Verdict {
	verdict := check(request)
	if len(d) == 0 || !verdict.MayStart() {
		return verdict
	}

	request.Disrupted = slices.Concat(request.Disrupted, d)

	if without := check(request); without.MayStart() && without.OK() == verdict.OK() {
		return verdict
	}

	return storage.NodeVerdict(request.Node, storage.ResultUnknown, storage.ReasonReplicaNodeNotReady, "Relies on a node that is not known to be healthy: "+prose.Names(d))
}

// Checks returns the verdicts of storage other than Longhorn for each request, cached because Ceph takes 1 s per node.
func (l *Live) Checks(ctx context.Context, cluster *clusterv1.Cluster, tcp *controlplanev1.TalosControlPlane, requests []storage.Request, d Doubted) Reading[[]Checks] {
	key := client.ObjectKeyFromObject(cluster)
	nodes := xslices.Map(requests, func(request storage.Request) string { return request.Node })
	what := fmt.Sprintf("the storage of %s in Cluster %s", strings.Join(nodes, ", "), key)

	// The cache key includes d, so that verdicts from before a node failed are not reused.
	return l.checks.of(prose.JoinNonEmpty(" without ", what, strings.Join(d, ", "))).get(ctx, func(ctx context.Context) ([]Checks, error) {
		inputs := checks.Inputs{Source: workload.ConnectStorage(ctx, l.client, key), Now: time.Now()}
		enforced := checks.Enforced(tcp).Configurable().Open(inputs)
		advisory := checks.Advisory(tcp).Open(inputs)

		return xslices.Map(requests, func(r storage.Request) Checks {
			return Checks{
				Reboot: Check{d.Evaluate(enforced.Reboot, r), d.Evaluate(advisory.Reboot, r)},
				Delete: Check{d.Evaluate(enforced.Delete, r), d.Evaluate(advisory.Delete, r)},
			}
		}), nil
	})
}
