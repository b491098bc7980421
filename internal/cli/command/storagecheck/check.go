// SPDX-License-Identifier: Apache-2.0

package storagecheck

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/siderolabs/gen/xslices"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/cli-runtime/pkg/genericiooptions"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/longhornapi"
	"github.com/maesh-dev/ichor/internal/adapter/workload"
	"github.com/maesh-dev/ichor/internal/cli/console"
	"github.com/maesh-dev/ichor/internal/cli/load/dump"
	"github.com/maesh-dev/ichor/internal/cli/load/input"
	"github.com/maesh-dev/ichor/internal/core/storage"
	"github.com/maesh-dev/ichor/internal/core/storage/checks"
	"github.com/maesh-dev/ichor/internal/core/storage/longhorn"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// Options configure a check.
type Options struct {
	genericiooptions.IOStreams

	// Files are dumps. Without any, the Connection is that of the workload cluster.
	Files      []string
	Connection input.Connection

	Output console.Format

	// Request gets its policy from the unparsed flags below.
	Request storage.Request

	Operation, Strategy, MinHealthy, SingleReplica string

	// Ignored names the storage checks to skip, and Disposable the StorageClasses whose local volumes may be lost.
	Ignored, Disposable []string

	// selected are the checks to run, and source is the live cluster. It is nil for a dump.
	selected checks.List
	source   storage.Source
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

// complete validates the flags and derives the policy from them.
func (o *Options) complete() error {
	minimum := intstr.Parse(o.MinHealthy)

	switch {
	case o.Request.Node == "":
		return errors.New("--node is required: specify the name of a Kubernetes Node")
	case o.Operation != "reboot" && o.Operation != "delete":
		return fmt.Errorf("--for is %q: must be reboot or delete", o.Operation)
	case !slices.Contains([]string{"", "WaitHealthy", "Evict"}, o.Strategy):
		return fmt.Errorf("--strategy is %q: must be WaitHealthy or Evict", o.Strategy)
	case o.SingleReplica != "Block" && o.SingleReplica != "AllowStopped":
		return fmt.Errorf("--single-replica is %q: must be Block or AllowStopped", o.SingleReplica)
	case minimum.IntVal < 0 || (minimum.Type == intstr.String && o.MinHealthy != "Auto"):
		return fmt.Errorf("--min-healthy-elsewhere is %q: must be Auto or a number that is not negative", o.MinHealthy)
	}

	strategy := bootstrapv1.StorageStrategy(o.Strategy)
	o.Request.Policy = storage.PolicyOf(&bootstrapv1.TalosStorage{Spec: bootstrapv1.TalosStorageSpec{
		Namespace: *o.Connection.Namespace,
		Reboot:    bootstrapv1.StorageRebootPolicy{Strategy: strategy, MinHealthyElsewhere: &minimum, SingleReplica: bootstrapv1.SingleReplicaPolicy(o.SingleReplica)},
		Delete:    bootstrapv1.StorageDeletePolicy{Strategy: strategy},
	}})

	return o.selectChecks()
}

func (o *Options) selectChecks() error {
	all := checks.All(controlplanev1.StorageChecks{DisposableStorageClasses: o.Disposable})
	known := xslices.Map(all.Configurable(), func(c checks.Check) string { return c.Field })

	skipped := o.Ignored
	if len(o.Files) > 0 { // a dump has only Longhorn's objects
		skipped = known
	}

	o.selected = xslices.Filter(all, func(c checks.Check) bool { return !slices.Contains(skipped, c.Field) })

	for _, name := range o.Ignored {
		if !slices.Contains(known, name) {
			return fmt.Errorf("--ignore is %q: must be %s", name, strings.Join(known, " or "))
		}
	}

	return nil
}

// Run prints the verdict, and returns an error unless it is ok.
func (o *Options) Run(ctx context.Context) error {
	if err := o.complete(); err != nil {
		return err
	}

	state, err := o.read(ctx)
	if err != nil {
		return err
	}

	verdict := o.evaluate(state)
	report := storageReport{
		Node: verdict.Node, Operation: o.Operation, Verdict: verdict.Result, Eviction: verdict.Eviction,
		Reasons: append([]storage.Reason{}, verdict.Reasons...), Volumes: append([]storage.VolumeVerdict{}, verdict.Volumes...),
		Warnings: append([]string{}, verdict.Warnings...),
	}

	report.Warnings = append(report.Warnings, state.ChangedDisks(o.Request.Node)...)

	if cause := state.KeptBudget(o.Request); cause != "" && verdict.OK() {
		report.Warnings = append(report.Warnings, "A drain must leave the instance managers running, as Ichor does. Longhorn keeps their PodDisruptionBudget because "+cause)
	}

	if verdict.Detail != "" {
		report.Warnings = append(report.Warnings, verdict.Detail)
	}

	outcome := map[storage.Result]error{storage.ResultBlocked: console.ErrFindings, storage.ResultUnknown: console.ErrUnknown}[verdict.Result]

	return cmp.Or(o.Output.Write(o.Out, report, report.text()), outcome)
}

func (o *Options) evaluate(state *longhorn.State) storage.Verdict {
	// A misspelled node has no volumes, and must not pass for that reason.
	for _, node := range append([]string{o.Request.Node}, o.Request.Disrupted...) {
		if state.Installed() && !state.HasNode(node) {
			state = longhorn.Incomplete("Node " + node + " was not found; check its name among the workload cluster's Nodes")
		}
	}

	systems := o.selected.Open(checks.Inputs{Longhorn: state, Source: o.source, Now: time.Now()})
	if o.Operation == "delete" {
		return systems.Delete(o.Request)
	}

	return systems.Reboot(o.Request)
}

func (o *Options) read(ctx context.Context) (*longhorn.State, error) {
	if len(o.Files) == 0 {
		return o.readCluster(ctx)
	}

	note := func(message string) { console.PrintMessages(o.ErrOut, "note", message) }

	return dump.Read(dump.Files{Names: o.Files, Stdin: o.In, Note: note})
}

func (o *Options) readCluster(ctx context.Context) (*longhorn.State, error) {
	reader, _, err := o.Connection.Connect()
	if err != nil {
		return nil, err
	}

	config, err := o.Connection.ToRESTConfig()
	if err != nil {
		return nil, err
	}

	connection := longhornapi.Source{Reader: reader, Config: config}
	state := connection.Read(ctx, o.Request.Policy.Namespace)
	o.source = workload.NewStorageSource(ctx, func() (longhornapi.Source, error) { return connection, nil })

	// Longhorn is also missing if the kubeconfig points to the management cluster, so check that the Node exists.
	if reason, _ := state.Unavailable(); reason == storage.ReasonNotInstalled {
		if err := reader.Get(ctx, client.ObjectKey{Name: o.Request.Node}, &corev1.Node{}); err != nil {
			state = longhorn.Incomplete("Check that the kubeconfig selects the workload cluster: " + err.Error())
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
