// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/cli-runtime/pkg/genericiooptions"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/maesh-dev/ichor/internal/cli/migrate"
	"github.com/maesh-dev/ichor/internal/text/prose"
)

type migrateOptions struct {
	genericiooptions.IOStreams
	verifyFlags

	connection              connection
	cluster                 string
	apply, rollback, finish bool
	timeout                 time.Duration
}

func newMigrateCommand(streams genericiooptions.IOStreams) *cobra.Command {
	o := &migrateOptions{IOStreams: streams}

	command := &cobra.Command{
		Use:   "migrate --cluster NAME [--apply | --rollback | --finish]",
		Short: "Hand a Cluster over from the Talos providers of Sidero Labs or their fork",
		Long: `Hand a Cluster over from the Talos bootstrap and control-plane providers of Sidero Labs, or their community fork.
No Machine is replaced, and no node is changed or rebooted. Suspend GitOps for the Cluster first.

Without a mode, it prints the new objects and the steps, and changes nothing. --apply takes the steps, and resumes after an interruption.
--rollback undoes them. --finish deletes the old objects, which cannot be undone. Never delete the old control plane yourself:
its controller deletes every control-plane Machine.`,
		Example: "  clusterctl ichor migrate --cluster prod\n  clusterctl ichor migrate --cluster prod --apply",
		Args:    cobra.NoArgs,
		RunE: func(command *cobra.Command, _ []string) error {
			ctx, cancel := context.WithTimeout(command.Context(), o.timeout)
			defer cancel()

			err := o.run(ctx)
			if _, unfit := errors.AsType[*migrate.UnfitError](err); unfit {
				return &findingError{err}
			}

			return err
		},
	}

	flags := command.Flags()
	flags.StringVar(&o.cluster, "cluster", "", "name of the Cluster")
	flags.BoolVar(&o.apply, "apply", false, "take or resume the steps")
	flags.BoolVar(&o.rollback, "rollback", false, "undo the steps")
	flags.BoolVar(&o.finish, "finish", false, "delete the old objects")
	flags.DurationVar(&o.timeout, "timeout", 15*time.Minute, "how long to wait for the command to finish")
	command.MarkFlagsMutuallyExclusive("apply", "rollback", "finish")
	o.verifyFlags.addFlags(command)
	o.connection = addConnectionFlags(command)

	return command
}

func (o *migrateOptions) run(ctx context.Context) error {
	c, cluster, err := o.connection.cluster(ctx, o.cluster)
	if meta.IsNoMatchError(err) {
		return &findingError{fmt.Errorf("the management cluster does not serve %s, and Ichor needs Cluster API 1.14: "+
			"check the kubeconfig, or upgrade with clusterctl, from 1.10 to 1.13 and then to 1.14 (%w)", clusterv1.GroupVersion, err)}
	}

	if err != nil {
		return err
	}

	journal, err := migrate.Open(ctx, c, client.ObjectKeyFromObject(cluster))

	switch {
	case err != nil:
		return err
	case journal != nil:
		return o.resume(ctx, journal)
	case o.rollback || o.finish:
		return usagef("no migration of Cluster %s is in progress", cluster.Name)
	}

	plan, err := o.prepare(ctx, c, cluster)
	if err != nil {
		return err
	}

	printMessages(o.ErrOut, "note", plan.Notes...)

	if !o.apply {
		return o.printPlan(plan)
	}

	if journal, err = migrate.Begin(ctx, c, plan); err != nil {
		return err
	}

	return o.resume(ctx, journal)
}

func (o *migrateOptions) prepare(ctx context.Context, c client.Client, cluster *clusterv1.Cluster) (*migrate.Plan, error) {
	allow, err := parseAllowFlag(o.allow)
	if err != nil {
		return nil, err
	}

	return migrate.Prepare(ctx, c, cluster, migrate.Options{Accepted: o.accepted, Allow: allow, Schemas: crdRules()})
}

// printPlan writes the steps as comments, so that the output is valid YAML.
func (o *migrateOptions) printPlan(plan *migrate.Plan) error {
	var text strings.Builder

	fmt.Fprintf(&text, "%s\n# Nothing was changed. These objects render the configs of %s. --apply takes these steps:\n",
		plan.Manifests, prose.Plural(len(plan.Machines), "Machine"))

	for i, step := range plan.Steps {
		fmt.Fprintf(&text, "# %d. %s\n", i+1, step.Description)
	}

	_, err := fmt.Fprint(o.Out, text.String())

	return err
}

func (o *migrateOptions) resume(ctx context.Context, journal *migrate.Journal) (err error) {
	journal.Report = func(message string) { _, _ = fmt.Fprintln(o.Out, message) } // A closed terminal must not stop a migration.

	var result string

	switch {
	case o.rollback:
		result, err = "The old providers manage the Cluster again.", journal.Rollback(ctx)
	case o.finish:
		result, err = "The migration is finished. Export the Cluster for Git, and enable node operations.", journal.Finish(ctx)
	case o.apply || journal.Done():
		result, err = "Ichor manages the Cluster. Check clusterctl ichor plan, then run this command with --finish, or with --rollback.", journal.Apply(ctx)
	default:
		result = "A migration has been interrupted. Run this command with --apply or --rollback."
	}

	if err != nil {
		return err
	}

	journal.Report(result)

	return nil
}
