// SPDX-License-Identifier: Apache-2.0

package hosts_test

import (
	"context"
	"io"
	"maps"
	"net"
	"path/filepath"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	eventsv1 "k8s.io/api/events/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
	"github.com/maesh-dev/ichor/test/framework/builder"
	"github.com/maesh-dev/ichor/test/framework/invariants"
	"github.com/maesh-dev/ichor/test/framework/tier"
	infrav1 "github.com/maesh-dev/ichor/test/sim/infrastructure/api/v1alpha1"
	"github.com/maesh-dev/ichor/test/sim/talossim"
)

// lateKubelet delays a kubelet until the test has kept its Node from being linked.
var lateKubelet = tier.ByClock(time.Minute, 20*time.Second)

// forwardTalosAPI returns another address that leads to a node's Talos API.
func forwardTalosAPI(t *testing.T, node *talossim.Node) string {
	t.Helper()

	listener, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.2:0")
	NewWithT(t).Expect(err).NotTo(HaveOccurred())
	t.Cleanup(func() { _ = listener.Close() })

	pipe := func(to, from net.Conn) {
		_, _ = io.Copy(to, from)
		_ = to.Close()
	}

	go func() {
		for near, err := listener.Accept(); err == nil; near, err = listener.Accept() {
			far, err := new(net.Dialer).DialContext(t.Context(), "tcp", net.JoinHostPort(node.Address(), "50000"))
			if err != nil {
				_ = near.Close()

				continue
			}

			go pipe(far, near)
			go pipe(near, far)
		}
	}()

	return listener.Addr().String()
}

func TestHostIsProvisionedAndReleased(t *testing.T) {
	t.Parallel()

	l := newLab(t, infrav1.FidelityInMemory)

	l.Step("init, then kubectl apply", func() {
		l.create(1, 1)

		for name, node := range l.nodes {
			l.HostIs(name, provisioned, infrastructurev1.ProvisionedReason)
			l.Expect(node.CallCount("ApplyConfiguration")).To(Equal(1), name)
		}
	})

	l.Step("the Talos API moves behind an endpoint that no certificate covers", func() {
		config := &bootstrapv1.TalosClusterConfig{}
		endpoint := forwardTalosAPI(t, l.nodes["c-cp-1"])
		l.Patch(config, cluster, func() { config.Spec.TalosAPI.Endpoints = []string{endpoint} })
	})

	l.Step("scaling down returns the worker's host to maintenance mode", func() {
		l.Gone(&clusterv1.Machine{}, l.removeWorker(firstWorker, 0))
		l.HostIs(firstWorker, available, infrastructurev1.AvailableReason)
		l.Expect(l.nodes[firstWorker].CallCount("Reset")).To(Equal(1))
		l.Expect(l.nodes[firstWorker].Maintenance()).To(BeTrue())
	})
}

func TestControlPlaneHostIsResetAfterLeavingEtcd(t *testing.T) {
	t.Parallel()

	l := newLab(t, infrav1.FidelityInMemory)
	l.create(3, 0)

	l.Step("replace a Machine without a spare host", func() {
		node := l.nodes["c-cp-2"]
		old := l.MachineOn("c-cp-2")

		var resetAsMember atomic.Bool

		node.OnCall(func(_ context.Context, method string, _ any) {
			if method == "Reset" && node.EtcdRuns() {
				resetAsMember.Store(true)
			}
		})

		l.Delete(&clusterv1.Machine{}, old)
		l.Settled(3)
		l.UpToDate(3)
		l.Expect(node.CallCount("Reset")).To(Equal(1))
		l.Expect(resetAsMember.Load()).To(BeFalse())
	})

	l.Step("deleting the control plane retains its hosts", func() {
		l.Watch.Pause(invariants.Quorum)
		l.Delete(&controlplanev1.TalosControlPlane{}, "c-control-plane")

		for name, node := range l.nodes {
			l.HostIs(name, retained, infrastructurev1.RetainedReason, "its control plane was deleted")
			l.Expect(node.Config()).NotTo(BeEmpty(), name)
		}
	})
}

// A deleted control-plane node that never joined etcd is normally shut down, so that it cannot join later. A TalosHost
// must be reset instead, because Ichor could not power it on again for the next Machine.
func TestUnjoinedControlPlaneHostIsResetAndNotPoweredOff(t *testing.T) {
	t.Parallel()

	l := newLab(t, infrav1.FidelityInMemory)
	l.Watch.Pause(invariants.Disturbances)

	folder := l.Init("--endpoint", l.endpoint, "--control-plane", l.boot("cp", 3))
	node := l.nodes["c-cp-2"]
	node.SetFaults(talossim.Faults{EtcdNeverStarts: true})

	l.Apply(filepath.Join(folder, "cluster.yaml"), filepath.Join(folder, "host-c-cp-1.yaml"))
	l.HostIs("c-cp-1", provisioned, infrastructurev1.ProvisionedReason)
	l.Apply(filepath.Join(folder, "host-c-cp-2.yaml"))
	l.HostIs("c-cp-2", provisioned, infrastructurev1.ProvisionedReason)

	l.Delete(&clusterv1.Machine{}, l.MachineOn("c-cp-2"))
	l.Expect(node.CallCount("Shutdown")).To(BeZero())
	l.Expect(node.CallCount("Reset")).To(Equal(1))
}

// The kubelet registers after the Machine's deletion has begun, so Cluster API never learns of the Node. Ichor must
// delete that Node itself, but only if it resets the host and the Node has no foreign provider ID. The hosts are paused
// until their Nodes exist.
func TestNodeThatWasNeverLinkedIsDeletedIfItsHostIsReset(t *testing.T) {
	t.Parallel()

	tests := map[string]struct {
		policy  infrastructurev1.ReleasePolicy
		change  func(*corev1.Node)
		deleted bool
	}{
		firstWorker:  {policy: infrastructurev1.ReleaseReset, change: func(*corev1.Node) {}, deleted: true},
		secondWorker: {policy: infrastructurev1.ReleaseRetain, change: func(*corev1.Node) {}, deleted: false},
		"c-worker-3": {policy: infrastructurev1.ReleaseReset, change: func(node *corev1.Node) { node.Spec.ProviderID = "other://1" }, deleted: false},
	}

	l := newLab(t, infrav1.FidelityInMemory)
	machines := map[string]string{}
	flags := []string{"--control-plane", l.boot("cp", 1), "--worker", l.boot("worker", len(tests))}

	for host := range tests {
		l.nodes[host].DelayNextKubelet(lateKubelet)
	}

	l.Apply(l.Init(flags...))

	for host := range tests {
		l.HostIs(host, provisioned, infrastructurev1.ProvisionedReason)
		l.Annotate(&infrastructurev1.TalosHost{}, host, clusterv1.PausedAnnotation, "")
		machines[host] = l.MachineOn(host)
	}

	l.scaleWorkers(0)

	workload := l.Workload()

	for _, host := range slices.Sorted(maps.Keys(tests)) {
		test := tests[host]
		node := &corev1.Node{}
		getNode := func() error { return workload.Get(l.Ctx, client.ObjectKey{Name: host}, node) }
		l.Eventually(getNode).WithTimeout(2 * time.Minute).Should(Succeed())

		before := client.MergeFrom(node.DeepCopy())
		test.change(node)
		l.Expect(workload.Patch(l.Ctx, node, before)).To(Succeed())

		l.editHost(host, func(host *infrastructurev1.TalosHost) {
			host.Spec.Release.Policy = test.policy
			delete(host.Annotations, clusterv1.PausedAnnotation)
		})
		l.Gone(&clusterv1.Machine{}, machines[host])
		l.Expect(apierrors.IsNotFound(getNode())).To(Equal(test.deleted), host)
	}
}

// The TalosHostMachine is deleted before its Machine, as in a foreground deletion by Argo CD, so Cluster API does not
// drain the node. The host must keep running until the Machine is deleted, and must then be retained with its data
// instead of reset.
func TestHostIsRetainedIfItsDrainIsSkipped(t *testing.T) {
	t.Parallel()

	l := newLab(t, infrav1.FidelityInMemory)
	l.create(1, 1)

	machine := l.MachineOn(firstWorker)
	l.StartDeletion(&infrastructurev1.TalosHostMachine{}, machine)
	l.HostIs(firstWorker, provisioned, infrastructurev1.WaitingForMachineDeletionReason, machine)

	l.removeWorker(firstWorker, 0)
	l.HostIs(firstWorker, retained, infrastructurev1.RetainedReason, "did not drain")
	l.Gone(&clusterv1.Machine{}, machine)
	l.Expect(l.nodes[firstWorker].CallCount("Reset")).To(BeZero())
}

// Each host is named for its case. By default, a host is reset when its Machine is deleted, and retained when the whole
// Cluster is. The policies Retain ("kept") and Reset ("always") override that. A host is also retained if wipeDisks
// names an unknown disk ("typo") or it is unreachable ("dead").
func TestHostOfADeletedMachineIsWipedOrRetainedByItsReleasePolicy(t *testing.T) {
	t.Parallel()

	l := newLab(t, infrav1.FidelityLight)
	l.Watch.Pause(invariants.Disturbances)
	l.Create(bareCluster())

	release := func(release infrastructurev1.ReleaseSpec) func(*infrastructurev1.TalosHostSpec) {
		return func(spec *infrastructurev1.TalosHostSpec) { spec.Release = release }
	}

	usedDisk := dataDisk
	usedDisk.Filesystem = "xfs"

	l.nodes["wiped"] = l.Boot(talossim.NodeOptions{Name: "wiped", Disks: []talossim.Disk{{Name: "vda", Size: 20 << 30}, usedDisk}})
	wiped := builder.Host("wiped", l.nodes["wiped"].Address())
	wiped.Spec.Release.WipeDisks = []string{"/dev/disk/by-id/sata-D1"}

	l.Create(builder.These{wiped})
	l.addHost("kept", release(infrastructurev1.ReleaseSpec{Policy: infrastructurev1.ReleaseRetain}))
	l.addHost("typo", release(infrastructurev1.ReleaseSpec{WipeDisks: []string{"/dev/sdz"}}))
	l.addHost("always", release(infrastructurev1.ReleaseSpec{Policy: infrastructurev1.ReleaseReset}))
	l.addHost("dead")
	l.addHost("plain")

	for name := range l.nodes {
		l.Create(machineOn(builder.Hosts{HostName: name}, name))
	}

	for name := range l.nodes {
		l.HostIs(name, provisioned, infrastructurev1.ProvisionedReason)
	}

	l.Step("a host that lost its record is claimed again, and not reconfigured", func() {
		l.Eventually(func() (string, error) {
			machine := &infrastructurev1.TalosHostMachine{}
			err := l.Client.Get(l.Ctx, l.Key("plain"), machine)

			return machine.Spec.ProviderID, err
		}).ShouldNot(BeEmpty())

		l.editHost("plain", func(host *infrastructurev1.TalosHost) {
			host.Annotations = nil
			host.Finalizers = nil
		})
		l.Eventually(l.Host).WithArguments("plain").Should(HaveField("Finalizers", HaveLen(1)))
		l.HostIs("plain", provisioned, infrastructurev1.ProvisionedReason)
		l.Expect(l.nodes["plain"].CallCount("ApplyConfiguration")).To(Equal(1))
	})

	l.Step("delete single Machines", func() {
		l.nodes["dead"].PowerOff()
		l.nodes["wiped"].SetFaults(talossim.Faults{ResetStopsAfterState: true})

		for _, name := range []string{"wiped", "kept", "typo", "dead"} {
			l.StartDeletion(&clusterv1.Machine{}, name)
		}

		l.HostIs("wiped", available, infrastructurev1.AvailableReason)
		l.Expect(l.World().Transcript()).To(MatchRegexp("wiped: .*Reset.* mode=ALL wipes=EPHEMERAL,STATE"))
		l.Expect(l.nodes["wiped"].CallCount("StorageService/BlockDeviceWipe")).To(Equal(1))
		l.Expect(l.Host("wiped").Status.Disks).To(ContainElement(And(HaveField("Serial", "D1"), HaveField("Use", BeEmpty()))))
		l.Eventually(func() ([]eventsv1.Event, error) {
			events := &eventsv1.EventList{}
			err := l.Client.List(l.Ctx, events, client.InNamespace(l.Key("wiped").Namespace))

			return events.Items, err
		}).Should(ContainElement(And(HaveField("Reason", "ResetIncomplete"), HaveField("Note", ContainSubstring("(D1) holds data")))))
		l.HostIs("kept", retained, infrastructurev1.RetainedReason, "policy is Retain", "talosctl reset")
		l.HostIs("typo", retained, infrastructurev1.RetainedReason, "no disk /dev/sdz")
		l.HostIs("dead", retained, infrastructurev1.RetainedReason, "did not return to maintenance mode", "connection refused")
		l.Gone(&clusterv1.Machine{}, "dead")
	})

	l.Step("delete the Cluster", func() {
		l.Expect(l.nodes["dead"].PowerOn(l.Ctx)).To(Succeed())
		l.keepHostsPoweredOn()
		l.Delete(&clusterv1.Cluster{}, cluster)
		l.HostIs("always", available, infrastructurev1.AvailableReason)
		l.HostIs("plain", retained, infrastructurev1.RetainedReason, "Cluster c or its control plane was deleted")
		l.Delete(&infrastructurev1.TalosHost{}, "plain")
	})

	for _, name := range []string{"kept", "typo", "dead", "plain"} {
		l.Expect(l.nodes[name].CallCount("Reset")).To(BeZero(), name)
	}
}
