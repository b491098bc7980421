// SPDX-License-Identifier: Apache-2.0

package talossim

import (
	"context"
	"fmt"
	"slices"
	"time"
)

// Faults are a node's injected faults. The zero value is a working node. They persist across boots until they are replaced.
type Faults struct {
	// Unreachable refuses new connections and closes existing ones.
	Unreachable bool
	// BlackHole accepts connections but never responds, on existing connections too.
	BlackHole bool
	// Delay is added before each call.
	Delay time.Duration

	// WrongCA makes the node present a certificate from an unknown CA, like another cluster's machine at the same address.
	WrongCA bool
	// ClockSkew is added to the node's clock, which affects the reported time, client certificate verification and the
	// start of its own certificate.
	ClockSkew time.Duration
	// Hostname overrides the configured hostname.
	Hostname string
	// TimeUnsynced prevents time synchronization, which Bootstrap and etcd both require.
	TimeUnsynced bool
	// DeadServer is the host name or address of a registry mirror, time server or DNS server that does not respond.
	DeadServer string

	// KernelLacks is a sysctl, written with dots, or a kernel module that the node does not have.
	KernelLacks string
	// Logged ends the log of each service except machined.
	Logged string

	// LeaveFails is the message with which EtcdLeaveCluster fails.
	LeaveFails string
	// LeaveDoesNothing makes EtcdLeaveCluster report success without removing the member.
	LeaveDoesNothing bool
	// BootstrapWaits keeps etcd from starting after a successful Bootstrap call, as if its image could not be pulled yet.
	BootstrapWaits bool
	// EtcdNeverStarts leaves the node's etcd member added but not started, as if the node died while joining.
	EtcdNeverStarts bool
	// EtcdFails names a Talos image on which etcd's service fails before it runs, so that Talos does not start it again in
	// that boot. EtcdExits names one on which etcd exits before it opens its data. Both name the image as BootFails does,
	// and apply from a boot on.
	EtcdFails, EtcdExits string
	// NTSBlocked closes the port of the NTS key exchange, which the default time server needs since Talos 1.14.
	NTSBlocked bool
	// EtcdNeverCatchesUp leaves the member a learner.
	EtcdNeverCatchesUp bool

	// NotMounted is the ID of a volume that is not mounted yet.
	NotMounted string
	// ResetStopsAfterState fails a reset once it has wiped STATE, whose empty partition stays. The node still boots into
	// maintenance mode.
	ResetStopsAfterState bool
	// DisksBusy makes BlockDeviceWipe fail.
	DisksBusy bool
	// TPMFails keeps TPM keys from opening a volume and from being enrolled.
	TPMFails bool

	// PullFails is the message with which pulling an image fails.
	PullFails string
	// ImageMissing fails pulls with NotFound if the reference contains it.
	ImageMissing string
	// RegistryServesBroken is a part of an image's reference. A copy that is pulled meanwhile exits at once, also after
	// the fault has ended.
	RegistryServesBroken string
	// SnapshotBytes replaces etcd snapshots with this many random bytes and their checksum. They cannot be restored.
	SnapshotBytes int64
	// PodsLinger keeps deleted pods terminating. It needs full fidelity.
	PodsLinger bool
	// RebootHangs makes a reboot hang after the pods, the kubelet and etcd have stopped, as a stuck mount does. A forced
	// reboot still works.
	RebootHangs bool
	// BootHangs names a Talos image whose boot hangs before machined starts, so that nothing reverts to the previous
	// image. It names the image as BootFails does.
	BootHangs string
	// InstallHeld keeps the installer running until the fault is cleared.
	InstallHeld bool
	// FirstRebootPending shows a node with an UnattendedInstallConfig as it is between its first install and the reboot
	// that follows: it has a system disk, and serves its API.
	FirstRebootPending bool
	// InstallTakes is how long the installer runs, during which the power can be cut.
	InstallTakes time.Duration
	// InstallExitCode is the installer's exit code.
	InstallExitCode int32
	// BootEntryFails fails the installer after it has made the new image the default.
	BootEntryFails bool
	// BootFails names the image that fails to boot, by reference suffix or schematic ID. After an upgrade, machined
	// reverts to the previous image; otherwise it retries forever.
	BootFails string
	// NeverReady names an image after whose boot the node never becomes ready. It matches images as BootFails does.
	NeverReady string
	// ServiceWaits names an extension whose service waits forever for missing hardware, such as qemu-guest-agent for its
	// device. The boot does not finish while it waits.
	ServiceWaits string
	// KubeletCSRPending leaves the kubelet without a serving certificate, so Talos reports a diagnostic instead of static
	// pod status.
	KubeletCSRPending bool
	// PodStatusStale keeps Talos from refreshing the status of static pods, as while the kubelet cannot authorize it. It
	// needs UseDelays.
	PodStatusStale bool
	// APIServerCrashesWith is a flag with which kube-apiserver exits 20 seconds after each start.
	APIServerCrashesWith string
	// NodeNotReady makes the kubelet report its Node as not ready, as without a network plugin.
	NodeNotReady bool
}

// SetFaults replaces the node's faults.
func (n *Node) SetFaults(faults Faults) {
	n.mu.Lock()
	if faults != n.faults {
		n.note("%s", faults.describe()) // before they are visible
	}
	n.faults = faults
	n.mu.Unlock()
	n.gate.set(faults.Unreachable, faults.BlackHole)
	if b := n.current(); b != nil {
		b.meetPrerequisites(b.config())
	}
	// Wake etcd members that were waiting for a fault to be cleared.
	n.world.wake()
	n.refresh()
}

// Faults returns the current faults.
func (n *Node) Faults() Faults {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.faults
}

// moment is the point in a call at which a one-time fault triggers.
type moment int

const (
	before moment = iota
	after
)

// trap is a one-time fault that the next matching call triggers.
type trap struct {
	method string
	when   moment
	err    error // nil crashes the node
}

// CrashBefore cuts the node's power when the next call of this method arrives, before it has any effect. The node then
// reboots. Methods are named as in Calls: EtcdLeaveCluster, LifecycleService/Upgrade.
func (n *Node) CrashBefore(method string) { n.set(trap{method: method, when: before}) }

// CrashAfter cuts the node's power after the next call of this method takes effect, before the response is sent. For
// Bootstrap, etcd has started by then. To lose power sooner, call Crash once the call has returned.
func (n *Node) CrashAfter(method string) { n.set(trap{method: method, when: after}) }

// FailNext fails the next call of this method with an error, without any effect.
func (n *Node) FailNext(method string, err error) {
	n.set(trap{method: method, when: before, err: err})
}

func (n *Node) set(t trap) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.traps = append(n.traps, t)
}

// spring removes and returns the one-time fault for a call.
func (n *Node) spring(method string, when moment) *trap {
	n.mu.Lock()
	defer n.mu.Unlock()
	for i, t := range n.traps {
		if t.when == when && t.method == method {
			n.traps = append(n.traps[:i:i], n.traps[i+1:]...)
			return &t
		}
	}
	return nil
}

// OnCall registers observer to run before each Talos API call that the node executes, for the machine's lifetime. The
// call waits for observer, which therefore sees the node's state before the call. Methods are named as in Calls, and
// request is nil for a streaming call. If observer cuts the power or destroys the node, the call is not executed.
func (n *Node) OnCall(observer func(ctx context.Context, method string, request any)) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.observers = append(n.observers, observer)
}

// notifyObservers runs the OnCall observers for a call.
func (n *Node) notifyObservers(ctx context.Context, method string, request any) {
	n.mu.Lock()
	observers := slices.Clone(n.observers)
	n.mu.Unlock()
	for _, observer := range observers {
		observer(ctx, method, request)
	}
}

// Call is a call that reached the node.
type Call struct {
	// Method is the name of a method of MachineService, or the service and the method: State/Get.
	Method string
	// Roles are the caller's Talos API roles.
	Roles []string
	// Code is the response's gRPC code.
	Code string
	// Changes is true if the method can change the node.
	Changes bool
}

func (c Call) String() string {
	return fmt.Sprintf("%s %v %s", c.Method, c.Roles, c.Code)
}

// Calls returns every call that reached the node, in the order in which they ended, streams included.
func (n *Node) Calls() []Call {
	n.mu.Lock()
	defer n.mu.Unlock()
	return append([]Call(nil), n.calls...)
}

// CallCount returns the number of successful calls of a method.
func (n *Node) CallCount(method string) int {
	total := 0
	for _, call := range n.Calls() {
		if call.Method == method && call.Code == "OK" {
			total++
		}
	}
	return total
}
