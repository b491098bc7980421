// SPDX-License-Identifier: Apache-2.0

package model_test

import (
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/maesh-dev/ichor/internal/nodeops"
	"github.com/maesh-dev/ichor/internal/nodeops/health"
)

// The Talos images of the model.
const (
	firstImage   = "v1.13.7"
	goodImage    = "v1.13.8"
	laterImage   = "v1.13.9"
	unbootable   = "v1.13.98" // the bootloader falls back to the previous image
	neverReady   = "v1.13.99" // the kubelet does not start
	installerTag = "installer:"
)

// The delays of the model follow those of real nodes.
const (
	shutdownTime  = 10 * time.Second
	bootTime      = 40 * time.Second
	kubeletTime   = 15 * time.Second
	installTime   = time.Minute
	podFetchTime  = 20 * time.Second
	podStartTime  = 10 * time.Second
	unstableAfter = 20 * time.Second
)

// These config values break a node. All other values are harmless.
const (
	harmful  = "harmful"
	unstable = "unstable" // only for the API server, which then exits unstableAfter each start

	// Harmful values of the firewall setting.
	dropsVIP   = "drops-vip"   // the endpoint is down once no node is left to hold it
	blocksEtcd = "blocks-etcd" // established connections survive, but a member that restarts cannot rejoin
	blocksPods = "blocks-pods" // only a probe shows it

	// Harmful values of the sysctl setting.
	evictsPods   = "evicts-pods"
	stopsKubelet = "stops-kubelet" // only after a reboot

	// A harmful value of the files setting.
	stopsEtcd = "stops-etcd"
)

func (c machineConfig) doesHarm() bool {
	isHarmful := func(value string) bool { return slices.Contains(harmfulValues, value) }

	return slices.ContainsFunc([]string{c.apiServer, c.firewall, c.files}, isHarmful) || c.sysctl != harmful && isHarmful(c.sysctl)
}

var harmfulValues = []string{harmful, unstable, dropsVIP, blocksEtcd, blocksPods, evictsPods, stopsKubelet, stopsEtcd}

// machineConfig has one setting for each effect that a change can have.
type machineConfig struct {
	// sysctl interrupts nothing, apiServer restarts a static pod, firewall can cut the node off, and files need a reboot.
	sysctl, apiServer, firewall, files string
}

func (c machineConfig) bytes() []byte {
	return []byte(c.sysctl + "/" + c.apiServer + "/" + c.firewall + "/" + c.files)
}

func parseConfig(data []byte) machineConfig {
	values := strings.Split(string(data), "/")

	return machineConfig{values[0], values[1], values[2], values[3]}
}

// fault is a simulated failure of a node or the cluster that lasts for a period of time. Its value describes it in the transcript, such as
// "is powered off".
type fault string

const (
	poweredOff     fault = "is powered off"
	kubeletDown    fault = "has a stopped kubelet"
	etcdDown       fault = "has a stopped etcd"
	budgetBlocks   fault = "has a pod whose PodDisruptionBudget allows no eviction"
	registryDown   fault = "cannot reach the registry"
	installFails   fault = "has a full boot partition"
	rebootRejected fault = "rejects reboots"
	rebootIgnored  fault = "accepts reboots without acting on them"
	shutdownHangs  fault = "cannot unmount a volume"
	keepsVIP       fault = "does not release the virtual IP"
	noISCSI        fault = "cannot start longhorn-manager"
	rebuildsStall  fault = "makes no progress with rebuilds"

	managerDown     fault = "has no running manager"
	endpointDown    fault = "has an unreachable endpoint"
	storageHidden   fault = "denies access to Longhorn's objects"
	manifestsDenied fault = "rejects Talos' manifests"
)

// faults holds the time at which each fault ends.
type faults map[fault]time.Time

// node models a Talos node with its Kubernetes Node and its Machine.
type node struct {
	cluster      *cluster
	name         string
	controlPlane bool
	faults       faults

	// The desired state of the node.
	wantImage        string
	wantConfig       machineConfig
	wantReboot       string
	locked, deleting bool

	// The Machine's annotations, and their parsed form.
	annotations map[string]string
	state       nodeops.State

	// image is running. nextImage has been installed for the next boot, and previousImage is what a rollback boots.
	image, nextImage, previousImage string

	// rolledBack makes previousImage the boot default. An install keeps the default as its fallback, and replaces the other image.
	rolledBack bool

	boot int

	// stopsAt and bootsAt are set during a reboot.
	stopsAt, bootsAt, bootedAt time.Time
	installerEndsAt            time.Time

	// persisted is false after a boot, until a config is written. undoAt is when Talos undoes a config applied in try mode.
	active, persistent   machineConfig
	persisted            bool
	configuredAt, undoAt time.Time

	// kept are the previous configs saved in the Machine's Secret, newest first.
	kept []machineConfig

	// kubeletRefuses and etcdCutOff are failures that a harmful config has caused since the last boot.
	kubeletRefuses, etcdCutOff bool

	// pod is the API server setting of the static pod that the kubelet is running.
	pod          string
	podStartedAt time.Time

	cordoned  bool
	workloads int

	// instanceManager is the UID of Longhorn's pod, or empty if there is none.
	instanceManager string
	evicting        bool

	audit audit
}

func (n *node) has(f fault) bool { return n.cluster.now.Before(n.faults[f]) }

func (n *node) since(t time.Time) time.Duration { return n.cluster.now.Sub(t) }

func (n *node) due(t time.Time) bool { return !t.IsZero() && n.since(t) >= 0 }

func (n *node) bootID() string { return fmt.Sprint("boot-", n.boot) }

func (n *node) up() bool { return n.bootsAt.IsZero() }

func (n *node) goingDown() bool { return !n.stopsAt.IsZero() }

func (n *node) reachable() bool { return n.up() && n.active.firewall != harmful }

// answers reports whether the manager can call the node. With one control-plane node, it reaches workers through that node's apid.
func (n *node) answers() bool {
	return n.reachable() && (!n.cluster.single() || n.cluster.controlPlanes()[0].reachable())
}

// started reports whether the kubelet has started the pods since the boot.
func (n *node) started() bool {
	broken := n.image == neverReady || n.active.files == harmful || n.kubeletRefuses

	return n.up() && !n.goingDown() && !broken && n.since(n.bootedAt) >= kubeletTime
}

func (n *node) kubeletRuns() bool { return n.started() && !n.has(kubeletDown) }

func (n *node) nodeReady() bool { return n.kubeletRuns() && n.reachable() }

func (n *node) etcdRuns() bool {
	broken := n.has(etcdDown) || n.etcdCutOff || n.active.files == stopsEtcd

	return n.controlPlane && n.reachable() && !n.goingDown() && !broken
}

// peersBlocked reports whether firewall settings prevent this node's etcd from opening connections to any other member.
func (n *node) peersBlocked() bool {
	open := count(n.cluster.controlPlanes(), func(other *node) bool { return other != n && other.active.firewall != blocksEtcd })

	return !n.cluster.single() && (n.active.firewall == blocksEtcd || open == 0)
}

func (n *node) canHoldVIP() bool { return n.servesAPI() && n.active.firewall != dropsVIP }

// podRun returns how often the API server has exited, and whether it is running.
func (n *node) podRun() (exits int, running bool) {
	age := n.since(n.podStartedAt)

	switch {
	case !n.started() || age < 0:
		return 0, false
	case n.pod == harmful:
		return 1 + int(age/podStartTime), false
	case n.pod == unstable:
		cycle := unstableAfter + podStartTime

		return int((age + podStartTime) / cycle), age%cycle < unstableAfter
	default:
		return 0, true
	}
}

func (n *node) servesAPI() bool {
	_, running := n.podRun()

	return running && n.etcdRuns() && n.cluster.hasQuorum()
}

// healthy reports whether nothing at all is wrong with the node.
func (n *node) healthy() bool {
	return n.nodeReady() && (!n.controlPlane || n.servesAPI() && n.pod != unstable && n.pod == n.active.apiServer)
}

// advance runs the node's own timed events, such as finishing a reboot.
func (n *node) advance() {
	now := n.cluster.now

	if n.has(poweredOff) || n.due(n.stopsAt) && !n.has(shutdownHangs) {
		n.stopsAt, n.bootsAt = time.Time{}, now.Add(bootTime)
		n.installerEndsAt, n.undoAt = time.Time{}, time.Time{}
	}

	if n.due(n.bootsAt) {
		n.bootUp()
	}

	if n.due(n.undoAt) {
		n.cluster.log(n.name, "Talos undoes the tried config")
		n.apply(n.persistent)
	}

	if n.kubeletRuns() && n.pod != n.active.apiServer && n.since(n.configuredAt) >= podFetchTime {
		n.pod, n.podStartedAt = n.active.apiServer, now.Add(podStartTime)
	}

	n.kubeletRefuses = n.kubeletRefuses && n.active.sysctl == stopsKubelet
	n.etcdCutOff = n.etcdCutOff && n.peersBlocked()

	if !n.cordoned {
		n.workloads = 2
	}
}

func (n *node) bootUp() {
	if n.rolledBack {
		n.image, n.previousImage, n.rolledBack = n.previousImage, n.image, false
	}

	if n.nextImage != "" && n.nextImage != unbootable {
		n.image, n.previousImage = n.nextImage, n.image
	}

	n.boot++
	n.nextImage = ""
	n.bootsAt, n.bootedAt = time.Time{}, n.cluster.now
	n.active, n.persisted = n.persistent, false
	n.kubeletRefuses, n.etcdCutOff = n.active.sysctl == stopsKubelet, n.peersBlocked()
	n.pod, n.podStartedAt = n.active.apiServer, n.cluster.now.Add(kubeletTime+podStartTime)
}

func (n *node) shutDown() {
	if !n.has(rebootIgnored) {
		n.stopsAt = n.cluster.now.Add(shutdownTime)
	}
}

// apply activates and persists a config, which ends try mode.
func (n *node) apply(config machineConfig) {
	if config != n.active {
		n.configuredAt = n.cluster.now
	}

	n.active, n.persistent = config, config
	n.persisted, n.undoAt = true, time.Time{}
}

func (n *node) try(config machineConfig, timeout time.Duration) {
	n.active, n.persisted = config, true
	n.configuredAt, n.undoAt = n.cluster.now, n.cluster.now.Add(timeout)
}

func (n *node) probe() nodeops.Node {
	probed := nodeops.Node{
		System: nodeops.System{Version: n.image}, Platform: "metal", BootID: n.bootID(), GoingDown: n.goingDown(), Active: n.active.bytes(),
	}

	if n.persisted {
		probed.Persistent = n.persistent.bytes()
	}

	if !n.kubeletRuns() {
		probed.NotReady = "service kubelet is not running"
	} else if n.controlPlane && !n.etcdRuns() {
		probed.NotReady = "service etcd is not running"
	}

	return probed
}

// checks returns the health check results that the manager would read from Talos and from the workload cluster.
func (n *node) checks() health.Checks {
	kubelet := health.Check{Name: health.CheckKubelet}
	if !n.kubeletRuns() {
		kubelet.Problem = "service kubelet is not running"
	}

	checks := health.Checks{kubelet}

	var wanted map[string]health.StaticPod

	if n.controlPlane {
		checks = append(checks, n.etcdCheck(), n.apiServerCheck())
		wanted = map[string]health.StaticPod{health.CheckAPIServer: {Versions: map[string]string{"version": n.active.apiServer}}}
	}

	return append(checks, n.kubernetes().Checks(n.bootID(), wanted, "", "")...)
}

func (n *node) etcdCheck() health.Check {
	check := health.Check{Name: "etcd member"}
	if !n.etcdRuns() || !n.cluster.hasQuorum() {
		check.Problem = "its etcd member is not healthy"
	}

	return check
}

func (n *node) apiServerCheck() health.Check {
	exits, running := n.podRun()
	check := health.Check{Name: health.CheckAPIServer, Run: fmt.Sprint(n.podStartedAt.Unix(), exits)}

	switch {
	case running:
	case exits >= 3:
		check.Problem, check.Severity = "kube-apiserver keeps exiting: no such file", health.Crashing
	default:
		check.Problem = "kube-apiserver is not running"
	}

	return check
}

func (n *node) kubernetes() health.Kubernetes {
	if !n.cluster.connected() {
		return health.Kubernetes{Unreadable: "the endpoint does not respond"}
	}

	found := health.Kubernetes{Node: &corev1.Node{}}
	found.Node.Status.NodeInfo.BootID = n.bootID()

	if n.nodeReady() {
		found.Node.Status.Conditions = []corev1.NodeCondition{{Type: corev1.NodeReady, Status: corev1.ConditionTrue}}
	}

	found.Heartbeat = fmt.Sprint(n.cluster.now.Unix())

	if !n.controlPlane {
		return found
	}

	// Build the API server's mirror pod. It has no readiness probe, so it is Ready whenever its Node is.
	pod := &corev1.Pod{Spec: corev1.PodSpec{Containers: []corev1.Container{{}}}}
	pod.Annotations = map[string]string{"version": n.pod}
	found.MirrorPods = map[string]*corev1.Pod{health.CheckAPIServer: pod}

	if n.nodeReady() {
		pod.Status.Conditions = []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue}}
	}

	return found
}
