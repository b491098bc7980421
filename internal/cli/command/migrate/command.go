// SPDX-License-Identifier: Apache-2.0

package migrate

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/cli-runtime/pkg/genericiooptions"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/maesh-dev/ichor/internal/cli/console"
	"github.com/maesh-dev/ichor/internal/cli/load/admission"
	"github.com/maesh-dev/ichor/internal/cli/load/input"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// CommandOptions configure the migrate command.
type CommandOptions struct {
	genericiooptions.IOStreams

	Connection input.Connection
	Cluster    string

	// Accepted are the paths of tolerated differences, and Allowed the IDs of validation rules.
	Accepted, Allowed []string

	// At most one mode is set. Without one, the command changes nothing.
	Apply, Rollback, Finish bool

	Timeout time.Duration
}

// Run prints the plan of a migration, or carries it out.
func (o *CommandOptions) Run(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, o.Timeout)
	defer cancel()

	err := o.migrate(ctx)
	if _, unfit := errors.AsType[*UnfitError](err); unfit {
		return console.Finding(err)
	}

	return err
}

func (o *CommandOptions) migrate(ctx context.Context) error {
	c, cluster, err := o.Connection.Cluster(ctx, o.Cluster)
	if meta.IsNoMatchError(err) {
		return console.Finding(fmt.Errorf("the management cluster does not serve %s, and a migration needs Cluster API 1.14: "+
			"check the kubeconfig, or upgrade with clusterctl, from 1.10 to 1.13 and then to 1.14 (%w)", clusterv1.GroupVersion, err))
	}

	if err != nil {
		return err
	}

	journal, err := Open(ctx, c, client.ObjectKeyFromObject(cluster))

	switch {
	case err != nil:
		return err
	case journal != nil:
		return o.resume(ctx, journal, cluster)
	case o.Rollback || o.Finish:
		return fmt.Errorf("no migration of Cluster %s is in progress", cluster.Name)
	}

	allow, err := input.ParseAllowed(o.Allowed)
	if err != nil {
		return err
	}

	plan, err := Prepare(ctx, c, cluster, Options{Accepted: o.Accepted, Allow: allow, Schemas: admission.Embedded()})
	if err != nil {
		return err
	}

	console.PrintMessages(o.ErrOut, "note", plan.Notes...)

	if !o.Apply {
		return o.printPlan(plan)
	}

	if journal, err = Begin(ctx, c, plan); err != nil {
		return err
	}

	return o.resume(ctx, journal, cluster)
}

// printPlan writes the steps as comments, so that the output is valid YAML.
func (o *CommandOptions) printPlan(plan *Plan) error {
	var text strings.Builder

	fmt.Fprintf(&text, "%s\n# Nothing was changed. These objects render the configs of %s. --apply takes these steps:\n",
		plan.Manifests, prose.Plural(len(plan.Machines), "Machine"))

	for i, step := range plan.Steps {
		fmt.Fprintf(&text, "# %d. %s\n", i+1, step.Description)
	}

	_, err := fmt.Fprint(o.Out, text.String())

	return err
}

// resume rolls back, finishes or continues a stored migration, as the flags select, and prints the next step.
func (o *CommandOptions) resume(ctx context.Context, journal *Journal, cluster *clusterv1.Cluster) (err error) {
	journal.Report = func(message string) { _, _ = fmt.Fprintln(o.Out, prose.Printable(message)) } // A closed terminal must not stop a migration.

	var result string

	switch {
	case o.Rollback:
		result = "The old providers manage the Cluster again."
		err = journal.Rollback(ctx)
	case o.Finish:
		result = "The migration is finished. Export the Cluster for Git, and enable node operations."
		err = journal.Finish(ctx)
	case o.Apply || journal.Done():
		result = "Ichor manages the Cluster. Check " + prose.PlanOf(cluster.Namespace, cluster.Name) + ", then run this command with --finish, or with --rollback."
		err = journal.Apply(ctx)
	default:
		result = "A migration has been interrupted. Run this command with --apply or --rollback."
	}

	if err != nil {
		return err
	}

	journal.Report(result)

	return nil
}
