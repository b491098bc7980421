// SPDX-License-Identifier: Apache-2.0

package longhorn_test

import (
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/storage/longhorn"
)

// checkProblem expects a problem that contains want, or none if want is empty.
func checkProblem(t *testing.T, name, got, want string) {
	t.Helper()

	if !strings.Contains(got, want) || (got == "") != (want == "") {
		t.Errorf("%s: got %q, want %q", name, got, want)
	}
}

// Longhorn uses the disk that a TalosStorage prepares only if it is set to create disks on labeled nodes only, or if
// its default disk is equivalent. Each case has Longhorn's settings, the TalosStorage spec, and part of the expected
// problem, if any.
func TestConflictingLonghornSettingsAreReported(t *testing.T) {
	type spec = bootstrapv1.TalosStorageSpec

	const ignored = "ignores the prepared disk"

	labeledOnly := setting("create-default-disk-labeled-nodes", "true")
	samePath := setting("default-data-path", "/var/mnt/longhorn/")

	for name, test := range map[string]struct {
		given   given
		spec    spec
		problem string
	}{
		"labeled nodes only":       {given: given{labeledOnly}},
		"Longhorn's defaults":      {problem: ignored},
		"equivalent default disk":  {given: given{samePath}},
		"default disk lacks tags":  {given: given{samePath}, spec: spec{DiskTags: []string{"ssd"}}, problem: ignored},
		"reservation differs":      {given: given{samePath}, spec: spec{StorageReserved: new(resource.MustParse("1"))}, problem: ignored},
		"zero reserves by default": {given: given{samePath}, spec: spec{StorageReserved: new(resource.MustParse("0"))}},
		"wrong namespace":          {given: given{labeledOnly}, spec: spec{Namespace: "other"}, problem: "correct spec.namespace"},
		"V2 engine disabled":       {given: given{labeledOnly}, spec: spec{Preset: bootstrapv1.StoragePresetLonghornV2}, problem: "v2-data-engine"},
		"V2 engine enabled":        {given: given{labeledOnly, setting("v2-data-engine", "true")}, spec: spec{Preset: bootstrapv1.StoragePresetLonghornV2}},
	} {
		t.Run(name, func(t *testing.T) {
			problems := test.given.build().state().SettingsProblems(&bootstrapv1.TalosStorage{Spec: test.spec})
			checkProblem(t, name, strings.Join(problems, "; "), test.problem)
		})
	}
}

// DiskProblem explains why Longhorn cannot use the disk that a TalosStorage prepares on node a. By default, that node
// has a ready Longhorn disk at /var/mnt/longhorn. problem is part of the message, or empty if there must be none.
func TestUnusableDiskIsReported(t *testing.T) {
	for name, test := range map[string]struct {
		given               given
		volume              bootstrapv1.StorageVolumeType
		sameSizeAsEphemeral bool // of the Longhorn disk; a sign that its path is not the dedicated volume
		problem             string
	}{
		"ready":                     {volume: bootstrapv1.StorageVolumePartition},
		"not registered":            {given: given{withoutLonghornNode("a")}, problem: "has not registered"},
		"another path":              {given: given{diskSpec("a", func(d *longhorn.DiskSpec) { d.Path = "/other" })}, problem: "no disk at /var/mnt/longhorn"},
		"not ready":                 {given: given{diskConditions("a", notReady("NoDiskInfo"))}, problem: "not ready (NoDiskInfo)"},
		"not checked yet":           {given: given{diskConditions("a", nil)}, problem: "has yet to check the new disk"},
		"manager is down":           {given: given{managerDown("a")}, problem: "longhorn-manager is not running"},
		"wiped":                     {given: given{diskWiped("a")}, volume: bootstrapv1.StorageVolumeExisting, problem: "patch nodes.longhorn.io a"},
		"a replica on the old disk": {given: given{volumeOn("a b"), newDisk("a")}, problem: "delete replicas.longhorn.io"},
		"a failed one is harmless":  {given: given{volumeOn("a b"), replicaFailedOn("a"), newDisk("a")}},
		"partition is not mounted":  {volume: bootstrapv1.StorageVolumePartition, sameSizeAsEphemeral: true, problem: "size of EPHEMERAL"},
		"disk is not mounted":       {volume: bootstrapv1.StorageVolumeDisk, sameSizeAsEphemeral: true, problem: "size of EPHEMERAL"},
		"directory on EPHEMERAL":    {volume: bootstrapv1.StorageVolumeDirectory, sameSizeAsEphemeral: true},
	} {
		t.Run(name, func(t *testing.T) {
			spec := &bootstrapv1.TalosStorageSpec{Volume: bootstrapv1.StorageVolume{Type: test.volume}}
			node := &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "a"}}
			ephemeral := map[bool]string{true: "100Gi", false: "20Gi"}[test.sameSizeAsEphemeral] // each Longhorn disk has 100Gi
			node.Status.Capacity = corev1.ResourceList{corev1.ResourceEphemeralStorage: resource.MustParse(ephemeral)}

			checkProblem(t, name, test.given.build().state().DiskProblem(spec, node), test.problem)
		})
	}
}
