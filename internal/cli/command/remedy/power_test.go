// SPDX-License-Identifier: Apache-2.0

package remedy_test

import (
	"context"
	"errors"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/cli/command/remedy"
)

func TestMaintenanceKeepsWhatItsFlagsDoNotChange(t *testing.T) {
	g := NewWithT(t)
	target := newTarget(newWorker(nil))
	start := func(flags remedy.Maintenance) (string, error) { return flags.Start(target, t.Context(), "w") }

	g.Expect(start(remedy.Maintenance{For: time.Second})).Error().To(MatchError(ContainSubstring("--for must be between")))
	g.Expect(start(remedy.Maintenance{PowerOff: true, Reason: "memory"})).To(HaveSuffix("for 2h0m0s"))

	node := &controlplanev1.TalosNode{}
	g.Expect(target.Client.Get(t.Context(), client.ObjectKey{Namespace: "team", Name: "w"}, node)).To(Succeed())
	g.Expect(node.Spec.Maintenance.Mode).To(Equal(controlplanev1.PowerOffMaintenance))

	g.Expect(start(remedy.Maintenance{For: 4 * time.Hour})).Error().NotTo(HaveOccurred())
	g.Expect(specOf(t, target).Maintenance).To(Equal(controlplanev1.NodeMaintenance{DurationSeconds: 14400, Mode: controlplanev1.PowerOffMaintenance, Reason: "memory"}))

	g.Expect(target.EndMaintenance(t.Context(), "w")).To(ContainSubstring("Switch it on"))
	g.Expect(specOf(t, target).Maintenance).To(BeZero())
	g.Expect(target.EndMaintenance(t.Context(), "w")).To(HavePrefix("No maintenance"))
}

func TestMaintenanceIsExtendedFromNow(t *testing.T) {
	g := NewWithT(t)
	since := time.Now().Add(-110 * time.Minute).UTC().Format(time.RFC3339)
	target := newTarget(newWorker(map[string]string{
		controlplanev1.OperationAnnotation: `{"step":"OutOfService","since":"` + since + `","work":{"kind":"Maintenance"}}`,
	}))

	g.Expect((&remedy.Maintenance{For: time.Hour}).Start(target, t.Context(), "w")).To(HaveSuffix("for 1h0m0s"))
	g.Expect(specOf(t, target).Maintenance.DurationSeconds).To(BeNumerically(">=", 170*60))
}

func TestShutdownShowsItsPlanAndAsksFirst(t *testing.T) {
	g := NewWithT(t)
	target := newTarget(newWorker(nil))
	flags := &remedy.Shutdown{Deadline: 5 * time.Minute}

	stored := func() controlplanev1.ShutdownSpec {
		g.Expect(target.Client.Get(t.Context(), client.ObjectKeyFromObject(target.ControlPlane), target.ControlPlane)).To(Succeed())

		return target.ControlPlane.Spec.Shutdown
	}

	target.Ask = func(_ context.Context, plan string) error { return errors.New(plan) }
	g.Expect(flags.Request(target, t.Context(), "")).Error().To(MatchError(ContainSubstring("8. switches off the workers: w\n")))
	g.Expect(stored()).To(BeZero())

	target.Ask = func(context.Context, string) error { return nil }
	g.Expect(flags.Request(target, t.Context(), "")).To(HavePrefix("Requested"))
	g.Expect(stored().Deadline.Sub(stored().Time.Time)).To(Equal(5 * time.Minute))

	g.Expect(target.CancelShutdown(t.Context(), "")).To(HavePrefix("Canceled"))
	g.Expect(stored()).To(BeZero())
}

func TestPowerOffIsRejectedIfTheProviderSwitchesMachinesOn(t *testing.T) {
	g := NewWithT(t)
	worker := newWorker(nil)
	worker.Spec.InfrastructureRef.Kind = "Metal3Machine"
	target := newTarget(worker)

	g.Expect((&remedy.Shutdown{}).Request(target, t.Context(), "")).Error().To(MatchError(ContainSubstring("spec.online")))
	g.Expect((&remedy.Maintenance{PowerOff: true}).Start(target, t.Context(), "w")).Error().To(MatchError(ContainSubstring("Omit --power-off")))
}
