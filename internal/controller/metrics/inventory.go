// SPDX-License-Identifier: Apache-2.0

package metrics

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	ctrlmetrics "sigs.k8s.io/controller-runtime/pkg/metrics"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/controller/clustersecrets"
	"github.com/maesh-dev/ichor/internal/controller/inputs"
	"github.com/maesh-dev/ichor/internal/controller/lru"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
)

// collectTimeout limits a collection, which blocks only while the cache has not synced.
const collectTimeout = 10 * time.Second

// Inventory counts objects on each scrape. It runs only on the leader, so a sum over all replicas counts each object once.
type Inventory struct {
	reader   client.Reader
	secrets  secretsKeeper
	expiries *lru.Cache[inputs.Version, map[string]time.Time]

	conditions, bundles, certificates *prometheus.Desc
}

type secretsKeeper interface {
	State(ctx context.Context, cluster *clusterv1.Cluster) (clustersecrets.State, error)
}

// NewInventory returns an Inventory that reads objects from the manager's cache and the state of secrets from keeper.
func NewInventory(reader client.Reader, keeper secretsKeeper) *Inventory {
	describe := func(metric Metric) *prometheus.Desc {
		return prometheus.NewDesc(metric.Name, metric.Help, metric.labelNames(), nil)
	}

	return &Inventory{
		reader:       reader,
		secrets:      keeper,
		expiries:     lru.New[inputs.Version, map[string]time.Time](maxExpiries),
		conditions:   describe(conditions),
		bundles:      describe(bundleState),
		certificates: describe(certificateExpiry),
	}
}

// Start reports until ctx is done.
func (i *Inventory) Start(ctx context.Context) error {
	if err := ctrlmetrics.Registry.Register(i); err != nil {
		// A second manager in the same process would count the same objects.
		if _, ok := errors.AsType[prometheus.AlreadyRegisteredError](err); ok {
			ctrl.LoggerFrom(ctx).V(4).Info("Inventory metrics are already registered in this process")

			return nil
		}

		return fmt.Errorf("register the inventory: %w", err)
	}

	defer ctrlmetrics.Registry.Unregister(i)

	<-ctx.Done()

	return nil
}

// Describe implements prometheus.Collector.
func (i *Inventory) Describe(to chan<- *prometheus.Desc) {
	to <- i.conditions

	to <- i.bundles

	to <- i.certificates
}

// Collect implements prometheus.Collector. It logs read errors and still sends the remaining metrics.
func (i *Inventory) Collect(to chan<- prometheus.Metric) {
	ctx, cancel := context.WithTimeout(context.Background(), collectTimeout)
	defer cancel()

	tally := tally{}
	clusters := map[client.ObjectKey]bool{}

	configs := &bootstrapv1.TalosConfigList{}
	clusterConfigs := &bootstrapv1.TalosClusterConfigList{}
	patches := &bootstrapv1.TalosConfigPatchList{}

	var errs []error

	// The objects are not copied, and must not be changed.
	for _, list := range []client.ObjectList{configs, clusterConfigs, patches} {
		if err := i.reader.List(ctx, list, client.UnsafeDisableDeepCopy); err != nil {
			errs = append(errs, fmt.Errorf("list %T: %w", list, err))
		}
	}

	for _, config := range configs.Items {
		tally.add(machineconfig.KindTalosConfig, config.Status.Conditions)

		if cluster := config.Labels[clusterv1.ClusterNameLabel]; cluster != "" {
			clusters[client.ObjectKey{Namespace: config.Namespace, Name: cluster}] = true
		}
	}

	for _, config := range clusterConfigs.Items {
		tally.add(machineconfig.KindTalosClusterConfig, config.Status.Conditions)
	}

	for _, patch := range patches.Items {
		tally.add(machineconfig.KindTalosConfigPatch, patch.Status.Conditions)
	}

	for labels, count := range tally {
		to <- prometheus.MustNewConstMetric(i.conditions, prometheus.GaugeValue, float64(count),
			labels.kind, labels.condition, string(labels.status), labels.reason)
	}

	for cluster := range clusters {
		errs = append(errs, i.collectCluster(ctx, cluster, to))
	}

	if err := errors.Join(errs...); err != nil {
		ctrl.Log.WithName("metrics").Error(err, "Failed to collect some inventory metrics")
	}
}

type conditionLabels struct {
	kind, condition string
	status          metav1.ConditionStatus
	reason          string
}

type tally map[conditionLabels]int

func (t tally) add(kind string, reported []metav1.Condition) {
	for _, condition := range reported {
		t[conditionLabels{kind, condition.Type, condition.Status, condition.Reason}]++
	}

	if meta.FindStatusCondition(reported, clusterv1.ReadyCondition) == nil {
		t[conditionLabels{kind, clusterv1.ReadyCondition, metav1.ConditionUnknown, notYetReported}]++
	}
}

// notYetReported is the reason for an object that has no Ready condition yet.
const notYetReported = "NotYetReported"
