// SPDX-License-Identifier: Apache-2.0

package promotion

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/sets"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/controller/inputs"
	"github.com/maesh-dev/ichor/internal/controller/objects"
	"github.com/maesh-dev/ichor/internal/core/admission"
	"github.com/maesh-dev/ichor/internal/core/consents"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
	"github.com/maesh-dev/ichor/internal/core/nodeops/schedule"
	"github.com/maesh-dev/ichor/internal/core/stages"
)

// Promoter passes the changes of one Cluster through the stages, during one reconcile.
type Promoter struct {
	// Client reads from the cache and writes. Live reads live.
	Client client.Client
	Live   client.Reader
	Inputs *inputs.Reader
	Fleet  *Fleet

	Cluster      *clusterv1.Cluster
	ControlPlane *controlplanev1.TalosControlPlane
	Machines     []clusterv1.Machine

	// Settings and Promoted are what the nodes are assessed against.
	Settings inputs.Settings
	Promoted *stages.Promoted

	// NeverServed is true for a new cluster, which has nothing else to run than what is desired.
	NeverServed bool

	// Copied identifies what the Secret with the copies was last compared with. It outlives the reconcile.
	Copied *string

	// FleetAge is how old a reading of the Fleet may be if nothing is promoted because of it.
	FleetAge time.Duration
	Now      time.Time
}

// Outcome is the result of Promote.
type Outcome struct {
	Stage stages.Stage
	stages.Decision

	// Changed is true if the record or the control plane has been written, which makes all assessments stale.
	Changed bool

	// Given is what the nodes have been assessed against.
	Given stages.State
}

// Promote updates the Cluster's record. After an error, the Outcome still tells what the nodes have been given.
func (p *Promoter) Promote(ctx context.Context) (Outcome, error) {
	desired, err := p.desired(ctx)
	outcome := Outcome{Given: desired}

	if p.Promoted != nil {
		outcome.Given = p.Promoted.State
	}

	if err != nil {
		return outcome, err
	}

	if p.Promoted.Withdraws(p.Cluster, p.ControlPlane) {
		err := p.resetVersion(ctx)
		outcome.Changed = err == nil

		return outcome, err
	}

	if p.ControlPlane.Spec.NodeOperations.After.IsDefined() {
		err := p.decide(ctx, desired, p.FleetAge, &outcome)
		if err == nil && outcome.Promoted.Encode() != p.Promoted.Encode() {
			err = p.decide(ctx, desired, 0, &outcome)
		}

		if err != nil {
			return outcome, err
		}
	}

	// The copies come first, because the next edit of a patch may follow its promotion at once.
	if err := p.keepCopies(ctx, outcome.Promoted); err != nil {
		return outcome, err
	}

	if outcome.Promoted.Encode() == p.Promoted.Encode() {
		return outcome, p.spendConsents(ctx)
	}

	err = p.record(ctx, outcome.Promoted)
	outcome.Changed = err == nil

	return outcome, err
}

func (p *Promoter) decide(ctx context.Context, desired stages.State, fleetAge time.Duration, outcome *Outcome) error {
	stage, err := p.Fleet.stageOf(ctx, p.ControlPlane, p.Now, fleetAge)
	if err != nil {
		return err
	}

	settings := map[string]stages.Settings{p.Cluster.Namespace: asStageSettings(p.Settings)}

	in := &stages.Input{
		Cluster: p.Cluster, ControlPlane: p.ControlPlane, Promoted: p.Promoted, Desired: desired, Stage: stage, Window: p.closedWindows(), Now: p.Now,
		Settings: func(namespace string) stages.Settings {
			if _, read := settings[namespace]; !read {
				other, readErr := p.Inputs.Settings(ctx, namespace)
				settings[namespace] = asStageSettings(other)
				err = errors.Join(err, readErr)
			}

			return settings[namespace]
		},
	}

	if p.NeverServed {
		in.Promoted = nil
	}

	outcome.Stage = stage
	outcome.Decision = stages.Decide(in)

	return err
}

func asStageSettings(all inputs.Settings) stages.Settings {
	return stages.Settings{ClusterConfigs: all.ClusterConfigs, Patches: all.Patches}
}

// closedWindows blocks unless the windows of the cluster or of some pool let work start.
func (p *Promoter) closedWindows() admission.Blocker {
	spec := &p.ControlPlane.Spec.NodeOperations

	for i := range spec.Pools {
		if windows := spec.Pools[i].Windows; len(windows) > 0 && !schedule.CheckWindows(windows, p.Now).Blocks() {
			return admission.Blocker{}
		}
	}

	return schedule.CheckWindows(spec.Windows, p.Now)
}

// desired reads the TalosConfigs of Machines and MachinePools only if a patch applies by reference alone.
func (p *Promoter) desired(ctx context.Context) (state stages.State, err error) {
	references := sync.OnceValue(func() sets.Set[bootstrapv1.PatchReference] {
		configs := &bootstrapv1.TalosConfigList{}
		err = p.Client.List(ctx, configs, client.InNamespace(p.Cluster.Namespace),
			client.MatchingLabels{clusterv1.ClusterNameLabel: p.Cluster.Name}, client.UnsafeDisableDeepCopy)

		referenced := sets.New(p.ControlPlane.Spec.TalosConfigSpec.PatchRefs...)
		for i := range configs.Items {
			referenced.Insert(configs.Items[i].Spec.PatchRefs...)
		}

		return referenced
	})

	state = stages.Desired(p.Cluster, p.ControlPlane, asStageSettings(p.Settings), func(patch string) bool {
		return references().Has(bootstrapv1.PatchReference{Name: patch})
	})

	return state, err
}

// Runs returns what later stages are to know. health is that of the nodes.
func (p *Promoter) Runs(given *stages.State, health stages.Health, watchedUntil time.Time) []controlplanev1.Run {
	config, _ := machineconfig.SelectClusterConfig(p.Cluster, p.Settings.ClusterConfigs) // The plan reports the error.

	wanted := given.Runs(p.Promoted.ClusterConfig(config), p.Machines)
	if health == stages.Settled && !p.runsKubernetes(given.Kubernetes) {
		health = stages.SettledButForKubernetes
	}

	return stages.Track(p.ControlPlane.Status.NodeOperations.Runs, wanted, health, p.Now, watchedUntil)
}

// runsKubernetes reports whether Cluster API has finished an upgrade. Between its steps, all nodes are up to date.
func (p *Promoter) runsKubernetes(wanted string) bool {
	lags := func(m clusterv1.Machine) bool {
		follows := p.Cluster.Spec.Topology.IsDefined() || util.IsControlPlaneMachine(&m)

		return follows && m.Status.NodeInfo != nil && m.Status.NodeInfo.KubeletVersion != wanted
	}

	return p.ControlPlane.Status.Version == wanted && !slices.ContainsFunc(p.Machines, lags)
}

// resetVersion lets Cluster API plan the upgrade again, which it does only while the control plane has none.
func (p *Promoter) resetVersion(ctx context.Context) error {
	changed := p.ControlPlane.DeepCopy()
	changed.Spec.Version = p.Promoted.Kubernetes

	if err := p.Client.Patch(ctx, changed, objects.IfUnchanged(p.ControlPlane)); err != nil {
		return fmt.Errorf("withdraw Kubernetes %s from TalosControlPlane %s: %w", p.ControlPlane.Spec.Version, changed.Name, err)
	}

	return nil
}

// record writes the annotation, or removes it for nil.
func (p *Promoter) record(ctx context.Context, promoted *stages.Promoted) error {
	changed := p.Cluster.DeepCopy()
	delete(changed.Annotations, controlplanev1.PromotedAnnotation)

	if promoted != nil {
		metav1.SetMetaDataAnnotation(&changed.ObjectMeta, controlplanev1.PromotedAnnotation, promoted.Encode())
	}

	if err := p.Client.Patch(ctx, changed, objects.IfUnchanged(p.Cluster)); err != nil {
		return fmt.Errorf("annotate Cluster %s: %w", p.Cluster.Name, err)
	}

	return nil
}

// spendConsents removes the consents that promote nothing: they have been used, or the changes that wait are others now.
func (p *Promoter) spendConsents(ctx context.Context) error {
	if len(consents.Read(p.ControlPlane.Annotations).Of(consents.SkipStage)) == 0 {
		return nil
	}

	changed := p.ControlPlane.DeepCopy()
	consents.Remove(changed.Annotations, consents.SkipStage, consents.All)

	return p.Client.Patch(ctx, changed, objects.IfUnchanged(p.ControlPlane))
}
