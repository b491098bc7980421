// SPDX-License-Identifier: Apache-2.0

package loopback_test

import (
	"context"
	"net"
	"testing"
	"time"

	. "github.com/onsi/gomega"

	"github.com/maesh-dev/ichor/test/framework/loopback"
)

func reservations(t *testing.T) *loopback.Reservations {
	t.Helper()

	r := &loopback.Reservations{}
	t.Cleanup(func() { NewWithT(t).Expect(r.Release()).To(Succeed()) })

	return r
}

// A reserved address is exclusive even within one process.
func TestAddressIsExclusiveUntilFreed(t *testing.T) {
	g := NewWithT(t)
	mine := reservations(t)
	yours := reservations(t)

	address, err := mine.Address(50000)
	g.Expect(err).NotTo(HaveOccurred())
	g.Expect(yours.Hold(address)).To(MatchError(ContainSubstring("reserved already")))
	g.Expect(yours.Free(address)).To(Succeed(), "it is not theirs")
	g.Expect(yours.Hold(address)).NotTo(Succeed())
	g.Expect(mine.Free(address)).To(Succeed())
	g.Expect(yours.Hold(address)).To(Succeed())
	g.Expect(mine.Hold(address)).NotTo(Succeed())
	g.Expect(yours.Release()).To(Succeed())
	g.Expect(mine.Hold(address)).To(Succeed())
}

// Address reserves a loopback address on which the given ports are free. It must fail if a listener has one of those
// ports on all addresses.
func TestAddressRequiresAllPortsToBeFree(t *testing.T) {
	g := NewWithT(t)
	r := reservations(t)

	everywhere, err := net.Listen("tcp", "0.0.0.0:0") //nolint:gosec // it has to be in the way on all addresses
	g.Expect(err).NotTo(HaveOccurred())

	defer everywhere.Close() //nolint:errcheck // nothing is sent

	taken := everywhere.Addr().(*net.TCPAddr).Port

	port, err := r.Port()
	g.Expect(err).NotTo(HaveOccurred())

	address, err := r.Address(port)
	g.Expect(err).NotTo(HaveOccurred())
	g.Expect(net.ParseIP(address).IsLoopback()).To(BeTrue())

	_, err = r.Address(port, taken)
	g.Expect(err).To(MatchError(ContainSubstring("takes them from all")))
}

func TestReservedPortsAreUniqueAndWaitForPortBlocksUntilRelease(t *testing.T) {
	g := NewWithT(t)
	mine := reservations(t)
	yours := reservations(t)
	seen := map[int]bool{}

	for range 50 {
		for _, r := range []*loopback.Reservations{mine, yours} {
			port, err := r.Port()
			g.Expect(err).NotTo(HaveOccurred())
			g.Expect(seen).NotTo(HaveKey(port))
			seen[port] = true
		}
	}

	port, err := mine.Port()
	g.Expect(err).NotTo(HaveOccurred())

	ctx, cancel := context.WithTimeout(t.Context(), 200*time.Millisecond)
	defer cancel()

	_, err = loopback.WaitForPort(ctx, port)
	g.Expect(err).To(MatchError(ContainSubstring("another process has it")))
	g.Expect(mine.Release()).To(Succeed())

	release, err := loopback.WaitForPort(t.Context(), port)
	g.Expect(err).NotTo(HaveOccurred())
	g.Expect(release()).To(Succeed())
}
