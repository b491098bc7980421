// SPDX-License-Identifier: Apache-2.0

package controlplane_test

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/yaml"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/controlplane"
	"github.com/maesh-dev/ichor/internal/core/etcd"
	"github.com/maesh-dev/ichor/test/framework/check"
)

// storedControlPlane is a control plane as stored in a management cluster.
type storedControlPlane struct {
	controlPlane   controlplanev1.TalosControlPlane
	machines       []*clusterv1.Machine
	configs        map[string]*bootstrapv1.TalosConfig
	infrastructure map[string]map[string]string
}

// readControlPlane decodes a file's documents strictly, so a removed field is an error.
func readControlPlane(t *testing.T, file string) storedControlPlane {
	t.Helper()

	data, err := os.ReadFile(file)
	check.NoError(t, err)

	out := storedControlPlane{configs: map[string]*bootstrapv1.TalosConfig{}, infrastructure: map[string]map[string]string{}}

	for document := range bytes.SplitSeq(data, []byte("\n---\n")) {
		var kind metav1.TypeMeta
		check.NoError(t, yaml.Unmarshal(document, &kind), file)

		switch kind.Kind {
		case "TalosControlPlane":
			err = yaml.UnmarshalStrict(document, &out.controlPlane)
		case "Machine":
			machine := &clusterv1.Machine{}
			err = yaml.UnmarshalStrict(document, machine)
			out.machines = append(out.machines, machine)
		case "TalosConfig":
			config := &bootstrapv1.TalosConfig{}
			err = yaml.UnmarshalStrict(document, config)
			out.configs[config.Name] = config
		default:
			var infrastructure metav1.PartialObjectMetadata
			err = yaml.UnmarshalStrict(document, &infrastructure)
			out.infrastructure[infrastructure.Name] = infrastructure.Annotations
		}

		check.NoError(t, err, file, kind.Kind)
	}

	return out
}

// snapshot returns what the current observer would see, with healthy nodes.
func (s storedControlPlane) snapshot(t *testing.T, now time.Time) controlplane.Snapshot {
	t.Helper()

	mark := s.controlPlane.Annotations[controlplanev1.BootstrapAnnotation]
	initialized := s.controlPlane.Status.Initialization.ControlPlaneInitialized
	out := controlplane.Snapshot{
		Now:     now,
		Cluster: &controlplane.Cluster{Name: "demo", InfrastructureProvisioned: true, Endpoint: true, FailureDomains: []string{"a", "b", "c"}},
		ControlPlane: controlplane.ControlPlane{
			Name: s.controlPlane.Name, Spec: s.controlPlane.Spec, Initialized: initialized != nil && *initialized,
			Bootstrap: controlplane.ParseBootstrapMark(mark, true), BundleBootstrap: controlplane.ParseBootstrapMark(mark, true),
		},
		Nodes: controlplane.Nodes{Known: true},
	}

	var members []etcd.Member

	for _, machine := range s.machines {
		stored := controlplane.Stored{
			Machine: machine, Config: s.configs[machine.Name], InfrastructureAnnotations: s.infrastructure[machine.Name], Contract: "v1.14",
		}

		m, err := controlplane.MachineOf(&s.controlPlane.Spec, s.controlPlane.UID, stored, now)
		check.NoError(t, err)

		out.Machines = append(out.Machines, m)
		members = append(members, etcd.Member{ID: m.RecordedMembers[0], Name: m.NodeName, PeerURLs: []string{peer(m.Addresses[0])}})
	}

	for i := range out.Machines {
		out.Machines[i].Etcd = etcd.View{Answered: true, Data: etcd.DataPresent, Self: members[i].ID, Members: members, Leader: members[0].ID, Applied: 100}
	}

	return out
}

// A control plane stored by an earlier build causes no action under any strategy. Never edit files in testdata/upgrade;
// add one for each new stored format.
func TestUpgradingIchorCausesNoRollout(t *testing.T) {
	t.Parallel()

	files, err := filepath.Glob(filepath.Join("testdata", "upgrade", "*.yaml"))
	if err != nil || len(files) < 4 {
		t.Fatalf("found %d of the 4 or more fixtures: %v", len(files), err)
	}

	now := time.Date(2027, 3, 1, 8, 0, 0, 0, time.UTC) // after the fixtures were stored

	for _, file := range files {
		for _, strategy := range []controlplanev1.RolloutStrategy{
			{}, {Type: rolling}, {Type: onDelete}, {Type: inPlace, InPlace: controlplanev1.InPlaceUpdate{Fallback: controlplanev1.ReplaceFallback}},
		} {
			t.Run(filepath.Base(file)+"/"+string(strategy.Type)+string(strategy.InPlace.Fallback), func(t *testing.T) {
				t.Parallel()

				stored := readControlPlane(t, file)
				stored.controlPlane.Spec.Rollout.Strategy = strategy

				s := stored.snapshot(t, now)
				if len(s.Machines) != 3 {
					t.Fatalf("read %d of the 3 Machines that every fixture has", len(s.Machines))
				}

				plansAction(t, s, controlplane.Rest{})

				// The same machines are replaced or reported once the user changes the spec.
				stored.controlPlane.Spec.TalosConfigSpec.Install.Disk = "/dev/another-disk"

				if d := controlplane.Plan(stored.snapshot(t, now)); d.Action == (controlplane.Rest{}) {
					t.Error("changing the disk causes no rollout, so this test cannot detect one")
				}
			})
		}
	}
}
