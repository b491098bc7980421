// SPDX-License-Identifier: Apache-2.0

// Package shutdown shuts a Cluster down and returns it to service, for the scheduler. Package power makes the decisions.
package shutdown

import (
	"context"
	"encoding/json"
	"fmt"
	"reflect"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/disruption"
	"github.com/maesh-dev/ichor/internal/adapter/history"
	"github.com/maesh-dev/ichor/internal/controller/nodeoperations/scope"
	"github.com/maesh-dev/ichor/internal/controller/nodeoperations/snapshots"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/power"
)

// Runner advances the shutdown or the start of one Cluster, during one reconcile.
type Runner struct {
	Scope     *scope.Scope
	Snapshots *snapshots.Taker

	// Objects are all Machines of the Cluster, and Machines what the scheduler knows about those that it covers.
	Objects  []clusterv1.Machine
	Machines []nodeops.Machine

	// ManagerNode is the Node on which the manager runs, or empty. ManagerUnknown is true until that has been read.
	ManagerNode    string
	ManagerUnknown bool

	// tcp is the TalosControlPlane as it is stored, and record its record.
	tcp    *controlplanev1.TalosControlPlane
	record power.Record
	input  power.Input

	// inMaintenance holds the Machines whose TalosNode requests a maintenance.
	inMaintenance map[string]bool
}

// Result is the state after Run.
type Result struct {
	// Step is empty if the cluster is in service. Status is then set only if a request is rejected.
	Step   power.Step
	Status nodeops.Blocker

	Machines []power.Machine
}

// Run performs steps until one has to wait.
func (r *Runner) Run(ctx context.Context) (Result, error) {
	if err := r.observe(ctx); err != nil {
		return Result{}, err
	}

	if rejection := r.input.Rejection(); rejection.Blocks() && !r.record.Active() {
		return Result{Status: rejection}, nil
	}

	if err := r.store(ctx, power.Redirect(r.record, &r.input)); err != nil {
		return Result{}, err
	}

	for r.record.Active() {
		step := r.record.Step
		waitsFor := r.perform(ctx)
		r.input.Now = r.Scope.Clock.Now()

		if err := r.store(ctx, power.Advance(r.record, &r.input, waitsFor)); err != nil {
			return Result{}, err
		}

		// The next pass reads the nodes again before it switches them off. It also lets the other controllers see the record.
		switch next := r.record.Step; next { //nolint:exhaustive // The others follow at once.
		case step:
			return Result{Step: step, Status: r.record.Status(&r.input, waitsFor), Machines: r.input.Machines}, nil
		case power.StepProtect, power.StepWorkers, power.StepControlPlane:
			return Result{Step: next, Status: r.record.Status(&r.input, ""), Machines: r.input.Machines}, nil
		}
	}

	return Result{}, nil
}

// observe reads the record live, because a stale one would repeat a step, and reads each node's boot.
func (r *Runner) observe(ctx context.Context) error {
	s := r.Scope
	r.tcp = &controlplanev1.TalosControlPlane{}

	if err := s.APIReader.Get(ctx, client.ObjectKeyFromObject(s.TCP), r.tcp); err != nil {
		return fmt.Errorf("read TalosControlPlane %s: %w", s.TCP.Name, err)
	}

	// Until the Nodes are uncordoned, Cluster API's webhooks may be down, so that no request reaches a Machine.
	requests, err := disruption.ListNodes(ctx, s.Client, s.Cluster)
	if err != nil {
		return err
	}

	r.inMaintenance = map[string]bool{}
	for i := range requests {
		r.inMaintenance[requests[i].Name] = requests[i].Spec.Maintenance != controlplanev1.NodeMaintenance{}
	}

	operates := map[string]bool{}

	for i := range r.Machines {
		m := &r.Machines[i]
		operates[m.Name] = m.Leased && !m.State.Record.Stuck && !m.State.OutOfService()
	}

	boots := s.Talos.Boots(ctx)

	r.record = power.RecordOf(r.tcp)
	r.input = power.Input{
		Now: s.Clock.Now(), Spec: r.tcp.Spec.Shutdown, RestartTimeout: s.OperationTiming.RestartTimeout,
		ReadyTimeout: nodeops.SettingsFor(r.tcp, &clusterv1.Machine{}).ReadyTimeout,
	}

	for i := range r.Objects {
		m := power.MachineOf(&r.Objects[i])
		m.RunsManager = r.ManagerNode != "" && m.NodeName == r.ManagerNode
		m.Operates = operates[m.Name]
		m.Excused = m.Excused || r.inMaintenance[m.Name]
		m.Boot = boots[m.Name]
		r.input.Machines = append(r.input.Machines, m)
	}

	return nil
}

// store replaces the record. The history entry goes first, because adding it twice has no effect.
func (r *Runner) store(ctx context.Context, next power.Record) error {
	if reflect.DeepEqual(r.record, next) {
		return nil
	}

	if entry, due := r.record.Entry(next, &r.input); due {
		if err := history.Append(ctx, r.Scope.Client, r.Scope.Cluster, entry); err != nil {
			ctrl.LoggerFrom(ctx).Error(err, "Failed to add the shutdown or the start to the history; continuing")
		}
	}

	encoded, err := json.Marshal(next)
	if err != nil {
		return err
	}

	changed := r.tcp.DeepCopy()
	metav1.SetMetaDataAnnotation(&changed.ObjectMeta, controlplanev1.ShutdownAnnotation, string(encoded))

	if err := r.Scope.Client.Patch(ctx, changed, client.MergeFrom(r.tcp)); err != nil {
		return fmt.Errorf("record step %q of the shutdown: %w", next.Step, err)
	}

	ctrl.LoggerFrom(ctx).Info("Recorded a step of the cluster's shutdown or start", "step", next.Step)

	r.tcp = changed
	r.record = next

	return nil
}
