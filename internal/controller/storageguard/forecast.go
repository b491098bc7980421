// SPDX-License-Identifier: Apache-2.0

package storageguard

import (
	"context"
	"time"

	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/nodelookup"
	"github.com/maesh-dev/ichor/internal/adapter/workload"
	"github.com/maesh-dev/ichor/internal/core/controlplane"
	"github.com/maesh-dev/ichor/internal/core/storage"
	"github.com/maesh-dev/ichor/internal/core/storage/checks"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// Forecast tells for many Machines whether their deletion could finish. It reads the workload cluster once, when it is
// first asked. Its state may be cached, because the hooks check again.
type Forecast struct {
	cluster  *clusterv1.Cluster
	tcp      *controlplanev1.TalosControlPlane
	storages []bootstrapv1.TalosStorage
	reader   workload.Storage

	// states are keyed by Longhorn's namespace.
	states map[string]storage.Cluster
}

// NewForecast returns the Forecast of a Cluster for one decision.
func NewForecast(
	ctx context.Context, c client.Reader, clients workload.Clients, cluster *clusterv1.Cluster, tcp *controlplanev1.TalosControlPlane,
) (*Forecast, error) {
	storages, err := Storages(ctx, c, cluster)
	reader := workload.Storage{Management: c, Clients: clients, Cluster: client.ObjectKeyFromObject(cluster)}

	return &Forecast{cluster: cluster, tcp: tcp, storages: storages, reader: reader, states: map[string]storage.Cluster{}}, err
}

// Delete returns the verdict on deleting a Machine while other nodes leave. One that blocks ends with the way out.
func (f *Forecast) Delete(ctx context.Context, machine *clusterv1.Machine, leaving []string) storage.Verdict {
	request, err := RequestFor(f.cluster, f.storages, machine)
	if err != nil {
		return storage.NodeVerdict(request.Node, storage.ResultUnknown, storage.ReasonVolumesUnreadable, err.Error())
	}

	namespace := request.Policy.Namespace

	state, known := f.states[namespace]
	if !known {
		state = checks.Enforced(f.tcp).OfDeletions().Cluster(checks.Inputs{Longhorn: f.reader.Cached(ctx, namespace), Source: f.reader.Source(ctx), Now: time.Now()})
		f.states[namespace] = state
	}

	request.Node = nodelookup.Of(machine, nil, nil).Find(state.Nodes)
	request.Disrupted = leaving

	// A move drops the name of a Machine's Node, so only a list of the Nodes proves that it has none.
	if request.Node == "" && (state.NodesKnown || !controlplane.BootstrapMarkOf(f.tcp.Annotations).MayBeDone()) {
		return storage.Permit("")
	}

	guards := state.Guards(request.Policy)

	verdict := guards.Delete(request)
	if !verdict.MayStart() {
		verdict.Detail = prose.JoinNonEmpty(". ", verdict.Detail, storage.WayOut(machine, guards, request))
	}

	return verdict
}
