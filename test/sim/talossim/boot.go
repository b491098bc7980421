// SPDX-License-Identifier: Apache-2.0

package talossim

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cosi-project/runtime/pkg/resource"
	"github.com/cosi-project/runtime/pkg/state"
	"github.com/google/uuid"
	"github.com/siderolabs/crypto/x509"
	"github.com/siderolabs/talos/pkg/machinery/api/machine"
	runtimeres "github.com/siderolabs/talos/pkg/machinery/resources/runtime"
	"google.golang.org/grpc"
)

// boot is one run of a simulated node's operating system, from power-on to power-off.
type boot struct {
	node  *Node
	id    string
	image osImage
	// refused is the error with which the node rejected its config.
	refused error
	// initial is the machine config that the node booted with. stalled is set if the boot cannot proceed, because
	// EPHEMERAL stays locked or machine.files cannot be written.
	initial *nodeConfig
	stalled bool
	// ticket is the node's place in the election queue for the virtual IP, or zero.
	ticket atomic.Int64
	// met records which of the conditions for starting etcd and the kubelet have held at some point in this boot.
	met prerequisites
	// recoveryFailed is set if etcd could not be restored from a snapshot.
	recoveryFailed atomic.Bool

	ctx    context.Context //nolint:containedctx // It is the life of the machine, not of a call.
	cancel context.CancelFunc
	// streams is canceled by endStreams to disconnect the node's watchers.
	streams    context.Context //nolint:containedctx // as above
	endStreams context.CancelFunc
	server     *grpc.Server
	// handlers tracks the calls in progress.
	handlers *handlers
	state    state.State
	begun    time.Time
	history  serviceHistory
	// peers are the nodes to which this one proxies calls.
	peers connections
	// tasks are the node's background tasks.
	tasks sync.WaitGroup
	// bootstrapping is closed when the work started by Bootstrap is done. It is nil if there is none.
	bootstrapping chan struct{}
	// changing is held by the call that changes the config, and installing by the call that installs.
	changing, installing sync.Mutex

	// shown is set once a client has queried the node's Talos resources, which are created only then. showing guards shown.
	showing sync.Mutex
	shown   atomic.Bool
	// published holds the resources that the node currently serves. publishing guards it.
	publishing sync.Mutex
	published  map[string]resource.Resource
	// destroyed counts the resources that were removed, and stored is the config on disk as it was last parsed.
	destroyed atomic.Int64
	stored    atomic.Pointer[storedConfig]
	// confirmed is set once the node has been ready in this boot, which makes a preceding Talos upgrade permanent. An
	// upgrade that is installed afterwards must be confirmed by the next boot.
	confirmed bool
	// droppedFallback is set if that has removed a fallback.
	droppedFallback atomic.Bool
	// startedUpgrade is set once LifecycleService has started an installer.
	startedUpgrade atomic.Bool

	// api is nil until the node has a certificate. issuing orders the changes to it.
	api     atomic.Pointer[apiSecrets]
	issuing sync.Mutex

	mu     sync.Mutex
	stage  runtimeres.MachineStage
	active *nodeConfig // nil in maintenance mode
	// left is set when the etcd member left the cluster: the service stays down until the next boot.
	left bool
	// etcdService is the etcd service's state if its arguments keep it from running in this boot.
	etcdService string
	// leaving is the reboot, shutdown or reset sequence that is ending this boot, or nil.
	leaving *leaving
	// try is closed when a config applied in try mode is confirmed or replaced.
	try chan struct{}
	// registered is set once the fake kubelet has registered the Node.
	registered bool
	// podsEnded is set once a reboot, shutdown or reset has stopped the node's pods.
	podsEnded bool

	// pods holds the running static pods, by component.
	pods map[string]pod
	// podStatus is the static pods' status at the last refresh, which a node reports if UseDelays is in effect.
	podStatus map[string]pod
	// configVersions are the versions of the components' settings, by component.
	configVersions map[string]counter

	// filesVersion and secretsVersion are the versions of the config files and secrets that the static pods share.
	filesVersion, secretsVersion counter
	// started is true once the boot sequence has done all its own steps and only waits for the services to become healthy.
	started bool

	// control is the node's Kubernetes control plane, owned by its task until the boot ends, or nil.
	control *controlPlane
	// kubeletChanged signals a config change to the fake kubelet.
	kubeletChanged signal
}

// bootFailures limits how often the simulator tries to boot a machine whose boots all fail. A real machine keeps
// trying, but further attempts would show nothing new.
const bootFailures = 3

// errBootFails is returned by PowerOn for a machine that never comes up.
var errBootFails = errors.New("does not boot")

// start boots the boot loader's default entry and records the result. The caller holds power.
func (n *Node) start(ctx context.Context) error {
	err := n.tryBoots(ctx)
	n.mu.Lock()
	n.bootError = err
	n.mu.Unlock()
	n.writeDown()
	return err
}

// tryBoots boots until an image comes up or none can.
func (n *Node) tryBoots(ctx context.Context) error {
	for range bootFailures {
		n.mu.Lock()
		n.boots++
		n.detectDisks()
		image := n.chooseEntry()
		faults := n.faults
		if imageMatches(image, faults.BootHangs) {
			n.mu.Unlock()
			n.note("does not boot %s", image.version)
			break
		}
		if !imageMatches(image, faults.BootFails) {
			n.mu.Unlock()
			return n.run(ctx, image, uuid.NewString())
		}
		// Machined fails during its boot sequence, reverts to the entry from before the upgrade, and reboots.
		n.mu.Unlock()
		n.note("does not boot %s", image.version)
		n.revertUpgrade()
	}
	return fmt.Errorf("node %s: image %s: %w", n.Name(), n.options.Image, errBootFails)
}

// revertUpgrade makes the previous image the default again if an upgrade is unconfirmed. Source: Talos,
// internal/app/machined/revert.go.
func (n *Node) revertUpgrade() {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.disk.fallback >= 0 {
		n.disk.next = n.disk.fallback
		n.disk.fallback = -1
		n.note("goes back to the system before")
	}
}

// restartAfterFailure reverts an unconfirmed upgrade and boots again, as machined does after any failed sequence.
// Source: Talos, internal/app/machined/main.go.
func (n *Node) restartAfterFailure(ctx context.Context) error {
	n.revertUpgrade()
	return n.start(ctx)
}

// run boots the node from one Talos image, or resumes a boot that was waiting in maintenance mode for a machine config.
func (n *Node) run(ctx context.Context, image osImage, id string) error {
	if err := n.unlockState(); err != nil {
		n.note("cannot unlock STATE")
		return fmt.Errorf("node %s: STATE: %w", n.Name(), err)
	}
	b := &boot{
		node: n, id: id, image: image, stage: runtimeres.MachineStageBooting,
		handlers: newHandlers(), published: map[string]resource.Resource{}, kubeletChanged: newSignal(), begun: time.Now(),
	}
	b.ctx, b.cancel = context.WithCancel(context.WithoutCancel(ctx))
	b.streams, b.endStreams = context.WithCancel(b.ctx)

	n.mu.Lock()
	config := n.disk.config
	load := validate
	if config == nil {
		config = n.userData
		load = n.world.load
	}
	installed := n.disk.installed
	fromDisk := n.disk.config != nil
	n.mu.Unlock()

	if config != nil {
		loaded, _, err := load(ctx, image, n.options.Metal, config)
		switch {
		case err != nil:
			b.refused = err
		case !installed:
			if err := n.installFrom(loaded); err != nil {
				b.refused = err
				break
			}
			b.cancel()
			n.keep(config)
			return n.start(ctx)
		default:
			ephemeralLocked := n.configureEncryption(loaded)
			b.active = loaded
			b.initial = loaded
			b.stalled = ephemeralLocked || !loaded.filesWritable()
			n.keep(config)
			n.persisted.Store(!fromDisk)
		}
	}
	return b.up()
}

// installFrom installs the config's image, or the running image if it names none.
func (n *Node) installFrom(config *nodeConfig) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	image := n.disk.slots[n.disk.next]
	if ref := config.installImage(); ref != "" {
		var err error
		if image, err = parseImage(ref); err != nil {
			return fmt.Errorf("install: %w", err)
		}
		if !n.world.hasImage(ref) {
			return fmt.Errorf("install: image %s: not found", ref)
		}
	}
	n.disk.slots = [2]osImage{image}
	n.disk.next = 0
	n.disk.fallback = -1
	n.disk.installed = true
	n.note("installs %s on its disk", image.version)
	return nil
}

// keep stores a machine config on disk for the next boot.
func (n *Node) keep(config []byte) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.disk.config = config
	n.persisted.Store(true)
}

// up starts the node's services for this boot.
func (b *boot) up() error {
	n := b.node
	b.prepareState()
	n.gate.filter(b.active != nil && !b.active.allowsTalosAPI())
	b.meetPrerequisites(b.active)
	b.server = b.newServer()
	if config := b.active; config != nil {
		if err := n.prepareEtcd(config); err != nil {
			b.cancel()
			return fmt.Errorf("node %s: %w", n.Name(), err)
		}
		if n.world.kubernetes() && config.controlPlane() {
			b.control = newControlPlane(b)
		}
	}
	// Write the transcript line first, because a caller may act as soon as it sees the node running.
	switch {
	case b.refused != nil:
		n.note("boots %s into maintenance mode: its configuration is refused", b.image.version)
	case b.active == nil:
		n.note("boots %s into maintenance mode", b.image.version)
	default:
		n.note("boots %s", b.image.version)
	}
	n.mu.Lock()
	n.boot = b
	n.mu.Unlock()
	n.world.runningChanged()
	if b.active == nil {
		b.setStage(runtimeres.MachineStageMaintenance)
		return b.serveMaintenance()
	}
	for _, service := range b.services() {
		if service.running {
			b.serviceIs(service.id, machine.ServiceStateEvent_RUNNING, "Started service")
		}
	}
	if err := b.announceKubernetes(b.active); err != nil {
		return fmt.Errorf("node %s: %w", n.Name(), err)
	}
	if n.world.kubernetes() {
		// Publish the resources before etcd starts, because static pods carry the versions that publishing assigns.
		b.show()
		b.tasks.Go(b.runKubelet)
	}
	b.startEtcd()
	return b.serveConfigured()
}

// announceKubernetes publishes the key that signs kubelet certificates.
func (b *boot) announceKubernetes(config *nodeConfig) error {
	ca := config.K8sAPIServerCAConfig()
	if !config.controlPlane() || ca == nil || ca.IssuingCA() == nil {
		return nil
	}
	authority, err := x509.NewCertificateAuthorityFromCertificateAndKey(ca.IssuingCA())
	if err != nil {
		return fmt.Errorf("kubernetes CA: %w", err)
	}
	b.node.world.announce(authority)
	return nil
}

// config returns the configuration that the node runs with, or nil in maintenance mode.
func (b *boot) config() *nodeConfig {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.active
}

// setStage publishes the machine stage.
func (b *boot) setStage(stage runtimeres.MachineStage) {
	b.mu.Lock()
	b.stage = stage
	b.mu.Unlock()
	b.publish()
}
