// SPDX-License-Identifier: Apache-2.0

package controlplane_test

import (
	"testing"

	. "github.com/onsi/gomega"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/consents"
	"github.com/maesh-dev/ichor/internal/core/controlplane"
	"github.com/maesh-dev/ichor/test/framework/consenttest"
)

func TestConsentToLoseEtcdLastsUntilAnotherHasServed(t *testing.T) {
	t.Parallel()

	for name, test := range map[string]struct {
		own, bundle     controlplane.BootstrapMark
		machines        int32
		restoring, kept bool
	}{
		"no Machine yet":            {own: bootstrapDoneOn("cp01"), bundle: bootstrapDoneOn("cp01"), kept: true},
		"the next is bootstrapping": {own: bootstrapPendingOn("cp02"), bundle: bootstrapPendingOn("cp02"), kept: true},
		"one copy is old":           {own: bootstrapDoneOn("cp02"), bundle: bootstrapDoneOn("cp01"), kept: true},
		"a restore is running":      {own: bootstrapDoneOn("cp02"), bundle: bootstrapDoneOn("cp02"), restoring: true, kept: true},
		"the next has served":       {own: bootstrapDoneOn("cp02"), bundle: bootstrapDoneOn("cp02")},
		"the Machine is back":       {own: bootstrapDoneOn("cp01"), bundle: bootstrapDoneOn("cp01"), machines: 1},
	} {
		t.Run(name, func(t *testing.T) {
			annotations := consenttest.Recording(consents.Entry{Kind: consents.EtcdLost, Subjects: []string{"cp01"}})

			s := healthyReplicas(test.machines)
			s.ControlPlane.Bootstrap = test.own
			s.ControlPlane.BundleBootstrap = test.bundle
			s.ControlPlane.Restoring = test.restoring
			s.LoseEtcd("cp01")
			s.ControlPlane.SpendConsents(annotations)

			NewWithT(t).Expect(len(annotations) > 0).To(Equal(test.kept))
		})
	}
}

func TestConsentForgetsOnlyTheAPIServerThatWasShown(t *testing.T) {
	t.Parallel()

	for endpoint, kept := range map[string]int{"shown:6443": 0, "other:6443": 1} {
		t.Run(endpoint, func(t *testing.T) {
			s := edited(healthyReplicas(1), withoutEtcdDataOrRecord, servedElsewhere)
			s.ControlPlane.ServedEndpoint = "shown:6443"

			annotations := consenttest.Accepting(controlplane.Plan(s).Message, "")
			annotations[controlplanev1.ServedElsewhereAnnotation] = endpoint
			s.ControlPlane.ServedEndpoint = endpoint
			s.ControlPlane.SpendConsents(annotations)

			g := NewWithT(t)
			g.Expect(annotations).To(HaveLen(kept))
			g.Expect(consents.Read(annotations)).To(BeEmpty())
		})
	}
}

func TestConsentCancelsOnlyTheStepOfTheRestoreThatWasShown(t *testing.T) {
	t.Parallel()

	hold := controlplane.RestoreHold("sum")

	for name, test := range map[string]struct{ shown, current, stake string }{
		"the deletion":     {hold, hold, "the remaining Machines"},
		"the upload":       {"sum", "sum", "an empty etcd"},
		"a later step":     {hold, "sum", "the remaining Machines"},
		"another snapshot": {"sum", "other", "an empty etcd"},
	} {
		t.Run(name, func(t *testing.T) {
			g := NewWithT(t)
			s := edited(healthyReplicas(1), withoutEtcdDataOrRecord, bootstrapPendingOnCP01)
			s.ControlPlane.Restoring = true
			s.ControlPlane.HeldForRestore = controlplane.IsRestoreHold(test.shown)
			s.ControlPlane.RestoreProgress = test.shown

			message := controlplane.Plan(s).Message
			g.Expect(message).To(And(ContainSubstring(test.stake), ContainSubstring("accept cancel-restore-")))

			annotations := consenttest.Accepting(message, "")
			annotations[controlplanev1.EtcdRestoreAnnotation] = test.current
			s.ControlPlane.RestoreProgress = test.current
			s.ControlPlane.SpendConsents(annotations)

			_, continues := annotations[controlplanev1.EtcdRestoreAnnotation]
			g.Expect(continues).To(Equal(test.shown != test.current))
			g.Expect(consents.Read(annotations)).To(BeEmpty())
		})
	}
}
