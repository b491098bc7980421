// SPDX-License-Identifier: Apache-2.0

package talos_test

import (
	"context"
	"regexp"
	"runtime"
	"strings"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/maesh-dev/ichor/internal/adapter/talos"
	"github.com/maesh-dev/ichor/internal/core/secrets"
	"github.com/maesh-dev/ichor/test/sim/talossim"
)

// ofClients matches the stack traces of goroutines that belong to this package's connections or to gRPC clients.
var ofClients = regexp.MustCompile(`internal/adapter/talos\.\(|grpc\.\(\*ClientConn\)|grpc\.\(\*addrConn\)|transport\.newHTTP2Client`)

func leftovers() []string {
	buffer := make([]byte, 1<<20)
	for n := len(buffer); n == len(buffer); {
		buffer = make([]byte, 2*len(buffer))
		n = runtime.Stack(buffer, true)
		buffer = buffer[:min(n+1, len(buffer))]
	}

	var found []string

	for stack := range strings.SplitSeq(string(buffer), "\n\n") {
		if ofClients.MatchString(stack) {
			found = append(found, stack)
		}
	}

	return found
}

// The pool is closed with active connections, one to an unresponsive node and one to a deleted machine. The test is
// serial because it inspects all goroutines.
func TestCloseLeaksNoGoroutines(t *testing.T) {
	w := newWorld(t, talos.Options{Timeout: 10 * time.Second})
	w.grow(3)
	w.Expect(leftovers()).NotTo(BeEmpty(), "the test looks for the wrong thing")

	w.nodes[2].SetFaults(talossim.Faults{BlackHole: true})
	_ = w.open().Observe(w.ctx)

	asking, stop := context.WithCancel(w.ctx)
	done := make(chan struct{})

	go func() {
		defer close(done)
		_ = w.open().Observe(asking)
	}()

	stop()
	<-done
	w.pool.Close()
	w.Eventually(leftovers, waitTimeout, "20ms").Should(BeEmpty())

	_, err := w.pool.Open(key, talos.Credentials{Bundle: w.cluster.Bundle()})
	w.Expect(err).To(MatchError(talos.ErrStopped))
}

// The pool closes its connection to a Machine that is no longer listed, and all connections of a cluster when Forget is called.
func TestConnectionsToDeletedMachinesAreClosed(t *testing.T) {
	w := newWorld(t, talos.Options{})
	w.grow(2)
	w.Expect(w.open().Observe(w.ctx)).To(HaveLen(2))
	w.Expect(w.client().Connections()).To(Equal(2))

	w.open(machineOf(w.nodes[0]))
	w.Expect(w.client().Connections()).To(Equal(1))

	client := w.client()
	w.pool.Forget(key)
	w.Expect(client.Connections()).To(BeZero())
	w.Eventually(leftovers, waitTimeout, "20ms").Should(BeEmpty())

	node := client.Nodes(talos.Reach{}, w.machines()).Observe(w.ctx)["cp1"]
	w.Expect(node.Err).To(MatchError(talos.ErrStopped), "a client that was forgotten is of no use")
}

func TestConnectionIsReusedUntilItsCertificateNeedsRenewal(t *testing.T) {
	t.Parallel()

	clock := frozenClock()
	w := newWorld(t, talos.Options{Clock: clock})
	w.growBare(1)

	first := w.client()
	w.Expect(w.observe(w.nodes[0]).Err).NotTo(HaveOccurred())

	one := first.ConnectionTo(w.nodes[0].Address() + ":50000")
	w.Expect(one).NotTo(BeNil())
	w.Expect(w.observe(w.nodes[0]).Err).NotTo(HaveOccurred())
	w.Expect(first.ConnectionTo(w.nodes[0].Address()+":50000")).To(BeIdenticalTo(one), "it is used again")
	w.Expect(w.client()).To(BeIdenticalTo(first))

	// Advance the pool's and the node's clocks past half of the client certificate's lifetime, when it is due for renewal.
	const half = 31 * time.Minute

	clock.SetTime(clock.Now().Add(half))
	w.nodes[0].SetFaults(talossim.Faults{ClockSkew: half})
	w.Expect(w.observe(w.nodes[0]).Err).NotTo(HaveOccurred())
	w.Expect(first.ConnectionTo(w.nodes[0].Address()+":50000")).NotTo(BeIdenticalTo(one), "its certificate is about to expire")
}

// An older Talos denies some calls to the reader role. The connection itself is healthy and stays open.
func TestPermissionDeniedKeepsTheConnection(t *testing.T) {
	t.Parallel()

	w := newWorld(t, talos.Options{})
	w.growBare(1)
	w.Expect(w.observe(w.nodes[0]).Err).NotTo(HaveOccurred())

	address := w.nodes[0].Address() + ":50000"
	one := w.client().ConnectionTo(address)

	w.nodes[0].FailNext("ServiceList", status.Error(codes.PermissionDenied, "not authorized"))
	w.Expect(w.observe(w.nodes[0]).Gaps).To(ContainElement(ContainSubstring("not authorized")))
	w.Expect(w.client().ConnectionTo(address)).To(BeIdenticalTo(one))

	// An unauthenticated error may mean that the connection's certificate is no longer valid.
	w.nodes[0].FailNext("ServiceList", status.Error(codes.Unauthenticated, "who is it"))
	w.Expect(w.observe(w.nodes[0]).Gaps).To(ContainElement(ContainSubstring("who is it")))
	w.Expect(w.client().ConnectionTo(address)).NotTo(BeIdenticalTo(one))
}

// When the cluster's Talos CA changes, the pool closes the connections that used the old one. Probing a node that still
// has the old CA reports an error.
func TestCARotationClosesOldConnections(t *testing.T) {
	t.Parallel()

	w := newWorld(t, talos.Options{})
	w.growBare(1)

	before := w.client()
	w.Expect(w.observe(w.nodes[0]).Err).NotTo(HaveOccurred())
	w.Expect(before.Connections()).To(Equal(1))

	other, err := simulated["other"]()
	w.Expect(err).NotTo(HaveOccurred())

	after, err := w.pool.Open(key, talos.Credentials{Bundle: other.Bundle()})
	w.Expect(err).NotTo(HaveOccurred())
	w.Expect(after).NotTo(BeIdenticalTo(before))
	w.Expect(before.Connections()).To(BeZero())
	w.Expect(after.Nodes(talos.Reach{}, w.machines()).Observe(w.ctx)["cp1"].Err).To(MatchError(talos.ErrForeign))

	// The old CA is still accepted, so the client trusts the node, but the node rejects the client.
	both, err := w.pool.Open(key, talos.Credentials{Bundle: other.Bundle(), AcceptedCAs: w.cluster.Bundle().Certs.OS.Crt})
	w.Expect(err).NotTo(HaveOccurred())

	refused := both.Nodes(talos.Reach{}, w.machines()).Observe(w.ctx)["cp1"].Err
	w.Expect(refused).To(MatchError(talos.ErrRefused))
	w.Expect(refused.Error()).To(HaveSuffix("it was configured with a different CA"))
}

func TestUnusableCredentialsAreRejected(t *testing.T) {
	t.Parallel()

	g := NewWithT(t)

	cluster, err := simulated["v1.14"]()
	g.Expect(err).NotTo(HaveOccurred())

	damaged := *cluster.Bundle()
	certs := *damaged.Certs
	pair := *damaged.Certs.OS
	damaged.Certs = &certs
	certs.OS = &pair
	pair.Key = []byte("SECRET")

	pool := talos.NewPool(talos.Options{})
	defer pool.Close()

	for name, test := range map[string]struct {
		credentials talos.Credentials
		want        string
	}{
		"no bundle":           {talos.Credentials{}, "cluster sim: secrets bundle: certs.os is missing"},
		"empty bundle":        {talos.Credentials{Bundle: secrets.Empty(nil)}, "cluster sim: secrets bundle: certs.os is missing"},
		"damaged key":         {talos.Credentials{Bundle: &damaged}, "cluster sim: client certificate for cluster sim: certs.os.key is not a PEM private key of a kind that Talos reads (RSA, ECDSA, Ed25519)"},
		"invalid accepted CA": {talos.Credentials{Bundle: cluster.Bundle(), AcceptedCAs: []byte("x")}, "cluster sim: accepted CAs: no PEM certificate found"},
	} {
		t.Run(name, func(t *testing.T) {
			g := NewWithT(t)

			_, err := pool.Open(key, test.credentials)
			g.Expect(err).To(MatchError(test.want), name)
		})
	}
}
