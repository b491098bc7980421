// SPDX-License-Identifier: Apache-2.0

package taloscontrolplane

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"time"

	"github.com/siderolabs/gen/xslices"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/klog/v2"
	"k8s.io/utils/ptr"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util/conditions"
	ctrl "sigs.k8s.io/controller-runtime"

	"github.com/maesh-dev/ichor/internal/adapter/talos"
	"github.com/maesh-dev/ichor/internal/adapter/workload"
	"github.com/maesh-dev/ichor/internal/controller/inputs"
	"github.com/maesh-dev/ichor/internal/core/controlplane"
	"github.com/maesh-dev/ichor/internal/core/etcd"
	"github.com/maesh-dev/ichor/internal/core/secrets"
)

// nodes is the part of internal/adapter/talos that the reconciler uses.
type nodes interface {
	Observe(ctx context.Context, names ...string) map[string]talos.Node
	Bootstrap(ctx context.Context, machine string) error
	ForwardLeadership(ctx context.Context, machine string, from etcd.MemberID) (string, error)
	LeaveEtcd(ctx context.Context, machine string, member etcd.MemberID, checked time.Time) error
	RemoveEtcdMember(ctx context.Context, through string, member etcd.MemberID, checked time.Time) error
	EtcdQuota(ctx context.Context, machine string) (int64, error)
	Defragment(ctx context.Context, machine string, checked time.Time) error
	DisarmAlarms(ctx context.Context, machine string, checked time.Time) error
	Silent(ctx context.Context, nodes []string) []string
	ShutDown(ctx context.Context, machine string, checked time.Time) error
	ResetUnjoined(ctx context.Context, machine string, disks []string, checked time.Time) error
}

type inspection struct {
	// fresh and checked are those of the observation.
	fresh   bool
	checked time.Time

	views    map[types.UID]view
	snapshot controlplane.Snapshot
}

// inspect returns a copy of the snapshot with the state of the nodes. It probes all nodes together, for a consistent
// view, if force is set, a result has expired, or a starting node has changed. Otherwise it reuses the last results.
func (r prober) inspect(ctx context.Context, seen *observation, force bool) inspection {
	found := inspection{fresh: seen.fresh, checked: seen.checked, views: seen.plane.views, snapshot: seen.snapshot}
	snapshot := &found.snapshot
	snapshot.Machines = slices.Clone(snapshot.Machines)

	due := force || r.isProbeDue(seen)
	if !due {
		found.views, due = r.probeStarting(ctx, seen)
	}

	if due {
		found.fresh = true
		found.checked = r.clock.Now()

		if seen.nodes != nil && len(seen.machines) > 0 {
			found.views, snapshot.Now = r.probeAll(ctx, seen, found.views)
		}
	}

	// Discard earlier observations when the nodes can no longer be contacted.
	for i, m := range seen.machines {
		if seen.nodes == nil {
			snapshot.Machines[i].Etcd = etcd.View{Problem: seen.disconnected}
		} else {
			snapshot.Machines[i].Etcd = found.views[m.object.UID].node.Etcd
		}
	}

	snapshot.Orphans = xslices.ToMap(controlplane.Orphans(*snapshot), func(id etcd.MemberID) (etcd.MemberID, time.Time) {
		return id, cmp.Or(seen.plane.orphans[id], snapshot.Now)
	})

	if seen.cluster != nil && controlplane.NeedsNodes(*snapshot) {
		snapshot.Nodes = r.workloadNodes(ctx, seen.plane.cluster)
	}

	if found.fresh {
		snapshot.ControlPlane.Initialized = snapshot.ControlPlane.Initialized || r.apiServerResponds(ctx, seen, snapshot)
		snapshot.ControlPlane.Serving = controlplane.NeedsEndpointProbe(*snapshot) && r.endpointIsServed(ctx, seen)
	}

	return found
}

// record stores an inspection, and updates the metrics and health conditions that follow from it.
func (o *observation) record(found inspection, gracePeriod time.Duration) {
	o.fresh = found.fresh
	o.checked = found.checked
	o.snapshot = found.snapshot
	o.plane.views = found.views
	o.plane.orphans = found.snapshot.Orphans

	recordDatabases(o.plane.cluster, o.snapshot.Machines)
	o.evaluateHealth(gracePeriod)
}

// isProbeDue reports whether an observation is missing, expired or for other addresses.
func (r prober) isProbeDue(seen *observation) bool {
	if seen.nodes == nil {
		return false
	}

	interval := r.intervals.of(seen.plane.settled)

	for i, m := range seen.machines {
		last, probed := seen.plane.views[m.object.UID]
		if !probed || last.of != probeKey(&seen.snapshot.Machines[i]) || !seen.snapshot.Now.Before(last.at.Add(interval)) {
			return true
		}
	}

	return false
}

func (r intervals) of(settled bool) time.Duration {
	if settled {
		return r.health
	}

	return r.poll
}

// probeKey identifies the inputs of a probe. A result is reused only while the key stays the same.
func probeKey(m *controlplane.Machine) string {
	return fmt.Sprint(m.Addresses, m.NodeName, m.RecordedMembers)
}

// probeAll returns a new view of each Machine's node, and when the last probe ended.
func (r prober) probeAll(ctx context.Context, seen *observation, previous map[types.UID]view) (map[types.UID]view, time.Time) {
	observed := seen.nodes.Observe(ctx)
	now := r.clock.Now()
	views := make(map[types.UID]view, len(seen.machines))

	for i, m := range seen.machines {
		node, probed := observed[m.object.Name]
		if !probed {
			node.Err = fmt.Errorf("machine %s: not probed", m.object.Name)
		}

		last, known := previous[m.object.UID]
		node.Etcd.Database.Quota = quotaOf(ctx, seen.nodes, node, last.node)

		next := view{node: node, of: probeKey(&seen.snapshot.Machines[i]), at: now, lastResponse: now}
		if known && node.Err != nil {
			next.lastResponse = last.lastResponse
		}

		if node.Err != nil {
			ctrl.LoggerFrom(ctx).V(3).Info("Failed to read Talos node status", "Machine", klog.KObj(m.object), "err", node.Err.Error())
		}

		views[m.object.UID] = next
	}

	return views, now
}

// workloadNodes are the Nodes of the cluster, read only when a decision may depend on them.
func (r prober) workloadNodes(ctx context.Context, cluster types.NamespacedName) controlplane.Nodes {
	nodes, err := workload.Nodes(ctx, r.clusters, cluster)
	if err != nil {
		ctrl.LoggerFrom(ctx).V(3).Info("Failed to list workload cluster Nodes", "err", err.Error())

		return controlplane.Nodes{}
	}

	return controlplane.Nodes{Known: true, Items: nodes}
}

// apiServerResponds reports whether the Kubernetes API server is ready. It does not probe before etcd has a member.
func (r prober) apiServerResponds(ctx context.Context, seen *observation, s *controlplane.Snapshot) bool {
	if s.ControlPlane.Deleting || seen.cluster == nil || !s.ControlPlane.Bootstrap.Set {
		return false
	}

	// A sole Machine deleted before the API server responded does not initialize the control plane.
	if len(s.Machines) == 1 && s.Machines[0].Deletion != nil {
		return false
	}

	if !slices.ContainsFunc(s.Machines, func(m controlplane.Machine) bool { return m.Etcd.Self != 0 }) {
		return false
	}

	if err := workload.CheckReady(ctx, r.client, seen.plane.cluster); err != nil {
		ctrl.LoggerFrom(ctx).V(3).Info("The Kubernetes API server is not responding yet", "err", err.Error())

		return false
	}

	return true
}

// endpointIsServed reports whether a server signed by the cluster CA responds at the control-plane endpoint. If so, no
// new cluster may be started: a running cluster's secrets may have been restored before its Machines.
func (r prober) endpointIsServed(ctx context.Context, seen *observation) bool {
	if seen.cluster == nil || seen.bundle == nil || !seen.cluster.Spec.ControlPlaneEndpoint.IsValid() {
		return false
	}

	bundle, err := seen.plane.bundle(seen.bundle, r.secrets.Read)
	if err != nil {
		return false // an invalid bundle blocks bootstrap anyway
	}

	if err := workload.Serves(ctx, serverOf(seen.cluster), seen.caRotation().TrustedKubernetesCAs(bundle.Certs.K8s.Crt)); err != nil {
		ctrl.LoggerFrom(ctx).V(3).Info("Found no existing API server before bootstrapping etcd", "err", err.Error())

		return false
	}

	return true
}

func (v view) unreachableFor(now time.Time) time.Duration {
	if v.node.Err == nil {
		return 0
	}

	return now.Sub(v.lastResponse)
}

// initialized reports whether any evidence shows that the Kubernetes API server has ever responded.
func (o *observation) initialized() bool {
	c := &o.snapshot.ControlPlane
	recorded := c.Bootstrap.Record.Done || c.BundleBootstrap.Record.Done
	reported := ptr.Deref(o.controlPlane.Status.Initialization.ControlPlaneInitialized, false)

	return c.Initialized || recorded || reported ||
		slices.ContainsFunc(o.snapshot.Machines, func(m controlplane.Machine) bool { return m.ShowsAPIServer() })
}

// connect returns the Talos clients for the nodes, or nil if there is no usable bundle or etcd no longer matters.
func (r observer) connect(ctx context.Context, seen *observation) (nodes, error) {
	if seen.cluster == nil || seen.bundle == nil || !seen.etcdMatters() {
		return nil, nil
	}

	bundle, err := seen.plane.bundle(seen.bundle, r.secrets.Read)
	if err != nil {
		return nil, nil //nolint:nilerr // The snapshot has this error already.
	}

	rotation, err := secrets.RotationOf(seen.bundle)
	if err != nil {
		return nil, err
	}

	machines := make([]talos.Machine, len(seen.all))
	for i := range seen.all {
		machines[i] = talos.MachineOf(&seen.all[i])

		for j := range seen.snapshot.Machines {
			if seen.snapshot.Machines[j].Name == machines[i].Name {
				machines[i].Recorded = seen.snapshot.Machines[j].RecordedMembers
			}
		}
	}

	readers := talos.Readers{Objects: r.client, Metadata: r.metadata, Live: r.live, SecretValues: inputs.NewReader(r.client, r.live, r.metadata).SecretValues}

	nodes, err := r.talos.Connect(ctx, readers, seen.cluster, bundle, rotation, machines)
	if err != nil {
		return nil, err
	}

	return nodes, nil
}

// etcdMatters is false once the control plane is being deleted and no workers depend on it.
func (o *observation) etcdMatters() bool {
	return !o.snapshot.ControlPlane.Deleting || (o.snapshot.Cluster != nil && len(o.snapshot.Workers) > 0)
}

const (
	minProbeInterval = time.Second

	// ageToIntervalRatio divides a Machine's age to give its probe interval: two seconds after five minutes, and the poll
	// interval after fifty.
	ageToIntervalRatio = 150
)

// fastProbeInterval returns the shortened probe interval of Machine i, or zero if the normal one applies. It is
// shortened while a Machine starts, and while a deleted one is shutting down or released and could still join etcd.
func (r intervals) fastProbeInterval(seen *observation, i int) time.Duration {
	m := seen.machines[i].object
	known := &seen.snapshot.Machines[i]

	heldByHook := known.Deletion != nil && known.Hook && known.ShutdownCalled.IsZero()
	unmet := func(gate clusterv1.MachineReadinessGate) bool { return !conditions.IsTrue(m, gate.ConditionType) }
	started := seen.initialized() && !slices.ContainsFunc(readinessGates, unmet)

	// A Machine without an address cannot be probed; a watch reports the address.
	if seen.nodes == nil || seen.snapshot.ControlPlane.Deleting || !known.Ours || heldByHook || started || len(m.Status.Addresses) == 0 {
		return 0
	}

	return min(r.poll, max(minProbeInterval, seen.snapshot.Now.Sub(known.Created)/ageToIntervalRatio))
}

// probeStarting probes the starting nodes whose shortened interval has passed, and returns the views of all nodes. due
// is true if all nodes must be probed now, for example because a starting node has changed.
func (r prober) probeStarting(ctx context.Context, seen *observation) (views map[types.UID]view, due bool) {
	var (
		starting             []*machine
		deletedIsUnreachable bool
	)

	for i, m := range seen.machines {
		last := seen.plane.views[m.object.UID]
		if pace := r.intervals.fastProbeInterval(seen, i); pace > 0 && !seen.snapshot.Now.Before(last.at.Add(pace)) {
			starting = append(starting, m)
			deletedIsUnreachable = deletedIsUnreachable || (seen.snapshot.Machines[i].Deletion != nil && last.node.Err != nil)
		}
	}

	// Only a full probe checks the API server, and lets an unreachable deleted node time out early.
	if len(starting) == 0 || len(starting) == len(seen.machines) || !seen.initialized() || deletedIsUnreachable {
		return seen.plane.views, len(starting) > 0
	}

	observed := seen.nodes.Observe(ctx, xslices.Map(starting, func(m *machine) string { return m.object.Name })...)
	now := r.clock.Now()
	views = maps.Clone(seen.plane.views)

	for _, m := range starting {
		last := views[m.object.UID]
		node := observed[m.object.Name]
		if !sameObservation(last.node, node) {
			return views, true
		}

		last.at = now
		if node.Err == nil {
			last.lastResponse = now
		}

		views[m.object.UID] = last
	}

	return views, false
}

// sameObservation compares two observations, ignoring etcd's applied index and sizes.
func sameObservation(one, other talos.Node) bool {
	other.Etcd.Applied = one.Etcd.Applied
	other.Etcd.Database = one.Etcd.Database

	return reflect.DeepEqual(one, other)
}
