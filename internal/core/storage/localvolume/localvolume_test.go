// SPDX-License-Identifier: Apache-2.0

package localvolume_test

import (
	"errors"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/maesh-dev/ichor/internal/core/storage"
	"github.com/maesh-dev/ichor/internal/core/storage/localvolume"
	"github.com/maesh-dev/ichor/test/framework/check"
	"github.com/maesh-dev/ichor/test/framework/storagetest"
)

// fixture has the Nodes a and b, and a volume on a, which is deleted.
type fixture struct {
	storagetest.Source

	a, b    *corev1.Node
	volume  *corev1.PersistentVolume
	claim   *corev1.PersistentVolumeClaim
	request storage.Request
}

func newFixture() *fixture {
	f := &fixture{a: storagetest.Node("a"), b: storagetest.Node("b"), request: storage.Request{Node: "a"}}
	f.volume, f.claim = storagetest.LocalVolume("db", "a")
	f.Objects = []storagetest.Object{f.a, f.b, f.volume, f.claim}

	return f
}

// csi makes it a CSI volume. Node a gets the first value of its topology.
func (f *fixture) csi(driver, key string, values ...string) {
	f.volume.Spec.PersistentVolumeSource = corev1.PersistentVolumeSource{CSI: &corev1.CSIPersistentVolumeSource{Driver: driver}}
	f.volume.Spec.NodeAffinity, f.a.Labels[key] = storagetest.Affinity(key, values...), values[0]
}

func (f *fixture) replicated() { f.csi("linstor", corev1.LabelHostname, "a", "b") }

func (f *fixture) ownedBy(kind string) {
	f.claim.OwnerReferences = []metav1.OwnerReference{{Kind: kind, Controller: new(true)}}
}

func TestOnlyALastingClaimOnOneNodeHoldsItsDeletion(t *testing.T) {
	for want, changes := range map[storage.Result]map[string]func(*fixture){
		storage.ResultBlocked: {
			"a local volume": func(*fixture) {},
			"TopoLVM":        func(f *fixture) { f.csi("topolvm.io", "topology.topolvm.io/node", "a") },
			"a node ID":      func(f *fixture) { f.csi("zfs.csi.openebs.io", "openebs.io/nodeid", "id-1") },
			"a label of the user": func(f *fixture) {
				f.volume.Spec.NodeAffinity, f.a.Labels["disk"] = storagetest.Affinity("disk", "big"), "big"
			},
			"the Node was deleted":      func(f *fixture) { f.csi("topolvm.io", "topology.topolvm.io/node", "a"); f.Remove("a") },
			"the Node is unreachable":   func(f *fixture) { f.a.Status.Conditions = nil },
			"the claim of an operator":  func(f *fixture) { f.ownedBy("Cluster") },
			"another loss is accepted":  func(f *fixture) { f.request.AcceptedLosses = []string{"pv-other"} },
			"the other copy leaves too": func(f *fixture) { f.replicated(); f.request.Disrupted = []string{"b"} },
			"the other copy is down":    func(f *fixture) { f.replicated(); f.b.Status.Conditions = nil },
		},
		storage.ResultOK: {
			"another node":            func(f *fixture) { f.request.Node = "b" },
			"the claim is gone":       func(f *fixture) { f.Remove("db") },
			"the claim is deleted":    func(f *fixture) { f.claim.DeletionTimestamp = new(metav1.Now()) },
			"ephemeral":               func(f *fixture) { f.ownedBy("Pod") },
			"the loss is accepted":    func(f *fixture) { f.request.AcceptedLosses = []string{"pv-db"} },
			"disposable":              func(f *fixture) { f.volume.Spec.StorageClassName = "scratch" },
			"the only node of a zone": func(f *fixture) { f.csi("ebs.csi.aws.com", corev1.LabelTopologyZone, "a") },
			"a network volume":        func(f *fixture) { f.volume.Spec.NodeAffinity = nil },
			"Longhorn's":              func(f *fixture) { f.csi(storage.LonghornCSIDriver, corev1.LabelHostname, "a") },
			"a copy on another node":  (*fixture).replicated,
			"the machine is gone":     func(f *fixture) { f.request.Gone = true },
		},
		storage.ResultUnknown: {"unreadable": func(f *fixture) { f.Err = errors.New("forbidden") }},
	} {
		for name, change := range changes {
			f := newFixture()
			change(f)

			system := localvolume.New(f, []string{"scratch"})
			check.EqualIn(t, name, want, system.Delete(f.request).Result)
			check.EqualIn(t, name, storage.ResultOK, system.Reboot(f.request).Result)
		}
	}
}
