// SPDX-License-Identifier: Apache-2.0

package report

import (
	"context"
	"fmt"
	"reflect"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/cli-runtime/pkg/genericiooptions"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/maesh-dev/ichor/internal/cli/console"
	"github.com/maesh-dev/ichor/internal/cli/inspect/analysis"
	"github.com/maesh-dev/ichor/internal/cli/load/input"
)

// PlanOptions configure the plan command.
type PlanOptions struct {
	genericiooptions.IOStreams

	Connection input.Connection
	Output     console.Format

	// Cluster selects one of several in the namespace.
	Cluster string

	AllNamespaces, Watch bool

	// ForTarget makes the commands in a message reach the same Cluster.
	ForTarget func(message string) string

	// warning is the result of the last check of the runtime extension.
	warning string
	checked time.Time
}

// extensionInterval is how often a watch checks the runtime extension, which takes a list of all Machines.
const extensionInterval = time.Minute

// fleetInterval is how often a watch reads several Clusters, which takes a request for each.
const fleetInterval = 3 * time.Second

// Run prints the plan of a Cluster, or a row for each of several. With Watch, it prints each change until ctx ends.
func (o *PlanOptions) Run(ctx context.Context) error {
	c, namespace, err := o.Connection.Connect()
	if err != nil {
		return err
	}

	return o.print(ctx, c, namespace)
}

func (o *PlanOptions) print(ctx context.Context, c client.Reader, namespace string) error {
	several := o.AllNamespaces

	if several {
		namespace = metav1.NamespaceAll
	} else if o.Cluster == "" {
		clusters, err := analysis.ListClusters(ctx, c, namespace)
		if err != nil {
			return err
		}

		several = len(clusters) > 1
	}

	if several {
		return follow(ctx, o, fleetInterval, fleetText, func() (*analysis.Fleet, error) { return analysis.ReadFleet(ctx, c, namespace, time.Now()) })
	}

	return follow(ctx, o, time.Second, planText, func() (*analysis.ClusterPlan, error) { return o.read(ctx, c, namespace) })
}

// follow prints what read returns, formatted by text. With Watch, it reads at each interval and prints every change.
func follow[T any](ctx context.Context, o *PlanOptions, interval time.Duration, text func(*T, int, func(string) string) string, read func() (*T, error)) error {
	var last *T

	return wait.PollUntilContextCancel(ctx, interval, true, func(context.Context) (bool, error) {
		switch current, err := read(); {
		case err != nil && last != nil: // Keep watching: a self-hosted cluster's API server goes down during an upgrade.
			_, err = fmt.Fprintf(o.ErrOut, "Failed to read the plan; retrying: %v\n", err)

			return false, err
		case err != nil || reflect.DeepEqual(current, last):
			return false, err
		default:
			last = current

			return !o.Watch, o.Output.Write(o.Out, current, text(current, console.Width(o.Out), o.ForTarget))
		}
	})
}

func (o *PlanOptions) read(ctx context.Context, c client.Reader, namespace string) (*analysis.ClusterPlan, error) {
	cluster, tcp, err := input.FindControlPlane(ctx, c, namespace, o.Cluster)
	if err != nil {
		return nil, err
	}

	o.Cluster = cluster.Name // A watch keeps showing this Cluster if another is created in the namespace.

	plan, err := analysis.ReadPlan(ctx, c, cluster, tcp)
	if err != nil {
		return nil, err
	}

	if plan.Stale, err = analysis.Staleness(ctx, c, plan.Leader, time.Now()); err != nil {
		plan.Warnings = append(plan.Warnings, "Failed to check whether a manager runs: "+err.Error())
	}

	if plan.Watch(time.Now()) == "" {
		plan.WatchedUntil = time.Time{} // The period in which a change can be taken back is over.
	}

	if time.Since(o.checked) >= extensionInterval {
		o.checked = time.Now()
		o.warning = analysis.ExtensionWarning(ctx, c, cluster, tcp)
	}

	if o.warning != "" {
		plan.Warnings = append(plan.Warnings, o.warning)
	}

	return plan, nil
}
