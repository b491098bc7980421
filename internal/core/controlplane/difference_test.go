// SPDX-License-Identifier: Apache-2.0

package controlplane_test

import (
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/yaml"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/controlplane"
	"github.com/maesh-dev/ichor/internal/core/etcd"
	"github.com/maesh-dev/ichor/test/framework/check"
)

var now = time.Date(2026, 11, 30, 8, 0, 0, 0, time.UTC)

// storedObjects is a machine as stored in a management cluster.
type storedObjects struct {
	Spec        controlplanev1.TalosControlPlaneSpec `json:"spec"`
	Machine     clusterv1.Machine                    `json:"machine"`
	Config      *bootstrapv1.TalosConfig             `json:"config"`
	Annotations map[string]string                    `json:"infrastructureAnnotations"`
	Contract    string                               `json:"contract"`
}

func (s *storedObjects) differences() []controlplane.Difference {
	stored := controlplane.Stored{Machine: &s.Machine, Config: s.Config, InfrastructureAnnotations: s.Annotations, Contract: s.Contract}

	return controlplane.Differences(&s.Spec, stored, now)
}

func load(t *testing.T, name string) *storedObjects {
	t.Helper()

	data, err := os.ReadFile(filepath.Join("testdata", "stored", name))
	check.NoError(t, err)

	out := &storedObjects{}
	check.NoError(t, yaml.UnmarshalStrict(data, out), name)

	return out
}

// Objects stored by earlier versions must not differ from the spec that they were created from. Never edit a fixture; add a file for each
// new stored format.
func TestMachinesStoredByEarlierIchorReleasesNeedNoReplacement(t *testing.T) {
	t.Parallel()

	files, err := os.ReadDir(filepath.Join("testdata", "stored"))
	if err != nil || len(files) < 4 {
		t.Fatalf("%d files, %v", len(files), err)
	}

	for _, file := range files {
		t.Run(file.Name(), func(t *testing.T) {
			t.Parallel()

			if differences := load(t, file.Name()).differences(); len(differences) > 0 {
				t.Errorf("a machine would be replaced by an upgrade: %+v", differences)
			}
		})
	}
}

// contract: changes to metadata, timeouts, taints and readiness gates do not replace a machine.
func TestOnlySpecChangesThatRequireARolloutAreListedAsDifferences(t *testing.T) {
	t.Parallel()

	rolloutAfter := func(at time.Time) func(*storedObjects) {
		return func(s *storedObjects) { s.Spec.Rollout.After = metav1.NewTime(at) }
	}

	cases := map[string]struct {
		change func(*storedObjects)
		want   []controlplane.Difference
	}{
		"nothing": {change: func(*storedObjects) {}},
		"version": {
			change: func(s *storedObjects) { s.Spec.Version = "v1.36.2" },
			want:   []controlplane.Difference{{Field: "version", Message: "Version v1.36.1, v1.36.2 required", InPlace: true}},
		},
		"template": {
			change: func(s *storedObjects) { s.Spec.MachineTemplate.Spec.InfrastructureRef.Name = "cp-2" },
			want:   []controlplane.Difference{{Field: "machineTemplate.spec.infrastructureRef", Message: "Created from SimMachineTemplate.infrastructure.ichor.maesh.dev cp-1, SimMachineTemplate.infrastructure.ichor.maesh.dev cp-2 required"}},
		},
		"machine that records no template": {
			change: func(s *storedObjects) {
				s.Spec.MachineTemplate.Spec.InfrastructureRef.Name = "cp-2"
				delete(s.Annotations, clusterv1.TemplateClonedFromNameAnnotation)
			},
		},
		"no TalosConfig": {change: func(s *storedObjects) { s.Spec.TalosConfigSpec.Platform = "Container"; s.Config = nil }},
		"disk": {
			change: func(s *storedObjects) { s.Spec.TalosConfigSpec.Install.Disk = "/dev/sdb" },
			want:   []controlplane.Difference{{Field: "talosConfigSpec.install.disk", Message: "TalosConfig differs in install.disk"}},
		},
		"image": {
			change: func(s *storedObjects) { s.Spec.TalosConfigSpec.Install.Image = "example.com/installer:v1.14.1" },
			want:   []controlplane.Difference{{Field: "talosConfigSpec.install.image", Message: "TalosConfig differs in install.image", InPlace: true}},
		},
		"patches in another order": {
			change: func(s *storedObjects) {
				refs := s.Spec.TalosConfigSpec.PatchRefs
				refs[0], refs[1] = refs[1], refs[0]
			},
			want: []controlplane.Difference{{Field: "talosConfigSpec.patchRefs", Message: "TalosConfig differs in patchRefs", InPlace: true}},
		},
		"the default platform, set explicitly": {change: func(s *storedObjects) { s.Spec.TalosConfigSpec.Platform = bootstrapv1.PlatformMetal }},
		"the default wipe, set explicitly":     {change: func(s *storedObjects) { s.Spec.TalosConfigSpec.Install.Wipe = new(bool) }},
		"the pinned contract, set explicitly":  {change: func(s *storedObjects) { s.Spec.TalosConfigSpec.ConfigContract = "v1.14" }},
		"an empty list of arguments":           {change: func(s *storedObjects) { s.Spec.TalosConfigSpec.Install.ExtraKernelArgs = []string{} }},
		"an empty list instead of nil":         {change: func(s *storedObjects) { s.Config.Spec.Install.ExtraKernelArgs = []string{} }},
		"no hostname": {
			change: func(s *storedObjects) { s.Spec.TalosConfigSpec.Hostname = bootstrapv1.HostnameSpec{} },
			want:   []controlplane.Difference{{Field: "talosConfigSpec.hostname.source", Message: "TalosConfig differs in hostname.source"}},
		},
		"another contract": {
			change: func(s *storedObjects) { s.Spec.TalosConfigSpec.ConfigContract = "v1.13" },
			want:   []controlplane.Difference{{Field: "talosConfigSpec.configContract", Message: "TalosConfig differs in configContract"}},
		},
		"explicit contract removed": {change: func(s *storedObjects) { s.Config.Spec.ConfigContract = "v1.13" }},
		"a contract, and the machine's is unknown": {
			change: func(s *storedObjects) {
				s.Spec.TalosConfigSpec.ConfigContract = "v1.13"
				s.Config.Status.ConfigContract, s.Contract = "", ""
			},
		},
		"metadata, timeouts, taints and gates": {
			change: func(s *storedObjects) {
				template := &s.Spec.MachineTemplate
				template.ObjectMeta.Labels = map[string]string{"a": "b"}
				template.Spec.Deletion.NodeDrainTimeoutSeconds = ptr.To[int32](5)
				template.Spec.Taints = []clusterv1.MachineTaint{{Key: "a"}}
				template.Spec.ReadinessGates = []clusterv1.MachineReadinessGate{{ConditionType: "A"}}
			},
		},
		"rollout after a past time": {
			change: rolloutAfter(now.Add(-time.Hour)), want: []controlplane.Difference{{Field: "rollout.after", Message: "Created before spec.rollout.after"}},
		},
		"rollout after a future time":             {change: rolloutAfter(now.Add(time.Hour))},
		"rollout after a time before the machine": {change: rolloutAfter(now.AddDate(-2, 0, 0))},
	}

	for name, tc := range cases {
		s := load(t, "0001-full.yaml")
		tc.change(s)
		check.EqualIn(t, name, tc.want, s.differences())
	}
}

// The test fails for a new TalosConfigSpec field until someone decides how a rollout compares it.
func TestEveryTalosConfigFieldIsComparedForRollout(t *testing.T) {
	t.Parallel()

	var leaves []string

	var walk func(reflect.Type, string)

	walk = func(at reflect.Type, path string) {
		for field := range at.Fields() {
			name, _, _ := strings.Cut(field.Tag.Get("json"), ",")

			if field.Type.Kind() == reflect.Struct {
				walk(field.Type, path+name+".")
			} else {
				leaves = append(leaves, path+name)
			}
		}
	}

	walk(reflect.TypeFor[bootstrapv1.TalosConfigSpec](), "")

	check.Equal(t, leaves, controlplane.ConfigFields())
}

func TestRolloutReadsMachineStateFromOwnersAnnotationsAndStatus(t *testing.T) {
	t.Parallel()

	s := load(t, "0001-full.yaml")
	stored := controlplane.Stored{Machine: &s.Machine, Config: s.Config}

	got, err := controlplane.MachineOf(&s.Spec, "2b7c0ad4-7f0e-4a55-9c0f-0d8b5c1f3a11", stored, now)
	check.NoError(t, err)

	want := controlplane.Machine{
		Name: "demo-cp-x7k2p", Created: time.Date(2026, 3, 1, 10, 0, 0, 0, time.UTC), Ours: true, Hook: true,
		OtherHooks:    []string{"pre-terminate.delete.hook.machine.cluster.x-k8s.io/backup"},
		FailureDomain: "a", Version: "v1.36.1", Addresses: []string{"10.0.0.11", "fd00::11"}, HadAddress: true, AddressRecorded: true, NodeName: "demo-cp-x7k2p",
		DeleteRequested: true,
		Deletion:        &controlplane.Deletion{Since: time.Date(2026, 11, 30, 7, 59, 0, 0, time.UTC), Stage: "WaitingForPreTerminateHook", AtHook: true},
		RemediationFor:  &controlplane.RemediationRecord{Machine: "demo-cp-8hqzv", Timestamp: time.Date(2026, 3, 1, 9, 0, 0, 0, time.UTC), RetryCount: 1},
		RecordedMembers: []etcd.MemberID{0xabc, 0x8e9e05c52164694d}, Conditions: s.Machine.Status.Conditions,
	}

	check.Equal(t, want, got)

	if got, err = controlplane.MachineOf(&s.Spec, "another", stored, now); err != nil || got.Ours || got.Orphan {
		t.Errorf("the Machine of another control plane: %+v, %v", got, err)
	}

	s.Machine.OwnerReferences = nil

	if got, err = controlplane.MachineOf(&s.Spec, "another", stored, now); err != nil || got.Ours || !got.Orphan {
		t.Errorf("a Machine without an owner: %+v, %v", got, err)
	}
}

func TestAnyTraceOfProvisioningShowsThatAMachineHadAnAddress(t *testing.T) {
	s := load(t, "0001-full.yaml")
	lost := s.Machine.DeepCopy()
	lost.Status, lost.Annotations = clusterv1.MachineStatus{}, map[string]string{}

	for name, change := range map[string]func(*clusterv1.Machine){
		"nothing": func(*clusterv1.Machine) {},
		"an annotation, and no status after a move": func(m *clusterv1.Machine) { m.Annotations[controlplanev1.HadAddressAnnotation] = "" },
		"a member":      func(m *clusterv1.Machine) { m.Annotations[controlplanev1.EtcdMembersAnnotation] = "a" },
		"a provider ID": func(m *clusterv1.Machine) { m.Spec.ProviderID = "sim://a" },
		"a Node":        func(m *clusterv1.Machine) { m.Status.NodeRef.Name = "a" },
		"an address": func(m *clusterv1.Machine) {
			m.Status.Addresses = []clusterv1.MachineAddress{{Type: clusterv1.MachineInternalIP, Address: "10.0.0.1"}}
		},
	} {
		machine := lost.DeepCopy()
		change(machine)

		got, err := controlplane.MachineOf(&s.Spec, "another", controlplane.Stored{Machine: machine}, now)
		check.NoError(t, err, name)
		check.EqualIn(t, name, name != "nothing", got.HadAddress)
	}
}

func TestInvalidMachineAnnotationIsNamedInTheError(t *testing.T) {
	s := load(t, "0001-full.yaml")

	for annotation, value := range map[string]string{
		controlplanev1.EtcdMembersAnnotation: "8e9e,x", controlplanev1.RemediationForAnnotation: "{}",
	} {
		invalid := s.Machine.DeepCopy()
		invalid.Annotations[annotation] = value

		_, err := controlplane.MachineOf(&s.Spec, "another", controlplane.Stored{Machine: invalid}, now)
		check.ErrorContains(t, err, annotation)
	}
}

func TestOnlyTheLatestEightEtcdMemberIDsAreRecorded(t *testing.T) {
	t.Parallel()

	var all []etcd.MemberID

	for id := range etcd.MemberID(20) {
		value := controlplane.FormatMembers(all, id+1)

		parsed, err := controlplane.ParseMembers(value)
		if err != nil || parsed[len(parsed)-1] != id+1 || len(parsed) > 8 {
			t.Fatalf("%q is read as %v, %v", value, parsed, err)
		}

		all = parsed
	}

	check.Equal(t, "2,3,1", controlplane.FormatMembers([]etcd.MemberID{1, 2, 3}, 1))
}
