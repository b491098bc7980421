// SPDX-License-Identifier: Apache-2.0

package talossim

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/blang/semver/v4"
	"github.com/siderolabs/crypto/x509"
	"github.com/siderolabs/talos/pkg/machinery/api/common"
	"github.com/siderolabs/talos/pkg/machinery/constants"
	"github.com/siderolabs/talos/pkg/machinery/gendata"
)

// DefaultImage is what a node boots when its options name no image.
var DefaultImage = "ghcr.io/siderolabs/installer:" + gendata.VersionTag

// NodeOptions describe a simulated machine.
type NodeOptions struct {
	// Name is the hostname that the platform gives the machine. The config can override it.
	Name string

	// Address is a local address that the caller has reserved. It also determines the system UUID. Default: a free loopback address.
	Address string

	// Image is the Talos that the machine starts with, as an installer image: its tag is the version (1.12 to 1.14), and
	// a schematic's ID in it gives the system extensions. Default: DefaultImage.
	Image string

	// Blank makes the machine start with an empty disk and boot from a medium. Once it gets a config, it installs the
	// configured image and reboots. If Blank is false, Talos is already on the disk.
	Blank bool

	// Metal is a bare-metal machine, whose config must have install settings. Otherwise it is a cloud machine.
	Metal bool

	// Container is a node in container mode. Only its platform name and its power calls are modeled.
	Container bool

	// UKI is a machine that boots a unified kernel image with systemd-boot. Without it, the boot loader is GRUB.
	UKI bool

	// ProviderID is the machine's ID on its platform. With Options.Full, a fake cloud controller manager writes it to a
	// Node that registered without one. If ProviderID is empty, no cloud controller manager runs.
	ProviderID string

	// Disks lists the machine's disks, with the system disk first. Default: one of 20 GiB.
	Disks []Disk
}

// Node is a simulated machine and the Talos node on it. It is safe for concurrent use.
type Node struct {
	// persisted is true once a config was stored during this boot. Only then does the persistent config resource exist.
	// Source: Talos, internal/app/machined/pkg/controllers/config, AcquireController.
	persisted atomic.Bool

	// speedup is the factor by which UseDelays shortens the delays of a real node. Zero means that the node has no delays.
	speedup atomic.Int64

	// pulled is the disk that the machine lacks, and toPull names one that it will lack from its next boot on.
	pulled atomic.Pointer[pulledDisk]
	toPull atomic.Pointer[string]

	// kubeletPull is the duration that DelayNextKubelet has set.
	kubeletPull atomic.Int64
	// kubeletCA has signed the kubelet's client certificate, which outlasts a boot.
	kubeletCA atomic.Pointer[x509.CertificateAuthority]

	world   *World
	options NodeOptions
	address string
	gate    *gate
	uuid    string

	// keeping is held while the machine's state is stored, and keptLast is the last stored state.
	keeping  sync.Mutex
	keptLast []byte

	// power is a lock that is held while the machine boots or stops.
	power sync.Mutex
	// background tracks the tasks that run outside calls and end with the machine.
	background sync.WaitGroup

	mu       sync.Mutex
	disk     disk
	userData []byte
	boot     *boot // nil when off
	boots    int
	on       bool
	gone     bool
	etcd     etcdMember
	etcdKey  string
	// clusterKey identifies the Talos cluster, also across restores of etcd.
	clusterKey string
	faults     Faults
	traps      []trap
	calls      []Call
	observers  []func(ctx context.Context, method string, request any)
	images     map[imageKey]string // the reference that was pulled, whose tag gives an installer its version
	// broken holds the references of the images whose copy was pulled during Faults.RegistryServesBroken.
	broken sync.Map
	// path and entry are how the current boot started, and nextPath how the next one will.
	path, nextPath bootPath
	entry          int
	// etcdVersion is the etcd release that ran last, and etcdStorage the minor version of the data on disk.
	etcdVersion semver.Version
	etcdStorage uint64
	// etcdOpened is when etcd last started on its data.
	etcdOpened time.Time
	// failedOn has the disk on which a whole-disk volume has failed.
	failedOn map[attempt]string
	// snapshot is the etcd snapshot uploaded for recovery.
	snapshot []byte
	// labelError is why the API server rejected labels.
	labelError error
	failure    error
	bootError  error
}

func newNode(w *World, h host, options NodeOptions) (*Node, error) {
	if options.Name == "" {
		return nil, errors.New("has no name")
	}
	if options.Image == "" {
		options.Image = DefaultImage
	}
	image, err := parseImage(options.Image)
	if err != nil {
		return nil, err
	}
	return &Node{
		world: w, options: options, address: h.address, uuid: h.uuid, images: map[imageKey]string{},
		gate: newGate(w.network(), net.JoinHostPort(h.address, strconv.Itoa(constants.ApidPort))),
		disk: disk{slots: [2]osImage{image}, fallback: -1, installed: !options.Blank},
	}, nil
}

// Name returns the machine's name.
func (n *Node) Name() string { return n.options.Name }

// Address returns the machine's only address; its API listens on port 50000 of it.
func (n *Node) Address() string { return n.address }

// UUID returns the machine's SMBIOS UUID.
func (n *Node) UUID() string { return n.uuid }

// SetUserData sets the user data for a machine that has no config on its disk.
func (n *Node) SetUserData(config []byte) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.userData = bytes.Clone(config)
}

// PowerOn boots the machine and returns once its API listens, in maintenance mode if it has no valid config. For a
// worker it also returns while it waits for a control-plane node to sign its certificate. A running machine is left
// alone.
func (n *Node) PowerOn(ctx context.Context) error {
	n.power.Lock()
	defer n.power.Unlock()
	n.mu.Lock()
	already := n.on
	gone := n.gone
	n.on = !gone
	n.mu.Unlock()
	switch {
	case gone:
		return fmt.Errorf("node %s: was destroyed", n.Name())
	case already:
		return nil
	}
	n.note("power on")
	n.writeDown()
	return n.start(ctx)
}

// Destroy permanently removes the machine, its disk and its address. Its cluster is not told, so an etcd member that
// was not removed stays unreachable forever.
func (n *Node) Destroy() error {
	n.mu.Lock()
	n.gone = true
	n.mu.Unlock()
	n.note("is destroyed")
	n.PowerOff()
	w := n.world
	w.mu.Lock()
	w.nodes = slices.DeleteFunc(w.nodes, func(other *Node) bool { return other == n })
	err := w.releaseHost(host{n.address, n.uuid})
	w.mu.Unlock()
	w.wake()
	if w.options.Full || w.options.Keep {
		err = errors.Join(err, os.RemoveAll(n.dir()))
	}
	return err
}

// dir returns the directory for the files of full-fidelity components.
func (n *Node) dir() string { return filepath.Join(n.world.options.Dir, n.options.Name) }

// PowerOff cuts the machine's power. Connections drop without notice.
func (n *Node) PowerOff() {
	n.mu.Lock()
	was := n.on
	n.on = false
	n.mu.Unlock()
	if was {
		n.note("power off")
		n.writeDown()
	}
	n.power.Lock()
	n.halt()
	n.power.Unlock()
	n.background.Wait()
}

// Crash cuts the power and boots again.
func (n *Node) Crash(ctx context.Context) error {
	n.PowerOff()
	return n.PowerOn(ctx)
}

// halt ends the current boot at once. The caller holds power.
func (n *Node) halt() {
	b := n.current()
	if b == nil {
		return
	}
	n.gate.stop()
	b.cancel()
	n.world.runningChanged()
	b.peers.close()
	b.server.Stop()
	b.handlers.end()
	n.mu.Lock()
	etcd := n.etcd
	n.boot = nil
	// Forget the images of the system containerd instance, which keeps them only in memory.
	maps.DeleteFunc(n.images, func(key imageKey, _ string) bool { return key.store.driver == common.ContainerDriver_CONTAINERD })
	n.mu.Unlock()
	if etcd != nil {
		etcd.stop()
	}
	b.tasks.Wait()
	if b.ticket.Load() != 0 {
		n.world.publishVIP()
	}
	if b.control != nil {
		b.control.stop()
		n.world.releaseManager(b)
	}
	if etcd != nil {
		// Stop anything that was starting when the power was cut.
		etcd.stop()
	}
}

// current returns the state of the node's current boot, or nil if it is off.
func (n *Node) current() *boot {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.boot
}

const (
	// lastWords is how long a node that is going down keeps its streams open.
	lastWords = time.Second
	// drainBound is how long a node that is going down waits for calls to finish.
	drainBound = time.Second
)

// leaveFor ends the boot b gracefully, once the Talos API call that requested that has returned. It runs stage as the
// shutdown, and then next, such as another boot. If the shutdown fails, the boot continues.
func (n *Node) leaveFor(b *boot, stage func(*boot) error, next func(context.Context) error) {
	n.background.Go(func() {
		if stage(b) != nil {
			return
		}
		b.endPods()
		stopped := make(chan struct{})
		go func() {
			b.server.GracefulStop()
			close(stopped)
		}()
		for _, bound := range []time.Duration{lastWords, drainBound} {
			timer := time.NewTimer(bound)
			select {
			case <-stopped:
			case <-timer.C:
			}
			timer.Stop()
			b.endStreams()
		}
		n.replaceBoot(b, next)
	})
}

// replaceBoot ends the boot b and runs next, unless the power was cut in the meantime.
func (n *Node) replaceBoot(b *boot, next func(context.Context) error) {
	n.power.Lock()
	defer n.power.Unlock()

	if n.current() != b {
		return
	}

	n.halt()

	if n.On() {
		_ = next(context.Background()) // BootError reports a failed boot.
	}
}

// crash power-cycles the node for an injected fault.
func (n *Node) crash(b *boot) {
	n.gate.stop()
	n.background.Go(func() { n.replaceBoot(b, n.start) })
}

// refresh republishes the node's state after an external change.
func (n *Node) refresh() {
	if b := n.current(); b != nil {
		b.publish()
		b.kubeletChanged.send()
	}
}

// On reports whether the machine is powered on, including during a failing boot.
func (n *Node) On() bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.on
}

// BootError is why the last boot failed, or nil.
func (n *Node) BootError() error {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.bootError
}

// BootID returns the current boot's ID, or an empty string.
func (n *Node) BootID() string {
	if b := n.current(); b != nil {
		return b.id
	}
	return ""
}

// Boots counts the machine's boots, failed ones included.
func (n *Node) Boots() int {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.boots
}

// Version returns the running Talos version, such as v1.14.1, or an empty string.
func (n *Node) Version() string {
	if b := n.current(); b != nil {
		return b.image.version.String()
	}
	return ""
}

// Extensions returns the system extensions of the running image.
func (n *Node) Extensions() []string {
	if b := n.current(); b != nil {
		return n.world.options.Schematics[b.image.schematic]
	}
	return nil
}

// Config returns the machine configuration that the disk holds.
func (n *Node) Config() []byte {
	n.mu.Lock()
	defer n.mu.Unlock()
	return bytes.Clone(n.disk.config)
}

// ActiveConfig returns the config that the node runs, which in try mode is not the stored one.
func (n *Node) ActiveConfig() []byte {
	if b := n.current(); b != nil && b.config() != nil {
		return bytes.Clone(b.config().raw)
	}
	return nil
}

// Maintenance reports whether the node is in maintenance mode, and the error if it rejected a config.
func (n *Node) Maintenance() (bool, error) {
	b := n.current()
	if b == nil {
		return false, nil
	}
	return b.config() == nil, b.refused
}

// fail records that a full-fidelity component did not start, unless the end of the boot stopped it.
func (n *Node) fail(err error) {
	if b := n.current(); b == nil || b.ctx.Err() != nil {
		return
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.failure = err
}

// Failure returns why the Talos API could not listen or why a real etcd or Kubernetes component did not start. It
// returns nil if neither happened.
func (n *Node) Failure() error {
	if err := n.gate.failure(); err != nil {
		return err
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.failure
}

// LabelError returns why the API server rejected the node's labels, such as a worker's node-role labels, or nil.
func (n *Node) LabelError() error {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.labelError
}

// imageMatches reports whether suffix, which comes from an injected fault, is a suffix of the image's reference or its
// schematic ID.
func imageMatches(image osImage, suffix string) bool {
	return suffix != "" && (strings.HasSuffix(image.ref, suffix) || image.schematic == suffix)
}

// hasImage reports whether the image can be pulled.
func (w *World) hasImage(ref string) bool {
	return !slices.Contains(w.options.MissingImages, ref)
}
