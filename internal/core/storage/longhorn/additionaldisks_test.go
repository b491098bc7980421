// SPDX-License-Identifier: Apache-2.0

package longhorn_test

import (
	"testing"

	"k8s.io/apimachinery/pkg/api/resource"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/storage/longhorn"
)

// Longhorn reads the disks annotation only for a node that has no disk yet. If a node has one but lacks a disk of the
// TalosStorage, the message gives the kubectl command that adds it. checkProblem's last argument is part of the
// message, or empty if there must be none.
func TestDiskThatLonghornDoesNotAddGetsACommand(t *testing.T) {
	one := &bootstrapv1.TalosStorageSpec{}
	two := &bootstrapv1.TalosStorageSpec{AdditionalDisks: []bootstrapv1.StorageDisk{{Name: "hdd", DiskTags: []string{"slow"}, StorageReserved: new(resource.MustParse("1Ki"))}}}
	at := func(path string) given { return given{diskSpec("a", func(d *longhorn.DiskSpec) { d.Path = path })} }

	checkProblem(t, "it has the disk", given{}.build().state().UnaddedDisks(one, "a"), "")
	checkProblem(t, "it will read the annotation", given{withoutLonghornNode("a")}.build().state().UnaddedDisks(two, "a"), "")
	checkProblem(t, "it has its default disk", at("/var/lib/longhorn").build().state().UnaddedDisks(one, "a"), `{"longhorn":{"path":"/var/mnt/longhorn",`)
	checkProblem(t, "it has the first disk", given{}.build().state().UnaddedDisks(two, "a"), `patch nodes.longhorn.io a --type merge -p '{"spec":{"disks":{"longhorn-hdd":`+
		`{"path":"/var/mnt/longhorn-hdd","diskType":"filesystem","allowScheduling":true,"evictionRequested":false,"storageReserved":1024,"tags":["slow"]}}}}'`)

	broken := append(at("/var/mnt/longhorn-hdd"), diskConditions("a", notReady("NoDiskInfo")))
	checkProblem(t, "it is ready", at("/var/mnt/longhorn-hdd").build().state().AdditionalDiskProblem(two, "a"), "")
	checkProblem(t, "it is not ready", broken.build().state().AdditionalDiskProblem(two, "a"), "/var/mnt/longhorn-hdd is not ready: NoDiskInfo")
}
