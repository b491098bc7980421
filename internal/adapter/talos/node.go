// SPDX-License-Identifier: Apache-2.0

package talos

import (
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/siderolabs/gen/xslices"

	"github.com/maesh-dev/ichor/internal/core/etcd"
	"github.com/maesh-dev/ichor/internal/core/nodeops/health"
)

// Node is one observation of a Machine's node. Anything that the node did not report is unknown, never assumed.
type Node struct {
	// Machine is the Machine's name.
	Machine string

	// Err is an *Error unless a verified node responded. If it is set, only Machine and Etcd are valid.
	Err error

	// Address is the address and port that responded, including any proxying endpoint.
	Address string

	// Host is the node's own address, as the Machine has it.
	Host string

	// Version is the Talos version, such as v1.14.1.
	Version string

	// Hostname, NodeName, SystemUUID and BootID identify the host, Kubernetes Node, hardware and current boot. BootID is
	// empty before Talos 1.14, where the reader role cannot get it.
	Hostname, NodeName, SystemUUID, BootID string

	// ControlPlane reports whether the node has a control-plane config.
	ControlPlane bool

	// Stage is the Talos machine stage, such as booting, running or upgrading. Ready is Talos' readiness, and Unmet lists
	// what prevents it.
	Stage string
	Ready bool
	Unmet []Unmet

	// TimeSynced reports whether the clock is synchronized. It is nil if unknown.
	TimeSynced *bool

	// Services lists the Talos services, sorted by ID. It is empty if unknown.
	Services []Service

	// StaticPods lists a control-plane node's static pods. It is valid only if PodsKnown is set.
	StaticPods []StaticPod
	PodsKnown  bool

	// WantedPods are the control-plane components that Talos wants the kubelet to run, by name. APIServerPort is where the
	// API server listens.
	WantedPods    map[string]health.StaticPod
	APIServerPort int

	// KubeletCSRPending is set if Talos has no static pod status because the kubelet's serving certificate is not approved.
	KubeletCSRPending bool

	// KubeletCertificateExpired is set if Talos' static pod status is stale because that certificate has expired.
	KubeletCertificateExpired bool

	// Learner is true while its etcd member has no vote.
	Learner bool

	// EtcdServer and EtcdStorage are the versions of its etcd member and of that member's data, or empty if etcd is not running.
	EtcdServer, EtcdStorage string

	// Gaps describes the reads that failed although the node responded.
	Gaps []string

	// Etcd is the node's view of etcd. If Err is set, it holds only the problem.
	Etcd etcd.View

	proof     proof
	addresses []netip.Addr
}

// Unmet is a condition that keeps a node from being ready.
type Unmet struct{ Name, Reason string }

// Service finds a service by its ID.
func (n Node) Service(id string) (Service, bool) {
	for _, s := range n.Services {
		if s.ID == id {
			return s, true
		}
	}

	return Service{}, false
}

// StaticPod finds a static pod by its component.
func (n Node) StaticPod(component string) (StaticPod, bool) {
	for _, p := range n.StaticPods {
		if p.Component == component {
			return p, true
		}
	}

	return StaticPod{}, false
}

// PodStatusUnavailable reports whether Talos cannot get the status of static pods from a healthy kubelet.
func (n Node) PodStatusUnavailable() bool { return n.KubeletCSRPending || n.KubeletCertificateExpired }

// Addresses returns the node's current addresses.
func (n Node) Addresses() []netip.Addr { return n.addresses }

// identity returns a key that is equal for observations of the same node.
func (n Node) identity() string {
	if n.BootID != "" {
		return "boot " + n.BootID
	}

	addresses := xslices.Map(n.addresses, netip.Addr.String)
	slices.Sort(addresses)

	return fmt.Sprintf("node %s %s %s", n.SystemUUID, n.Hostname, strings.Join(addresses, ","))
}

func unobserved(machine string, err error) Node {
	failure := asNodeError(err)

	return Node{Machine: machine, Err: failure.of(machine), Etcd: etcd.View{Problem: failure.message}}
}

// APIServerAddress returns the host and port of the node's own API server.
func (n Node) APIServerAddress() string {
	return net.JoinHostPort(n.Host, strconv.Itoa(n.APIServerPort))
}
