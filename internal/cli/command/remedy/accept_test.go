// SPDX-License-Identifier: Apache-2.0

package remedy_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"

	. "github.com/onsi/gomega"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/history"
	"github.com/maesh-dev/ichor/internal/adapter/offers"
	"github.com/maesh-dev/ichor/internal/cli/command/remedy"
	"github.com/maesh-dev/ichor/internal/core/former"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
)

var insistence = nodeops.Revision("1f").Insistence()

// asking is a Cluster that offers insistence and has the former member cp-2. manager handles each new TalosConsent.
type asking struct {
	remedy.Cluster

	answer  error
	shown   string
	created []string
	manager func(context.Context, *controlplanev1.TalosConsent) error
}

func newAsking() *asking {
	a := &asking{Cluster: *newTarget()}
	a.ControlPlane.Status.Plan.Message = "The kubelet fails. To insist on the change, run " + insistence.Command()
	former.Members{{Machine: "cp-2"}, {Machine: "container", Container: true}}.Store(&a.ControlPlane.ObjectMeta)

	a.Ask = func(_ context.Context, stake string) error {
		a.shown = stake

		return a.answer
	}
	a.manager = func(ctx context.Context, consent *controlplanev1.TalosConsent) error {
		return errors.Join(history.Append(ctx, a.Client, a.Cluster.Cluster, controlplanev1.HistoryEntry{ID: offers.HistoryID(consent)}), a.Client.Delete(ctx, consent))
	}
	api, _ := a.Client.(client.WithWatch)
	a.Client = interceptor.NewClient(api, interceptor.Funcs{Create: a.create})

	return a
}

func (a *asking) create(ctx context.Context, api client.WithWatch, object client.Object, _ ...client.CreateOption) error {
	consent, isConsent := object.(*controlplanev1.TalosConsent)
	if err := api.Create(ctx, object); err != nil || !isConsent {
		return err
	}

	a.created = append(a.created, consent.Spec.ID)

	return a.manager(ctx, consent)
}

func TestAcceptReportsSuccessOnlyForARecordedConsent(t *testing.T) {
	noManager := func(a *asking) { a.manager = func(context.Context, *controlplanev1.TalosConsent) error { return nil } }

	for name, test := range map[string]struct {
		change        func(*asking)
		result, fails string
		created       int
	}{
		"recorded": {change: func(*asking) {}, result: "Accepted " + insistence.ID(), created: 1},
		"declined": {change: func(a *asking) { a.answer = errors.New("declined") }, fails: "declined"},
		"outdated": {fails: "nothing in Cluster team/c waits", change: func(a *asking) {
			a.ControlPlane.Status.Plan.Message = "run " + nodeops.Revision("20").Insistence().Command()
		}},
		"rejected by the manager": {fails: "nothing in Cluster team/c waits", created: 1, change: func(a *asking) {
			a.manager = func(ctx context.Context, consent *controlplanev1.TalosConsent) error {
				return a.Client.Delete(ctx, consent)
			}
		}},
		"the manager is down": {change: noManager, fails: "not recorded yet", created: 1},
		"paused": {result: "Stored your consent. Ichor records it once Cluster c is no longer paused", created: 1, change: func(a *asking) {
			noManager(a)
			a.Cluster.Cluster.Spec.Paused = new(true)
		}},
		"up is not running": {result: "Stored your consent. Ichor records it once the controllers run", created: 1, change: func(a *asking) {
			noManager(a)
			a.NoManagers = true
		}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				g := NewWithT(t)
				a := newAsking()
				test.change(a)

				result, err := a.Accept(t.Context(), insistence.ID())
				g.Expect(a.created).To(HaveLen(test.created))

				if test.fails != "" {
					g.Expect(err).To(MatchError(ContainSubstring(test.fails)))
				} else {
					g.Expect(result, err).To(HavePrefix(test.result))
					g.Expect(a.shown).To(ContainSubstring("The kubelet fails"))
				}
			})
		})
	}
}

func TestEraseAcceptsTheIDOfAFormerMemberThatTalosCanWipe(t *testing.T) {
	g := NewWithT(t)
	a := newAsking()

	g.Expect(a.Erase(t.Context(), "typo")).Error().To(And(beRejected, MatchError(ContainSubstring("no former etcd member"))))
	g.Expect(a.Erase(t.Context(), "container")).Error().To(MatchError(ContainSubstring("cannot wipe a container")))
	g.Expect(a.Accept(t.Context(), former.Erasure("container").ID())).Error().To(MatchError(ContainSubstring("nothing in Cluster")))

	g.Expect(a.Erase(t.Context(), "cp-2")).To(HavePrefix("Accepted"))
	g.Expect(a.shown).To(MatchRegexp(`(?s)switch it on\nThis:\n.*former Machine cp-2`))
	g.Expect(a.created).To(ConsistOf(former.Erasure("cp-2").ID()))
}
