// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/cli-runtime/pkg/genericiooptions"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/cli/dump"
	"github.com/maesh-dev/ichor/internal/longhorn"
	"github.com/maesh-dev/ichor/internal/storage"
	"github.com/maesh-dev/ichor/internal/text/prose"
)

// ExitUnknown is the exit status of a storage check that could not reach a verdict.
const ExitUnknown = 3

// errUnknown ends a command that has already printed an unknown verdict.
var errUnknown = errors.New("unknown verdict")

type storageCheck struct {
	connection connection
	output     outputFlag
	files      []string
	request    storage.Request

	operation, strategy, minHealthy, singleReplica string
}

// storageReport is the JSON output. Its lists are never null.
type storageReport struct {
	Node      string                  `json:"node"`
	Operation string                  `json:"operation"`
	Verdict   storage.Result          `json:"verdict"`
	Reasons   []storage.Reason        `json:"reasons"`
	Volumes   []storage.VolumeVerdict `json:"volumes"`
	Eviction  storage.Eviction        `json:"eviction"`
	Warnings  []string                `json:"warnings"`
}

func newStorageCommand(streams genericiooptions.IOStreams) *cobra.Command {
	c := &storageCheck{}
	check := &cobra.Command{
		Use:   "check --node NAME --for reboot|delete",
		Short: "Check whether Longhorn's volumes allow a node to be rebooted or deleted",
		Long: `Check whether Longhorn's volumes allow a node to be rebooted or deleted.

The command reads the workload cluster or a dump of it. It changes nothing and needs no Ichor installation.

-f accepts the YAML or JSON output of kubectl get, a Longhorn support bundle, or a folder or zip file of dumps. Folders are read
recursively. The size limit is 1 GiB, both for a zip file and for all input after decompression.

Exit status: 0 ok, 1 blocked, 2 wrong usage or unreadable input, 3 unknown.`,
		Example: `  clusterctl ichor storage check --node worker-1 --for reboot --kubeconfig workload.kubeconfig

  kubectl get -A -o yaml "nodes,$(kubectl api-resources --api-group longhorn.io -o name | paste -sd, -)" > dump.yaml
  kubectl get -n longhorn-system -o yaml pods >> dump.yaml
  clusterctl ichor storage check --node worker-1 --for delete -f dump.yaml

  clusterctl ichor storage check --node worker-1 --for reboot -f supportbundle.zip`,
		Args: cobra.NoArgs,
		RunE: func(command *cobra.Command, _ []string) error { return c.run(command.Context(), streams) },
	}

	flags := check.Flags()
	flags.StringVar(&c.request.Node, "node", "", "name of the Kubernetes Node")
	flags.StringVar(&c.operation, "for", "", "operation to check: reboot or delete")
	flags.StringArrayVarP(&c.files, "file", "f", nil, "dump or support bundle: a file, folder or zip file, or - for standard input (repeatable)")
	flags.StringVar(&c.strategy, "strategy", "", "WaitHealthy or Evict (default WaitHealthy for reboot, Evict for delete)")
	flags.StringVar(&c.minHealthy, "min-healthy-elsewhere", "Auto", "number of other nodes that must have a healthy replica, or Auto")
	flags.StringVar(&c.singleReplica, "single-replica", "Block", "reboot policy for volumes with one replica: Block or AllowStopped")
	flags.StringSliceVar(&c.request.Disrupted, "disrupted", nil, "other nodes that will be unavailable at the same time")
	c.output.addTo(check)
	c.connection = addConnectionFlags(check)
	flags.Lookup("namespace").Usage = "namespace of Longhorn in a live cluster (default: detected)"

	command := &cobra.Command{Use: "storage", Short: "Inspect the Longhorn storage of a workload cluster", Args: cobra.NoArgs, RunE: printHelp}
	command.AddCommand(check)

	return command
}

// complete validates the flags and derives the policy from them.
func (c *storageCheck) complete() error {
	minimum := intstr.Parse(c.minHealthy)

	switch {
	case c.request.Node == "":
		return usagef("--node is required: specify the name of a Kubernetes Node")
	case c.operation != "reboot" && c.operation != "delete":
		return usagef("--for is %q: must be reboot or delete", c.operation)
	case !slices.Contains([]string{"", "WaitHealthy", "Evict"}, c.strategy):
		return usagef("--strategy is %q: must be WaitHealthy or Evict", c.strategy)
	case c.singleReplica != "Block" && c.singleReplica != "AllowStopped":
		return usagef("--single-replica is %q: must be Block or AllowStopped", c.singleReplica)
	case minimum.IntVal < 0 || (minimum.Type == intstr.String && c.minHealthy != "Auto"):
		return usagef("--min-healthy-elsewhere is %q: must be Auto or a number that is not negative", c.minHealthy)
	}

	strategy := bootstrapv1.StorageStrategy(c.strategy)
	c.request.Policy = storage.PolicyOf(&bootstrapv1.TalosStorage{Spec: bootstrapv1.TalosStorageSpec{
		Namespace: *c.connection.Namespace,
		Reboot:    bootstrapv1.StorageRebootPolicy{Strategy: strategy, MinHealthyElsewhere: &minimum, SingleReplica: bootstrapv1.SingleReplicaPolicy(c.singleReplica)},
		Delete:    bootstrapv1.StorageDeletePolicy{Strategy: strategy},
	}})

	return nil
}

func (c *storageCheck) run(ctx context.Context, streams genericiooptions.IOStreams) error {
	if err := c.complete(); err != nil {
		return err
	}

	state, err := c.read(ctx, streams)
	if err != nil {
		return err
	}

	verdict := c.evaluate(state)
	report := storageReport{
		Node: verdict.Node, Operation: c.operation, Verdict: verdict.Result, Eviction: verdict.Eviction,
		Reasons: append([]storage.Reason{}, verdict.Reasons...), Volumes: append([]storage.VolumeVerdict{}, verdict.Volumes...),
		Warnings: append([]string{}, verdict.Warnings...),
	}

	report.Warnings = append(report.Warnings, state.ChangedDisks(c.request.Node)...)

	if verdict.Detail != "" {
		report.Warnings = append(report.Warnings, verdict.Detail)
	}

	outcome := map[storage.Result]error{storage.ResultBlocked: errFindings, storage.ResultUnknown: errUnknown}[verdict.Result]

	return cmp.Or(c.output.write(streams.Out, report, report.text()), outcome)
}

func (c *storageCheck) evaluate(state *storage.State) storage.Verdict {
	// A misspelled node has no volumes, and must not pass for that reason.
	for _, node := range append([]string{c.request.Node}, c.request.Disrupted...) {
		if state.Installed() && !state.HasNode(node) {
			state = storage.Incomplete("Node " + node + " was not found; check its name with kubectl get nodes")
		}
	}

	if c.operation == "delete" {
		return state.Delete(c.request)
	}

	return state.Reboot(c.request)
}

func (c *storageCheck) read(ctx context.Context, streams genericiooptions.IOStreams) (*storage.State, error) {
	if len(c.files) == 0 {
		return c.readCluster(ctx)
	}

	note := func(message string) { printMessages(streams.ErrOut, "note", message) }

	return dump.Read(dump.Files{Names: c.files, Stdin: streams.In, Note: note})
}

func (c *storageCheck) readCluster(ctx context.Context) (*storage.State, error) {
	reader, _, err := c.connection.connect()
	if err != nil {
		return nil, err
	}

	config, err := c.connection.ToRESTConfig()
	if err != nil {
		return nil, err
	}

	state := longhorn.Source{Reader: reader, Config: config}.Read(ctx, c.request.Policy.Namespace)

	// The management cluster has no Longhorn either, so make sure that this is the node's cluster.
	if reason, _ := state.Unavailable(); reason == storage.ReasonNotInstalled {
		if err := reader.Get(ctx, client.ObjectKey{Name: c.request.Node}, &corev1.Node{}); err != nil {
			state = storage.Incomplete("Check that the kubeconfig selects the workload cluster: " + err.Error())
		}
	}

	return state, nil
}

func (r storageReport) text() string {
	lines := []string{fmt.Sprintf("Node %s, %s: %s", r.Node, r.Operation, r.Verdict)}

	if r.Verdict == storage.ResultBlocked && r.Eviction != storage.EvictionNotNeeded {
		lines[0] += " (eviction is " + strings.ToLower(string(r.Eviction)) + ")"
	}

	for _, volume := range r.Volumes {
		if volume.Result != storage.ResultOK {
			lines = append(lines, fmt.Sprintf("  %s: %s", volume.Reason, volume))
		}
	}

	for _, warning := range r.Warnings {
		lines = append(lines, "  Warning: "+warning)
	}

	return prose.Printable(strings.Join(lines, "\n")) + "\n"
}
