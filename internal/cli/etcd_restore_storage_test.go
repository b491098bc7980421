// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"testing"
	"time"

	. "github.com/onsi/gomega"
	"github.com/siderolabs/talos/pkg/machinery/config/machine"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/runtime/serializer/protobuf"
	clientgoscheme "k8s.io/client-go/kubernetes/scheme"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	"github.com/maesh-dev/ichor/test/framework/storagetest"
	"github.com/maesh-dev/ichor/test/sim/talossim"
)

const (
	volumeKey    = "/registry/longhorn.io/volumes/longhorn-system/data"
	replicaKey   = "/registry/longhorn.io/replicas/longhorn-system/data-r"
	storedVolume = `{"apiVersion": "longhorn.io/v1beta2", "metadata": {"name": "data"}}`
)

func replicaOn(node string) string {
	return `{"apiVersion": "longhorn.io/v1beta2", "metadata": {"name": "data-r"},
		"spec": {"volumeName": "data", "nodeID": "` + node + `", "active": true, "healthyAt": "earlier"}}`
}

// A restore replaces the control-plane node "old", so it needs AcceptVolumeLoss unless the etcd snapshot shows a
// replica of each Longhorn volume on an existing worker. The error "--confirm=" means that the storage check has
// passed; without Machines, the restore starts instead. Until then the control plane keeps only its one original
// annotation.
func TestEtcdRestoreNeedsConsentIfALonghornVolumeHasNoReplicaOnAWorker(t *testing.T) {
	bundle := newSimulatedCluster(NewWithT(t)).Bundle()

	for name, test := range map[string]struct {
		replica    string
		noMachines bool
		want       string
	}{
		"on a worker":                    {replica: replicaOn("worker"), want: "--confirm="},
		"on the control plane":           {replica: replicaOn("old"), want: "still on a worker: data;"},
		"on a worker that was deleted":   {replica: replicaOn("gone"), want: "still on a worker: data;"},
		"the control plane is lost":      {replica: replicaOn("old"), noMachines: true, want: "still on a worker: data;"},
		"encrypted":                      {replica: "k8s:enc:secretbox:v1:key2:abc", want: "are unknown: " + replicaKey + " is encrypted"},
		"in another version of Longhorn": {replica: `{"apiVersion": "longhorn.io/v1beta1"}`, want: "are unknown: " + replicaKey + " has API version"},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRestoreTest(t, bundle)
			r.write(r.ca, map[string]string{volumeKey: storedVolume, replicaKey: test.replica})

			worker := newControlPlaneMachine("worker")
			worker.Status.NodeRef.Name = "worker"
			delete(worker.Labels, clusterv1.MachineControlPlaneLabel)
			r.Expect(r.client.Create(t.Context(), worker)).To(Succeed())

			next := "--confirm="
			if test.noMachines {
				next = "has not finished"

				r.Expect(r.client.Delete(t.Context(), newControlPlaneMachine("old"))).To(Succeed())
			}

			r.Expect(r.run()).To(MatchError(ContainSubstring(test.want)))
			r.Expect(r.controlPlane().Annotations).To(HaveLen(1))

			r.options.AcceptVolumeLoss = true
			r.Expect(r.run()).To(MatchError(ContainSubstring(next)))
		})
	}
}

// A restore replaces the control-plane node "old", so it needs AcceptVolumeLoss if the snapshot shows data on that
// node, or cannot be read. Each case maps the expected error to the snapshot's keys. The error "--confirm=" means that
// the storage check has passed.
func TestEtcdRestoreNeedsConsentIfTheControlPlaneStoresOtherData(t *testing.T) {
	bundle := newSimulatedCluster(NewWithT(t)).Bundle()
	codec := protobuf.NewSerializer(clientgoscheme.Scheme, clientgoscheme.Scheme)
	stored := func(object runtime.Object) string {
		return runtime.EncodeOrDie(clientgoscheme.Codecs.EncoderForVersion(codec, schema.GroupVersions{corev1.SchemeGroupVersion, appsv1.SchemeGroupVersion}), object)
	}
	localVolume := func(node string) map[string]string {
		volume, claim := storagetest.LocalVolume("db", node)

		return map[string]string{"/registry/persistentvolumes/pv-db": stored(volume), "/registry/persistentvolumeclaims/default/db": stored(claim)}
	}

	for want, values := range map[string]map[string]string{
		"--confirm=":                  localVolume("worker"),
		"may store claim default/db;": localVolume("old"),
		"may store Ceph's mon.a;":     {"/registry/deployments/rook-ceph/mon-a": stored(storagetest.Monitor("a", "old")[0])},
		"pv-db is encrypted":          {"/registry/persistentvolumes/pv-db": "k8s:enc:secretbox:v1:key2:abc"},
	} {
		t.Run(want, func(t *testing.T) {
			r := newRestoreTest(t, bundle)
			values["/registry/minions/old"] = stored(storagetest.Node("old"))
			r.write(r.ca, values)

			r.Expect(r.run()).To(MatchError(ContainSubstring(want)))
			r.Expect(r.controlPlane().Annotations).To(HaveLen(1))

			r.options.AcceptVolumeLoss = true
			r.Expect(r.run()).To(MatchError(ContainSubstring("--confirm=")))
		})
	}
}

// A worker's Machine that was recreated from Git during the outage has an address but no Node. The restore must learn
// its node's name, w1, through the Talos API, and count the replica there. The error "--confirm=" means that the
// storage check has passed.
func TestEtcdRestoreCountsTheReplicasOfAWorkerWithoutANode(t *testing.T) {
	simulated := newSimulatedCluster(NewWithT(t))
	r := newRestoreTest(t, simulated.Bundle())
	r.write(r.ca, map[string]string{volumeKey: storedVolume, replicaKey: replicaOn("w1")})

	world := talossim.ForTest(t, talossim.Options{})
	address := ""

	for _, role := range []machine.Type{machine.TypeControlPlane, machine.TypeWorker} {
		config, err := simulated.Config(role)
		r.Expect(err).NotTo(HaveOccurred())

		node, err := world.Start(t.Context(), talossim.NodeOptions{Name: role.String()[:1] + "1"}, config)
		r.Expect(err).NotTo(HaveOccurred())

		address = node.Address()
	}

	r.Expect(r.run()).To(MatchError(ContainSubstring("still on a worker: data;")))

	worker := newControlPlaneMachine("worker")
	worker.Status.Addresses = clusterv1.MachineAddresses{{Type: clusterv1.MachineInternalIP, Address: address}}
	delete(worker.Labels, clusterv1.MachineControlPlaneLabel)
	r.Expect(r.client.Create(t.Context(), worker)).To(Succeed())

	r.Eventually(r.runUntil).WithArguments(t.Context()).Within(time.Minute).Should(MatchError(ContainSubstring("--confirm=")))
}
