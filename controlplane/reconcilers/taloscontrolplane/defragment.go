// SPDX-License-Identifier: Apache-2.0

package taloscontrolplane

import (
	"context"
	"errors"
	"slices"

	"github.com/prometheus/client_golang/prometheus"
	"k8s.io/apimachinery/pkg/types"
	ctrl "sigs.k8s.io/controller-runtime"
	ctrlmetrics "sigs.k8s.io/controller-runtime/pkg/metrics"

	"github.com/maesh-dev/ichor/internal/adapter/disruption"
	"github.com/maesh-dev/ichor/internal/adapter/talos"
	"github.com/maesh-dev/ichor/internal/core/controlplane"
	"github.com/maesh-dev/ichor/internal/core/etcd"
)

var (
	etcdSizeGauge = prometheus.NewGaugeVec(prometheus.GaugeOpts{
		Name: "ichor_etcd_database_size_bytes",
		Help: "Size of the largest database among a Cluster's etcd members.",
	}, []string{"namespace", "cluster"})

	etcdInUseGauge = prometheus.NewGaugeVec(prometheus.GaugeOpts{
		Name: "ichor_etcd_database_in_use_bytes",
		Help: "Size that this database would have after defragmenting.",
	}, []string{"namespace", "cluster"})

	etcdQuotaGauge = prometheus.NewGaugeVec(prometheus.GaugeOpts{
		Name: "ichor_etcd_database_quota_bytes",
		Help: "Size at which this database stops accepting writes.",
	}, []string{"namespace", "cluster"})
)

func init() { ctrlmetrics.Registry.MustRegister(etcdSizeGauge, etcdInUseGauge, etcdQuotaGauge) }

// recordDatabases sets the etcd size metrics from the largest database, or leaves them if no member has responded.
func recordDatabases(cluster types.NamespacedName, machines []controlplane.Machine) {
	var largest etcd.Database

	for i := range machines {
		if database := machines[i].Etcd.Database; database.Quota > 0 && database.Size > largest.Size {
			largest = database
		}
	}

	if largest.Size > 0 {
		etcdSizeGauge.WithLabelValues(cluster.Namespace, cluster.Name).Set(float64(largest.Size))
		etcdInUseGauge.WithLabelValues(cluster.Namespace, cluster.Name).Set(float64(largest.InUse))
		etcdQuotaGauge.WithLabelValues(cluster.Namespace, cluster.Name).Set(float64(largest.Quota))
	}
}

func forgetDatabases(cluster types.NamespacedName) {
	for _, gauge := range []*prometheus.GaugeVec{etcdSizeGauge, etcdInUseGauge, etcdQuotaGauge} {
		gauge.DeleteLabelValues(cluster.Namespace, cluster.Name)
	}
}

// quotaOf returns the database quota of a node's etcd member, or zero if it is unknown. It reuses the quota of the last
// probe unless the node has rebooted, or has an alarm, to which the user may have reacted by raising the quota.
func quotaOf(ctx context.Context, nodes nodes, node, last talos.Node) int64 {
	if node.Etcd.Self == 0 {
		return 0
	}

	if known := last.Etcd.Database.Quota; known > 0 && last.BootID == node.BootID && len(node.Etcd.Alarms) == 0 {
		return known
	}

	quota, err := nodes.EtcdQuota(ctx, node.Machine)
	if err != nil {
		ctrl.LoggerFrom(ctx).V(3).Info("Failed to read etcd's quota", "err", err.Error())

		return 0
	}

	return quota
}

// defragment defragments a Machine's etcd member while holding the lease's control-plane entry. If another operation
// has that entry, it proceeds without it: that is planned only for a full etcd, which blocks the other operation.
func (r actor) defragment(ctx context.Context, seen *observation, name string) error {
	if seen.lease == nil {
		return nil
	}

	m := seen.machine(name)

	taken := slices.ContainsFunc(seen.machines, func(other *machine) bool { return seen.lease.Entries[other.object.Name].ControlPlane })
	if !taken {
		entry := disruption.Entry{Operation: disruption.Defragmentation, Node: m.object.Status.NodeRef.Name, ControlPlane: true}
		if err := seen.lease.Acquire(ctx, r.client, map[string]disruption.Entry{name: entry}); err != nil {
			return err
		}
	}

	err := seen.nodes.Defragment(ctx, name, seen.checked)
	if err != nil && !errors.Is(err, talos.ErrExpired) {
		seen.plane.historyOf(m).defragmentFailed = r.clock.Now()
	}

	return errors.Join(err, releaseUnusedEntry(ctx, r.client, r.live, seen))
}
