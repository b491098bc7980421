// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"cmp"
	"context"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/cli-runtime/pkg/genericiooptions"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/cli/analysis"
	"github.com/maesh-dev/ichor/internal/text/prose"
)

func newPlanCommand(streams genericiooptions.IOStreams) *cobra.Command {
	var (
		name   string
		watch  bool
		output outputFlag
	)

	command := &cobra.Command{
		Use:   "plan",
		Short: "Show pending node operations and what blocks them",
		Long: `Show each node of a Cluster with its current and target Talos version, its running step and its blocker, in the order in
which the nodes will go. The plan is read from the management cluster.`,
		Args: cobra.NoArgs,
	}

	command.Flags().StringVar(&name, "cluster", "", "name of the Cluster; optional if the namespace has only one")
	command.Flags().BoolVarP(&watch, "watch", "w", false, "print the plan again whenever it changes")
	output.addTo(command)
	flags := addConnectionFlags(command)

	command.RunE = func(command *cobra.Command, _ []string) error {
		c, namespace, err := flags.connect()
		if err != nil {
			return err
		}

		var last *analysis.ClusterPlan

		return wait.PollUntilContextCancel(command.Context(), time.Second, true, func(ctx context.Context) (bool, error) {
			switch plan, err := readPlan(ctx, c, namespace, name); {
			case err != nil && last != nil: // a self-hosted cluster's API server goes down during the upgrade
				_, err = fmt.Fprintf(streams.ErrOut, "Failed to read the plan; retrying: %v\n", err)

				return false, err
			case err != nil || reflect.DeepEqual(plan, last):
				return false, err
			default:
				last = plan

				return !watch, output.write(streams.Out, plan, planText(plan))
			}
		})
	}

	return command
}

// findControlPlane returns the named Cluster, or else the only one of the namespace, with its TalosControlPlane.
func findControlPlane(ctx context.Context, c client.Reader, namespace, name string) (*clusterv1.Cluster, *controlplanev1.TalosControlPlane, error) {
	list := &clusterv1.ClusterList{}
	if err := c.List(ctx, list, client.InNamespace(namespace)); err != nil {
		return nil, nil, fmt.Errorf("list Clusters: %w", err)
	}

	clusters := slices.DeleteFunc(list.Items, func(cluster clusterv1.Cluster) bool {
		return cluster.Spec.ControlPlaneRef.APIGroup != controlplanev1.GroupVersion.Group || name != "" && cluster.Name != name
	})

	switch {
	case len(clusters) == 0:
		return nil, nil, usagef("namespace %s has no matching Cluster with a TalosControlPlane; check --namespace and --cluster", namespace)
	case len(clusters) > 1:
		return nil, nil, usagef("namespace %s has %d Clusters; select one with --cluster", namespace, len(clusters))
	}

	tcp := &controlplanev1.TalosControlPlane{}
	if err := c.Get(ctx, client.ObjectKey{Namespace: namespace, Name: clusters[0].Spec.ControlPlaneRef.Name}, tcp); err != nil {
		return nil, nil, fmt.Errorf("read the TalosControlPlane of Cluster %s: %w", clusters[0].Name, err)
	}

	return &clusters[0], tcp, nil
}

func readPlan(ctx context.Context, c client.Reader, namespace, name string) (*analysis.ClusterPlan, error) {
	cluster, tcp, err := findControlPlane(ctx, c, namespace, name)
	if err != nil {
		return nil, err
	}

	return analysis.ReadPlan(ctx, c, cluster, tcp)
}

func planText(p *analysis.ClusterPlan) string {
	lines := []string{fmt.Sprintf("Cluster %s/%s: %d of %d nodes are up to date", p.Namespace, p.Cluster, p.UpToDate, p.Total), prose.InLine(p.Headline())}

	if remark := p.Remark(); remark != "" {
		lines = append(lines, prose.InLine(remark))
	}

	if path := p.Path.String(); path != "" {
		lines = append(lines, "Upgrade path: "+prose.InLine(path))
	}

	for _, warning := range p.Warnings {
		lines = append(lines, "Warning: "+prose.InLine(warning))
	}

	lines = append(lines, "", "MACHINE\tNODE\tCURRENT\tTARGET\tOPERATION\tSTEP\tBLOCKER")

	for _, row := range p.Nodes {
		cells := []string{row.Machine, row.Node, row.Current.String(), row.Target.String(), string(row.Operation), string(row.Step), row.Message}
		for i := range cells {
			cells[i] = prose.InLine(cmp.Or(cells[i], "-"))
		}

		lines = append(lines, strings.Join(cells, "\t"))
	}

	return alignColumns(strings.Join(lines, "\n")+"\n\n", 3)
}
