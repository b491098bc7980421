// SPDX-License-Identifier: Apache-2.0

package report

import (
	"context"
	"fmt"
	"reflect"
	"time"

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

	// Cluster is optional if the namespace has only one.
	Cluster string

	Watch bool

	// ForTarget makes the commands in a message reach the same Cluster.
	ForTarget func(message string) string

	// warning is the result of the last check of the runtime extension.
	warning string
	checked time.Time
}

// extensionInterval is how often a watch checks the runtime extension, which takes a list of all Machines.
const extensionInterval = time.Minute

// Run prints the plan of a Cluster. With Watch, it prints each change until the context ends.
func (o *PlanOptions) Run(ctx context.Context) error {
	c, namespace, err := o.Connection.Connect()
	if err != nil {
		return err
	}

	var last *analysis.ClusterPlan

	return wait.PollUntilContextCancel(ctx, time.Second, true, func(ctx context.Context) (bool, error) {
		switch plan, err := o.read(ctx, c, namespace); {
		case err != nil && last != nil: // a self-hosted cluster's API server goes down during the upgrade
			_, err = fmt.Fprintf(o.ErrOut, "Failed to read the plan; retrying: %v\n", err)

			return false, err
		case err != nil || reflect.DeepEqual(plan, last):
			return false, err
		default:
			last = plan

			return !o.Watch, o.Output.Write(o.Out, plan, planText(plan, console.Width(o.Out), o.ForTarget))
		}
	})
}

func (o *PlanOptions) read(ctx context.Context, c client.Reader, namespace string) (*analysis.ClusterPlan, error) {
	cluster, tcp, err := input.FindControlPlane(ctx, c, namespace, o.Cluster)
	if err != nil {
		return nil, err
	}

	plan, err := analysis.ReadPlan(ctx, c, cluster, tcp)
	if err != nil {
		return nil, err
	}

	if plan.Stale, err = analysis.Staleness(ctx, c, plan.Leader, time.Now()); err != nil {
		plan.Warnings = append(plan.Warnings, "Failed to check whether a manager runs: "+err.Error())
	}

	if plan.Watch(time.Now()) == "" {
		plan.WatchedUntil = time.Time{}
	}

	if time.Since(o.checked) >= extensionInterval {
		o.checked, o.warning = time.Now(), analysis.ExtensionWarning(ctx, c, cluster, tcp)
	}

	if o.warning != "" {
		plan.Warnings = append(plan.Warnings, o.warning)
	}

	return plan, nil
}
