// SPDX-License-Identifier: Apache-2.0

package up

import (
	"context"
	"strings"
	"testing"

	. "github.com/onsi/gomega"

	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
	"github.com/maesh-dev/ichor/internal/cli/upstate/consent"
	"github.com/maesh-dev/ichor/internal/core/hosts"
)

// If a controller deletes a Machine during a run, the guard holds the deletion back (Admits is false) until the user
// confirms it. The prompt must list every disk that the reset of that host erases, because the control plane resets a
// node that never joined etcd without a later chance to ask.
func TestDeletionPromptDuringARunListsTheDisksToBeErased(t *testing.T) {
	w := newWorld(t, 1, nil)
	s := healthy()
	w.must(hosts.Record{Phase: infrastructurev1.HostProvisioned, Claim: infrastructurev1.HostClaim{HostMachineName: "m"}}.Store(&s.hosts[cp]))
	s.hosts[cp].Spec.Release.WipeDisks = []string{"/dev/sdb"}

	var shown strings.Builder

	f := &follower{run: &run{client: w.api, guard: consent.NewGuard("lab"), latest: s, Options: Options{
		Folder: &Folder{Cluster: s.cluster}, Out: &shown, Confirm: func(context.Context) error { return nil },
	}}}

	w.Expect(f.run.guard.Admits(&s.machines[cp], nil)).To(BeFalse())
	w.must(f.askForPending(t.Context()))
	w.Expect(shown.String()).To(And(MatchRegexp("ERASES, to reset cp .*system disk"), MatchRegexp("ERASES, to reset cp .*/dev/sdb"), Not(ContainSubstring("worker"))))
}

// A CA rotation can make the shared secrets file useless, leaving the new secrets only on this computer. --yes alone
// must not accept that; it needs --revoke-secrets-file. An interactive confirmation is enough.
func TestUnattendedRunRevokesTheSecretsFileOnlyOnPurpose(t *testing.T) {
	w := newWorld(t, 1, nil)
	s := healthy()
	rotation := consent.Set{}
	rotation.Add(consent.Revokes, "lab")

	var shown strings.Builder

	r := &run{guard: consent.NewGuard("lab"), latest: s, Options: Options{
		Folder: &Folder{Cluster: s.cluster}, State: w.state, Out: &shown, Confirm: func(context.Context) error { return nil }, Yes: true,
	}}

	w.Expect(r.ask(t.Context(), "This run:", rotation)).To(MatchError(ContainSubstring("add --revoke-secrets-file")))
	w.Expect(shown.String()).To(ContainSubstring("Only this computer gets the new one: " + w.state.Dir))

	r.RevokeSecretsFile = true
	w.must(r.ask(t.Context(), "This run:", rotation))

	r.Yes = false
	r.RevokeSecretsFile = false
	w.must(r.ask(t.Context(), "This run:", rotation))
}
