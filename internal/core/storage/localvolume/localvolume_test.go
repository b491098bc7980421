// SPDX-License-Identifier: Apache-2.0

package localvolume_test

import (
	"errors"
	"fmt"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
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
	f.volume.Spec.NodeAffinity = storagetest.Affinity(key, values...)
	f.a.Labels[key] = values[0]
}

func (f *fixture) replicated() { f.csi("linstor", corev1.LabelHostname, "a", "b") }

// csiWithoutAffinity makes it a CSI volume without an affinity.
func csiWithoutAffinity(driver string) func(*fixture) {
	return func(f *fixture) {
		f.csi(driver, "unused", "")
		f.volume.Spec.NodeAffinity = nil
	}
}

func (f *fixture) released() {
	f.volume.Spec.PersistentVolumeReclaimPolicy = corev1.PersistentVolumeReclaimRetain
	f.Remove("db")
}

func (f *fixture) ownedBy(kind string) {
	f.claim.OwnerReferences = []metav1.OwnerReference{{Kind: kind, Controller: new(true)}}
}

// A node's deletion is blocked by a volume that is still claimed or retained and whose data may be on that node.
// Network volumes, and those that another storage check covers, do not count. None blocks a reboot with these settings.
// The cases are grouped by the expected result, and edit a fixture in which node a is deleted and has the local volume
// pv-db of the claim db. csi takes a driver, then the key and values of the volume's node affinity.
func TestWantedDataThatMayBeOnANodeHoldsItsDeletionButNotAnAllowedReboot(t *testing.T) {
	for want, changes := range map[storage.Result]map[string]func(*fixture){
		storage.ResultBlocked: {
			"a local volume": func(*fixture) {},
			"TopoLVM":        func(f *fixture) { f.csi("topolvm.io", "topology.topolvm.io/node", "a") },
			"a node ID":      func(f *fixture) { f.csi("zfs.csi.openebs.io", "openebs.io/nodeid", "id-1") },
			"a label of the user": func(f *fixture) {
				f.volume.Spec.NodeAffinity = storagetest.Affinity("disk", "big")
				f.a.Labels["disk"] = "big"
			},
			"the Node was deleted":       func(f *fixture) { f.csi("topolvm.io", "topology.topolvm.io/node", "a"); f.Remove("a") },
			"the Node is unreachable":    func(f *fixture) { f.a.Status.Conditions = nil },
			"the claim of an operator":   func(f *fixture) { f.ownedBy("Cluster") },
			"another loss is accepted":   func(f *fixture) { f.request.AcceptedLosses = []string{"pv-other"} },
			"another driver is accepted": func(f *fixture) { f.replicated(); f.request.AcceptedLosses = []string{"other"} },
			"two nodes can mount it":     func(f *fixture) { f.csi("any", corev1.LabelHostname, "a", "b") },
			"Mayastor, on any node": func(f *fixture) {
				f.csi("io.openebs.csi-mayastor", "openebs.io/csi-node", "mayastor")
				f.request.Node = "b"
			},
			"LINSTOR":                  csiWithoutAffinity("linstor.csi.linbit.com"),
			"LINSTOR in a zone":        func(f *fixture) { f.csi("linstor.csi.linbit.com", corev1.LabelTopologyZone, "z") },
			"an unknown driver":        csiWithoutAffinity("csi.example.org"),
			"democratic-csi on a node": func(f *fixture) { f.csi("org.democratic-csi.zfs", "org.democratic-csi.topology/node", "a") },
			"a directory on any node":  func(f *fixture) { f.volume.Spec.NodeAffinity = nil },
			"released, with Retain":    (*fixture).released,
		},
		storage.ResultOK: {
			"another node":            func(f *fixture) { f.request.Node = "b" },
			"the claim is gone":       func(f *fixture) { f.Remove("db") },
			"the claim is deleted":    func(f *fixture) { f.claim.DeletionTimestamp = new(metav1.Now()) },
			"ephemeral":               func(f *fixture) { f.ownedBy("Pod") },
			"the loss is accepted":    func(f *fixture) { f.request.AcceptedLosses = []string{"pv-db"} },
			"disposable":              func(f *fixture) { f.volume.Spec.StorageClassName = "scratch" },
			"the only node of a zone": func(f *fixture) { f.csi("ebs.csi.aws.com", corev1.LabelTopologyZone, "a") },
			"a network volume": func(f *fixture) {
				f.volume.Spec = corev1.PersistentVolumeSpec{}
				f.volume.Spec.NFS = &corev1.NFSVolumeSource{}
			},
			"Longhorn's":            func(f *fixture) { f.csi(storage.LonghornCSIDriver, corev1.LabelHostname, "a") },
			"Ceph's":                csiWithoutAffinity("rook-ceph.rbd.csi.ceph.com"),
			"a network driver":      csiWithoutAffinity("nfs.csi.k8s.io"),
			"a cloud disk, no zone": csiWithoutAffinity("csi.vsphere.vmware.com"),
			"an unknown zonal disk": func(f *fixture) { f.csi("any", "example.org/location", "a") },
			"the node was emptied":  func(f *fixture) { f.replicated(); f.request.AcceptedLosses = []string{"linstor"} },
			"retained, but deleted": func(f *fixture) { f.released(); f.volume.DeletionTimestamp = new(metav1.Now()) },
			"never claimed":         func(f *fixture) { f.released(); f.volume.Spec.ClaimRef = nil },
			"the machine is gone":   func(f *fixture) { f.request.Gone = true },
		},
		storage.ResultUnknown: {"unreadable": func(f *fixture) { f.Err = errors.New("forbidden") }},
	} {
		t.Run(fmt.Sprint(want), func(t *testing.T) {
			for name, change := range changes {
				f := newFixture()
				change(f)

				settings := controlplanev1.StorageChecks{DisposableStorageClasses: []string{"scratch"}, PooledReboots: controlplanev1.AllowPooledReboots}
				system := storage.Systems{localvolume.New(f, settings)}
				check.EqualIn(t, name, want, system.Delete(f.request).Result)
				check.EqualIn(t, name, storage.ResultOK, system.Reboot(f.request).Result)
			}
		})
	}
}

// The fixture's node has a claimed local volume, so it may not be erased. The remedy in the message (the key) differs
// if that volume is released but retained, or is replicated by LINSTOR.
func TestBlockedErasureNamesTheRemedyForItsKindOfVolume(t *testing.T) {
	for want, change := range map[string]func(*fixture){
		"move the data and delete the claim":      func(*fixture) {},
		"delete the PersistentVolume":             (*fixture).released,
		"then accept the loss. If driver linstor": (*fixture).replicated,
	} {
		t.Run(want, func(t *testing.T) {
			f := newFixture()
			change(f)

			check.Contains(t, localvolume.New(f, controlplanev1.StorageChecks{}).Erase(f.request).Message(), want)
		})
	}
}
