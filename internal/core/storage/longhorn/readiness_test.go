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

func TestConflictingLonghornSettingsAreReported(t *testing.T) {
	type spec = bootstrapv1.TalosStorageSpec

	const ignored = "ignores the prepared disk"

	labeledOnly, samePath := setting("create-default-disk-labeled-nodes", "true"), setting("default-data-path", "/var/mnt/longhorn/")

	for name, test := range map[string]struct {
		given given
		spec  spec
		want  string
	}{
		"labeled nodes only":       {given{labeledOnly}, spec{}, ""},
		"Longhorn's defaults":      {nil, spec{}, ignored},
		"equivalent default disk":  {given{samePath}, spec{}, ""},
		"default disk lacks tags":  {given{samePath}, spec{DiskTags: []string{"ssd"}}, ignored},
		"reservation differs":      {given{samePath}, spec{StorageReserved: new(resource.MustParse("1"))}, ignored},
		"zero reserves by default": {given{samePath}, spec{StorageReserved: new(resource.MustParse("0"))}, ""},
		"wrong namespace":          {given{labeledOnly}, spec{Namespace: "other"}, "correct spec.namespace"},
		"V2 engine disabled":       {given{labeledOnly}, spec{Preset: bootstrapv1.StoragePresetLonghornV2}, "v2-data-engine"},
		"V2 engine enabled":        {given{labeledOnly, setting("v2-data-engine", "true")}, spec{Preset: bootstrapv1.StoragePresetLonghornV2}, ""},
	} {
		problems := test.given.build().state().SettingsProblems(&bootstrapv1.TalosStorage{Spec: test.spec})
		checkProblem(t, name, strings.Join(problems, "; "), test.want)
	}
}

func TestUnusableDiskIsReported(t *testing.T) {
	for name, test := range map[string]struct {
		given     given
		volume    bootstrapv1.StorageVolumeType
		ephemeral string
		want      string
	}{
		"ready":                  {nil, bootstrapv1.StorageVolumePartition, "20Gi", ""},
		"not registered":         {given{withoutLonghornNode("a")}, "", "20Gi", "has not registered"},
		"another path":           {given{diskSpec("a", func(d *longhorn.DiskSpec) { d.Path = "/other" })}, "", "20Gi", "no disk at /var/mnt/longhorn"},
		"not ready":              {given{diskConditions("a", notReady("NoDiskInfo"))}, "", "20Gi", "not ready (NoDiskInfo)"},
		"not checked yet":        {given{diskConditions("a", nil)}, "", "20Gi", "has yet to check the new disk"},
		"manager is down":        {given{managerDown("a")}, "", "20Gi", "longhorn-manager is not running"},
		"wiped":                  {given{wiped("a")}, bootstrapv1.StorageVolumeExisting, "20Gi", "patch nodes.longhorn.io a"},
		"a replica is stranded":  {given{data("a b"), newDisk("a")}, "", "20Gi", "delete replicas.longhorn.io"},
		"a failed one is not":    {given{data("a b"), failed("a"), newDisk("a")}, "", "20Gi", ""},
		"partition is hidden":    {nil, bootstrapv1.StorageVolumePartition, "100Gi", "size of EPHEMERAL"},
		"disk is hidden":         {nil, bootstrapv1.StorageVolumeDisk, "100Gi", "size of EPHEMERAL"},
		"directory on EPHEMERAL": {nil, bootstrapv1.StorageVolumeDirectory, "100Gi", ""},
	} {
		spec := &bootstrapv1.TalosStorageSpec{Volume: bootstrapv1.StorageVolume{Type: test.volume}}
		node := &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "a"}}
		node.Status.Capacity = corev1.ResourceList{corev1.ResourceEphemeralStorage: resource.MustParse(test.ephemeral)}

		checkProblem(t, name, test.given.build().state().DiskProblem(spec, node), test.want)
	}
}
