// SPDX-License-Identifier: Apache-2.0

// Package attention exports as metrics what waits for a person, and what does not. It reads the manager's cache on each
// scrape, and classifies reasons by the table in package reasons, so a new reason needs no new alert.
package attention

import (
	"context"
	"errors"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/sets"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util/conditions"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	ctrlmetrics "sigs.k8s.io/controller-runtime/pkg/metrics"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/power"
	"github.com/maesh-dev/ichor/internal/core/reasons"
)

// collectTimeout limits a collection, which blocks only while the cache has not synced.
const collectTimeout = 10 * time.Second

var (
	needsUser = prometheus.NewDesc("ichor_needs_user",
		"Objects with a reason that only a person can clear, and that the user has not asked for.", []string{"kind", "namespace", "cluster", "reason"}, nil)

	stepAge = prometheus.NewDesc("ichor_node_operation_step_age_seconds",
		"The longest time for which a node of a Cluster has been in a step that is running.", []string{"namespace", "cluster", "step"}, nil)

	disrupted = prometheus.NewDesc("ichor_node_disrupted",
		"1 for a Node that may be down as planned: for a reboot, a maintenance or a shutdown.", []string{"namespace", "cluster", "node"}, nil)
)

// Collector reports on the objects of some kinds. As a runnable it runs only on the leader, so each object counts once.
type Collector struct {
	Reader client.Reader

	// Kinds holds an empty list for each kind, by its name. The objects must have conditions.
	Kinds map[string]client.ObjectList
}

// Start reports until ctx is done.
func (c *Collector) Start(ctx context.Context) error {
	// Another manager of the same process has registered the metrics already.
	if err := ctrlmetrics.Registry.Register(c); errors.As(err, &prometheus.AlreadyRegisteredError{}) {
		return nil
	} else if err != nil {
		return err
	}

	defer ctrlmetrics.Registry.Unregister(c)

	<-ctx.Done()

	return nil
}

// Describe implements prometheus.Collector.
func (*Collector) Describe(to chan<- *prometheus.Desc) {
	to <- needsUser

	to <- stepAge

	to <- disrupted
}

// Collect implements prometheus.Collector. It logs a read error, and still reports the other kinds.
func (c *Collector) Collect(to chan<- prometheus.Metric) {
	ctx, cancel := context.WithTimeout(context.Background(), collectTimeout)
	defer cancel()

	for kind, empty := range c.Kinds {
		list := empty.DeepCopyObject().(client.ObjectList)
		found := findings{objects: map[series]float64{}, stepAges: map[series]float64{}, disrupted: sets.New[series]()}

		if err := errors.Join(c.Reader.List(ctx, list, client.UnsafeDisableDeepCopy), meta.EachListItem(list, found.add)); err != nil {
			ctrl.Log.WithName("metrics").Error(err, "Failed to list objects for the metrics", "kind", kind)
		}

		for s, count := range found.objects {
			to <- prometheus.MustNewConstMetric(needsUser, prometheus.GaugeValue, count, kind, s.namespace, s.cluster, s.value)
		}

		for s, age := range found.stepAges {
			to <- prometheus.MustNewConstMetric(stepAge, prometheus.GaugeValue, age, s.namespace, s.cluster, s.value)
		}

		for s := range found.disrupted {
			to <- prometheus.MustNewConstMetric(disrupted, prometheus.GaugeValue, 1, s.namespace, s.cluster, s.value)
		}
	}
}

// series is a reason, a step or a Node in one Cluster.
type series struct{ namespace, cluster, value string }

type findings struct {
	objects, stepAges map[series]float64
	disrupted         sets.Set[series]
}

func (f findings) add(item runtime.Object) error {
	object := item.(client.Object)
	of := func(value string) series {
		return series{object.GetNamespace(), object.GetLabels()[clusterv1.ClusterNameLabel], value}
	}

	reported := sets.New[string]()
	for _, condition := range item.(conditions.Getter).GetConditions() {
		reported.Insert(condition.Reason)
	}

	switch object := item.(type) {
	case *controlplanev1.TalosControlPlane:
		reported.Insert(object.Status.Plan.Reason)
	case *controlplanev1.TalosNode:
		if step := object.Status.Operation.Step; step != "" && object.Status.Operation.Failure == "" {
			f.stepAges[of(step)] = max(f.stepAges[of(step)], time.Since(object.Status.Since.Time).Seconds())
		}

		if isDownAsPlanned(object) {
			f.disrupted.Insert(of(object.Status.NodeName))
		}
	}

	for reason := range reported {
		if row := reasons.Of(reason); row.Class == reasons.NeedsUser && !row.Expected {
			f.objects[of(reason)]++
		}
	}

	return nil
}

// isDownAsPlanned is false once an operation has failed or is overdue, so that the node's alerts get through. It reads
// the condition's reason, because the other fields of a paused Cluster keep their last values.
func isDownAsPlanned(node *controlplanev1.TalosNode) bool {
	operation := &node.Status.Operation

	switch reason := conditions.GetReason(node, controlplanev1.TalosNodeUpToDateCondition); {
	case node.Status.NodeName == "":
		return false
	case reason == controlplanev1.PlanOperationRunningReason:
		return operation.Effect == string(nodeops.KindReboot) || operation.Effect == string(nodeops.KindMaintenance)
	default:
		return reason == controlplanev1.InMaintenanceReason || (power.IsReason(reason) && reasons.Of(reason).Class != reasons.NeedsUser)
	}
}
