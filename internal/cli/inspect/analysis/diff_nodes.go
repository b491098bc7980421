// SPDX-License-Identifier: Apache-2.0

package analysis

import (
	"cmp"
	"context"
	"time"

	"github.com/siderolabs/gen/xslices"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/maesh-dev/ichor/internal/adapter/talos"
	"github.com/maesh-dev/ichor/internal/cli/load/inventory"
	"github.com/maesh-dev/ichor/internal/cli/load/manifest"
	"github.com/maesh-dev/ichor/internal/core/configchange"
	"github.com/maesh-dev/ichor/internal/core/controlplane"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/assess"
	"github.com/maesh-dev/ichor/internal/core/storage/volumes"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// CompareWithNodes compares each Machine's desired config with what its node runs. An unreachable node is a finding.
func CompareWithNodes(ctx context.Context, c client.Reader, subjects []*inventory.Subject, found *Findings) ([]MachineDiff, error) {
	renderer := inventory.NewRenderer(found.set)
	parser := configchange.NewParser()

	pool := talos.NewPool(talos.Options{})
	clusters := map[string]*talos.Nodes{}
	defer pool.Close()

	diffs := []MachineDiff{}
	paths := PathsOfMachines(found.set)

	for _, subject := range subjects {
		if warning := paths.earlyRollout(subject); warning != "" {
			found.warn(subject.Owner(), "spec.template.spec.version", "", "%s", warning)
		}

		machine := machineOf(found.set, subject)
		if machine == nil {
			continue
		}

		if clusters[subject.Cluster.Name] == nil {
			nodes, err := ConnectNodes(ctx, c, pool, subject.Cluster)
			if err != nil {
				return nil, err
			}

			clusters[subject.Cluster.Name] = nodes

			found.noteMove(subject.Cluster)
		}

		followControlPlane(found.set, machine, subject)

		node, probeErr := clusters[subject.Cluster.Name].Probe(ctx, subject.Ref.Name)
		state, stateErr := nodeops.StateOf(machine)
		desired, renderErr := renderSide(renderer, parser, subject)

		if err := cmp.Or(probeErr, stateErr, renderErr); err != nil {
			found.AddRender(subject, err)

			continue
		}

		running := assess.Subject{
			Node: node, History: state.History, RebootGoal: state.Requests.RebootGoal, Annotations: machine.Annotations, ProviderID: machine.Spec.ProviderID,
		}
		if info := machine.Status.NodeInfo; info != nil {
			running.KubeletVersion = info.KubeletVersion
		}

		disks, _ := clusters[subject.Cluster.Name].Disks(ctx, subject.Ref.Name) // Without them, the diff names none.
		storage := &nodeStorage{volumes: node.Volumes, disks: disks}
		running.Disks = storage.readDisks
		desired.stops = paths.Stops(subject)

		diff := desired.diffFromNode(subject.Ref, running)
		diff.storage = storage
		paths.describe(&diff, subject)

		removal := apiRemovalOf(subject, machine.Spec.Version)
		diff.checkManifestAPIs(removal, desired.config)
		diff.checkRequestedAPIs(ctx, c, subject.Cluster, removal)

		for i, note := range diff.Notes {
			diff.Notes[i] = prose.ForCluster(note, subject.Cluster.Namespace, subject.Cluster.Name)
		}

		diffs = append(diffs, diff)
	}

	return diffs, nil
}

// nodeStorage is what a node has reported about its volumes and disks.
type nodeStorage struct {
	volumes volumes.Statuses
	disks   []volumes.Disk
}

func (s *nodeStorage) readDisks() []volumes.Disk { return s.disks }

// diffFromNode compares with a running node. Its old values may be secrets, so they stay out of the printed fields.
func (s diffSide) diffFromNode(object manifest.Ref, running assess.Subject) MachineDiff {
	diff := s.diffFrom(object, running, configchange.Config{})
	if len(diff.Changes) == 0 {
		return diff
	}

	diff.addObjects(s, running.Node, nil)

	for _, changed := range diff.Objects {
		for i := range changed.Fields {
			changed.Fields[i].From = nil
		}
	}

	active, _ := configchange.Parse(running.Node.Active)   // It has changes, so it is readable.
	changes := s.diffFrom(object, running, active).Changes // again, this time with the old values
	diff.running = xslices.ToMap(changes, func(change FieldDiff) (string, any) { return change.Path, change.From })

	return diff
}

// machineOf returns a subject's Machine, or nil if the subject is a template or a MachinePool.
func machineOf(set *manifest.Set, subject *inventory.Subject) *clusterv1.Machine {
	if subject.Ref.Kind != machineconfig.KindMachine {
		return nil
	}

	return manifest.Find(set.Machines, subject.Ref.Namespace, subject.Ref.Name)
}

// followControlPlane updates the subject with the spec that the Machine's control plane is about to apply in place.
func followControlPlane(set *manifest.Set, machine *clusterv1.Machine, subject *inventory.Subject) {
	for _, tcp := range set.TalosControlPlanes {
		if metav1.IsControlledBy(machine, tcp) && controlplane.UpdatesInPlace(&tcp.Spec, machine, subject.TalosConfig, time.Now()) {
			subject.TalosConfig.Spec = tcp.Spec.TalosConfigSpec
			subject.Machine.KubernetesVersion = tcp.Spec.Version
		}
	}
}
