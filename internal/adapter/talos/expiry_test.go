// SPDX-License-Identifier: Apache-2.0

package talos_test

import (
	"context"
	"slices"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	"github.com/siderolabs/talos/pkg/machinery/config/machine"

	"github.com/maesh-dev/ichor/internal/adapter/talos"
	"github.com/maesh-dev/ichor/internal/core/expiry"
	"github.com/maesh-dev/ichor/test/sim/talossim"
)

// Each disruptive call takes the time at which its safety checks ran. If that is longer ago than expiry.Limit, the call
// must fail with ErrExpired, without being recorded and without changing any node.
func TestNoDisruptiveCallIsSentOnceItsVerdictHasExpired(t *testing.T) {
	t.Parallel()

	w := newWorld(t, talos.Options{})
	w.grow(2)

	other := newWorld(t, talos.Options{})
	other.growBare(1)

	nodes := w.open()
	node := w.nodes[1]
	unjoined := other.nodes[0]
	checked := time.Now().Add(-expiry.Limit - time.Second)
	once := talos.Once{BootID: node.BootID(), Checked: checked, Claim: func(context.Context) error { t.Error("the call is recorded"); return nil }}

	changes := func() int {
		return len(slices.DeleteFunc(slices.Concat(w.nodes[0].Calls(), node.Calls(), unjoined.Calls()), func(c talossim.Call) bool { return !c.Changes }))
	}
	before := changes()

	for name, err := range map[string]error{
		"Reboot":           nodes.Reboot(w.ctx, "cp2", talos.RebootOptions{}, once),
		"Rollback":         nodes.Rollback(w.ctx, "cp2", false, once),
		"Try":              nodes.Try(w.ctx, "cp2", node.Config(), nil, time.Minute, once),
		"Revert":           nodes.Revert(w.ctx, "cp2", node.Config(), checked),
		"MoveVIP":          nodes.MoveVIP(w.ctx, "cp2", checked),
		"LeaveEtcd":        nodes.LeaveEtcd(w.ctx, "cp2", member(node), checked),
		"RemoveEtcdMember": nodes.RemoveEtcdMember(w.ctx, "cp1", member(node), checked),
		"Reset":            nodes.Reset(w.ctx, "cp2", node.BootID(), nil, checked),
		"ResetUnjoined":    other.open().ResetUnjoined(w.ctx, "cp1", nil, checked),
		"ShutDown":         other.open().ShutDown(w.ctx, "cp1", checked),
	} {
		w.Expect(err).To(MatchError(talos.ErrExpired), name)
	}

	w.Expect(changes()).To(Equal(before))
}

// A node has two boot entries, and an install replaces the one that is not the default. After upgrading to v1.14.1, the
// node boots v1.14.0 from the menu, so another install would delete the running image. Both further attempts must be
// recorded through Claim but not carried out.
func TestInstallThatWouldDeleteTheRunningImageIsOnlyRecorded(t *testing.T) {
	t.Parallel()

	const installer = "ghcr.io/siderolabs/installer:"

	w := newWorld(t, talos.Options{})
	node := w.boot(talossim.NodeOptions{Name: "cp1", UKI: true, Image: installer + "v1.14.0"}, w.config(machine.TypeControlPlane))
	claims := 0

	install := func(version string) error {
		once := talos.Once{BootID: node.BootID(), Claim: func(context.Context) error { claims++; return nil }}

		return w.open(machineOf(node)).InstallUpgrade(w.ctx, "cp1", installer+version, version, once)
	}

	w.Eventually(func() error { return install("v1.14.1") }, waitTimeout, "20ms").Should(Succeed())
	w.Expect(node.BootOtherEntry(w.ctx)).To(Succeed())

	w.Eventually(func() error { return install("v1.14.1") }, waitTimeout, "20ms").Should(MatchError(talos.ErrAlreadyExists))
	w.Expect(install("v1.14.2")).To(And(MatchError(talos.ErrPrecondition), MatchError(ContainSubstring("default boot entry is Talos v1.14.1"))))
	w.Expect(claims).To(Equal(3))

	byDefault, other := node.BootEntries()
	w.Expect([]string{byDefault, other}).To(HaveExactElements("v1.14.1", "v1.14.0"))
}
