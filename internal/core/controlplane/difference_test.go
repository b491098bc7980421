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

func loadStoredMachine(t *testing.T, name string) *storedObjects {
	t.Helper()

	data, err := os.ReadFile(filepath.Join("testdata", "stored", name))
	check.NoError(t, err)

	out := &storedObjects{}
	check.NoError(t, yaml.UnmarshalStrict(data, out), name)

	return out
}

// Objects stored by earlier versions must not differ from the spec that they were created from. Never edit a fixture;
// add a file for each new stored format.
func TestMachinesStoredByEarlierIchorReleasesNeedNoReplacement(t *testing.T) {
	t.Parallel()

	files, err := os.ReadDir(filepath.Join("testdata", "stored"))
	if err != nil || len(files) < 4 {
		t.Fatalf("found %d of the 4 or more fixtures: %v", len(files), err)
	}

	for _, file := range files {
		if differences := loadStoredMachine(t, file.Name()).differences(); len(differences) > 0 {
			t.Errorf("%s: a machine would be replaced by an upgrade: %+v", file.Name(), differences)
		}
	}
}

// contract: changes to metadata, timeouts, taints and readiness gates do not replace a machine.
func TestOnlySpecChangesThatRequireARolloutAreListedAsDifferences(t *testing.T) {
	t.Parallel()

	// Each case starts from a Machine that matches its spec: Kubernetes v1.36.1, template cp-1, config contract v1.14,
	// disk /dev/sda, a hostname source and two patchRefs. It was created nine months ago. A case without want expects no
	// difference.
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
		"another template, but the machine records none": {
			change: func(s *storedObjects) {
				s.Spec.MachineTemplate.Spec.InfrastructureRef.Name = "cp-2"
				delete(s.Annotations, clusterv1.TemplateClonedFromNameAnnotation)
			},
		},
		"another platform, but no TalosConfig to compare": {change: func(s *storedObjects) { s.Spec.TalosConfigSpec.Platform = "Container"; s.Config = nil }},
		"disk": {
			change: func(s *storedObjects) { s.Spec.TalosConfigSpec.Install.Disk = "/dev/sdb" },
			want:   []controlplane.Difference{{Field: "talosConfigSpec.install.disk", Message: "TalosConfig differs in install.disk", InPlace: true}},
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
		"the spec no longer pins the machine's contract": {change: func(s *storedObjects) { s.Config.Spec.ConfigContract = "v1.13" }},
		"a contract, and the machine's is unknown": {
			change: func(s *storedObjects) {
				s.Spec.TalosConfigSpec.ConfigContract = "v1.13"
				s.Config.Status.ConfigContract = ""
				s.Contract = ""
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
		t.Run(name, func(t *testing.T) {
			s := loadStoredMachine(t, "0001-full.yaml")
			tc.change(s)
			check.EqualIn(t, name, tc.want, s.differences())
		})
	}
}

// The test fails for a new TalosConfigSpec field until someone decides how a rollout compares it.
func TestEveryTalosConfigFieldIsComparedForRollout(t *testing.T) {
	t.Parallel()

	var jsonPaths []string

	var walk func(reflect.Type, string)

	walk = func(at reflect.Type, path string) {
		for field := range at.Fields() {
			name, _, _ := strings.Cut(field.Tag.Get("json"), ",")

			if field.Type.Kind() == reflect.Struct {
				walk(field.Type, path+name+".")
			} else {
				jsonPaths = append(jsonPaths, path+name)
			}
		}
	}

	walk(reflect.TypeFor[bootstrapv1.TalosConfigSpec](), "")

	check.Equal(t, jsonPaths, controlplane.ConfigFields())
}

// MachineOf converts a Cluster API Machine into the planner's view of it. Ours means that this control plane owns it,
// and Orphan that nothing does. Hook is the etcd pre-terminate hook, and AtHook means that the deletion waits for such
// hooks. Addresses are sorted, unique IP addresses.
func TestRolloutReadsMachineStateFromOwnersAnnotationsAndStatus(t *testing.T) {
	t.Parallel()

	const ourUID, backupHook = "our-control-plane", clusterv1.PreTerminateDeleteHookAnnotationPrefix + "/backup"

	created := now.Add(-time.Hour)
	deleted := now.Add(-time.Minute)
	remediated := time.Date(2026, 3, 1, 9, 0, 0, 0, time.UTC)
	machine := &clusterv1.Machine{
		ObjectMeta: metav1.ObjectMeta{
			Name: "cp01", CreationTimestamp: metav1.NewTime(created), DeletionTimestamp: new(metav1.NewTime(deleted)),
			OwnerReferences: []metav1.OwnerReference{{UID: ourUID, Controller: new(true)}},
			Annotations: map[string]string{
				clusterv1.DeleteMachineAnnotation: "", controlplanev1.PreTerminateHookAnnotation: "", backupHook: "",
				controlplanev1.EtcdMembersAnnotation:    "abc,8e9e05c52164694d",
				controlplanev1.RemediationForAnnotation: `{"machine":"cp00","timestamp":"2026-03-01T09:00:00Z","retryCount":1}`,
			},
		},
		Spec: clusterv1.MachineSpec{Version: "v1.36.1", FailureDomain: "a"},
		Status: clusterv1.MachineStatus{
			NodeRef:    clusterv1.MachineNodeReference{Name: "node-1"},
			Conditions: []metav1.Condition{{Type: "Deleting", Status: "True", Reason: "WaitingForPreTerminateHook"}},
			Addresses: []clusterv1.MachineAddress{
				{Type: "InternalIP", Address: "fd00::11"},
				{Type: "InternalIP", Address: "10.0.0.11"},
				{Type: "ExternalIP", Address: "::ffff:10.0.0.11"},
				{Type: "Hostname", Address: "node-1"}, // a duplicate, and no IP address
			},
		},
	}
	spec := &controlplanev1.TalosControlPlaneSpec{Version: "v1.36.1"}
	stored := controlplane.Stored{Machine: machine}

	got, err := controlplane.MachineOf(spec, ourUID, stored, now)
	check.NoError(t, err)
	check.Equal(t, controlplane.Machine{
		Name: "cp01", Created: created, Ours: true, Hook: true, OtherHooks: []string{backupHook}, DeleteRequested: true,
		FailureDomain: "a", Version: "v1.36.1", NodeName: "node-1", Conditions: machine.Status.Conditions,
		Addresses: []string{"10.0.0.11", "fd00::11"}, HadAddress: true, AddressRecorded: true, // a recorded member implies an address
		Deletion:        &controlplane.Deletion{Since: deleted, Stage: "WaitingForPreTerminateHook", AtHook: true},
		RemediationFor:  &controlplane.RemediationRecord{Machine: "cp00", Timestamp: remediated, RetryCount: 1},
		RecordedMembers: []etcd.MemberID{0xabc, 0x8e9e05c52164694d},
	}, got)

	if got, err = controlplane.MachineOf(spec, "another-control-plane", stored, now); err != nil || got.Ours || got.Orphan {
		t.Errorf("the Machine of another control plane: %+v, %v", got, err)
	}

	machine.OwnerReferences = nil

	if got, err = controlplane.MachineOf(spec, ourUID, stored, now); err != nil || got.Ours || !got.Orphan {
		t.Errorf("a Machine without an owner: %+v, %v", got, err)
	}
}

func readMachine(m *clusterv1.Machine) (controlplane.Machine, error) {
	return controlplane.MachineOf(&controlplanev1.TalosControlPlaneSpec{}, "any-control-plane", controlplane.Stored{Machine: m}, now)
}

func annotatedMachine(key, value string) *clusterv1.Machine {
	return &clusterv1.Machine{ObjectMeta: metav1.ObjectMeta{Annotations: map[string]string{key: value}}}
}

// A Machine that once had an address may have etcd data, even if its status is lost. Any field that only a provisioned
// Machine has must therefore set HadAddress. Rendered bootstrap data is not such a field.
func TestAnyTraceOfProvisioningShowsThatAMachineHadAnAddress(t *testing.T) {
	for name, tc := range map[string]struct {
		machine    *clusterv1.Machine
		hadAddress bool
	}{
		"no trace":            {machine: &clusterv1.Machine{Spec: clusterv1.MachineSpec{Bootstrap: clusterv1.Bootstrap{DataSecretName: new("rendered")}}}, hadAddress: false},
		"only the annotation": {machine: annotatedMachine(controlplanev1.HadAddressAnnotation, ""), hadAddress: true},
		"a recorded member":   {machine: annotatedMachine(controlplanev1.EtcdMembersAnnotation, "8e9e"), hadAddress: true},
		"a provider ID":       {machine: &clusterv1.Machine{Spec: clusterv1.MachineSpec{ProviderID: "sim://a"}}, hadAddress: true},
		"a Node":              {machine: &clusterv1.Machine{Status: clusterv1.MachineStatus{NodeRef: clusterv1.MachineNodeReference{Name: "a"}}}, hadAddress: true},
		"an address":          {machine: &clusterv1.Machine{Status: clusterv1.MachineStatus{Addresses: []clusterv1.MachineAddress{{Type: "InternalIP", Address: "10.0.0.1"}}}}, hadAddress: true},
	} {
		t.Run(name, func(t *testing.T) {
			got, err := readMachine(tc.machine)
			check.NoError(t, err, name)
			check.EqualIn(t, name, tc.hadAddress, got.HadAddress)
		})
	}
}

func TestInvalidMachineAnnotationIsNamedInTheError(t *testing.T) {
	for annotation, invalid := range map[string]string{
		controlplanev1.EtcdMembersAnnotation:    "8e9e,not-hexadecimal",
		controlplanev1.RemediationForAnnotation: "{}", // names no Machine
	} {
		t.Run(annotation, func(t *testing.T) {
			_, err := readMachine(annotatedMachine(annotation, invalid))
			check.ErrorContains(t, err, annotation)
		})
	}
}

// A Machine's annotation lists the etcd member IDs that it has had, oldest first. FormatMembers appends an ID to that
// list, and keeps at most eight.
func TestOnlyTheLatestEightEtcdMemberIDsAreRecorded(t *testing.T) {
	t.Parallel()

	parsed, err := controlplane.ParseMembers(controlplane.FormatMembers([]etcd.MemberID{11, 12, 13, 14, 15, 16, 17, 18}, 19))
	check.NoError(t, err)
	check.EqualIn(t, "a ninth ID drops the oldest", []etcd.MemberID{12, 13, 14, 15, 16, 17, 18, 19}, parsed)
	check.EqualIn(t, "the first ID", "1", controlplane.FormatMembers(nil, 1))
	check.EqualIn(t, "a known ID becomes the latest", "2,3,1", controlplane.FormatMembers([]etcd.MemberID{1, 2, 3}, 1))
}
