// SPDX-License-Identifier: Apache-2.0

package metrics

import (
	"context"
	"fmt"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	machinerysecrets "github.com/siderolabs/talos/pkg/machinery/config/generate/secrets"
	corev1 "k8s.io/api/core/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/maesh-dev/ichor/internal/controller/clustersecrets"
	"github.com/maesh-dev/ichor/internal/controller/inputs"
	"github.com/maesh-dev/ichor/internal/controller/objects"
	"github.com/maesh-dev/ichor/internal/core/secrets"
)

// Healthy states of a secrets bundle. Error states use the FaultError's reason.
const (
	bundleAvailable = "Available"
	bundleAwaited   = "Awaited"
)

func (i *Inventory) collectCluster(ctx context.Context, cluster client.ObjectKey, to chan<- prometheus.Metric) error {
	state, expiries, err := i.bundle(ctx, cluster)
	if err != nil {
		return err
	}

	to <- prometheus.MustNewConstMetric(i.bundles, prometheus.GaugeValue, 1, cluster.Namespace, cluster.Name, state)

	talosconfig, err := objects.FindSecret(ctx, i.reader, client.ObjectKey{Namespace: cluster.Namespace, Name: secrets.TalosconfigName(cluster.Name)})
	if err != nil {
		return err
	}

	report := func(expiries map[string]time.Time) {
		for name, expiry := range expiries {
			to <- prometheus.MustNewConstMetric(i.certificates, prometheus.GaugeValue, float64(expiry.Unix()), cluster.Namespace, cluster.Name, name)
		}
	}

	report(expiries)

	if talosconfig != nil {
		report(i.expiriesOf(talosconfig, talosconfigExpiry))
	}

	return nil
}

// bundle returns the state of the cluster's secrets and the expiry of its CAs.
func (i *Inventory) bundle(ctx context.Context, key client.ObjectKey) (string, map[string]time.Time, error) {
	cluster, err := objects.Find[clusterv1.Cluster](ctx, i.reader, key.Namespace, key.Name)
	if cluster == nil {
		return bundleAwaited, nil, err
	}

	state, err := i.secrets.State(ctx, cluster)
	if err != nil {
		return "", nil, fmt.Errorf("cluster %s: %w", key, err)
	}

	var expiries map[string]time.Time
	if state.Bundle != nil {
		expiries = i.expiriesOf(state.Bundle, authorityExpiries)
	}

	return reasonOf(state), expiries, nil
}

func reasonOf(state clustersecrets.State) string {
	switch {
	case state.Fault != nil:
		return state.Fault.Reason
	case state.Bundle == nil:
		return bundleAwaited
	default:
		return bundleAvailable
	}
}

// authorityExpiries returns when each CA in a bundle Secret expires, or nil if the bundle cannot be read.
func authorityExpiries(secret *corev1.Secret) map[string]time.Time {
	bundle, err := secrets.Decode(secret.Data[secrets.BundleKey], machinerysecrets.NewClock())
	if err == nil {
		bundle, err = secrets.WithStoredEtcdCA(bundle, secret)
	}

	if err != nil {
		return nil
	}

	return secrets.AuthorityExpiries(bundle)
}

func talosconfigExpiry(secret *corev1.Secret) map[string]time.Time {
	cluster, _ := secrets.ClusterOf(secret.Name)

	expiry, err := secrets.TalosconfigExpiry(secret.Data[secrets.TalosconfigKey], cluster)
	if err != nil {
		return nil
	}

	return map[string]time.Time{secrets.TalosconfigClient: expiry}
}

// maxExpiries limits the cache of expiry times, which holds two Secrets per cluster.
const maxExpiries = 4096

// expiriesOf caches expiry times by Secret version, so that certificates are not parsed on every scrape.
func (i *Inventory) expiriesOf(secret *corev1.Secret, read func(*corev1.Secret) map[string]time.Time) map[string]time.Time {
	version := inputs.ContentVersion(secret)
	if expiries, ok := i.expiries.Get(version); ok {
		return expiries
	}

	return i.expiries.GetOrAdd(version, read(secret))
}
