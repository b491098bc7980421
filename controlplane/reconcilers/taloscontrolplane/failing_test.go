// SPDX-License-Identifier: Apache-2.0

package taloscontrolplane

import (
	"context"
	"errors"
	"testing"

	. "github.com/onsi/gomega"
	"github.com/prometheus/client_golang/prometheus/testutil"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/cluster-api/util/conditions"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	infrav1 "github.com/maesh-dev/ichor/test/sim/infrastructure/api/v1alpha1"
)

// failToApply makes the creation of a kind of object fail, and returns the number of attempts.
func (f *fixture) failToApply(failing string, err error) (attempts *int) {
	attempts = new(0)
	f.r.Client = interceptor.NewClient(f.store, interceptor.Funcs{
		Apply: func(ctx context.Context, c client.WithWatch, applied runtime.ApplyConfiguration, options ...client.ApplyOption) error {
			if applied.(client.Object).GetObjectKind().GroupVersionKind().Kind != failing {
				return c.Apply(ctx, applied, options...)
			}

			*attempts++

			return err
		},
	})

	return attempts
}

// fails reconciles several times, and expects the last reconcile to fail.
func (f *fixture) fails(times int) {
	_, err := f.reconcile(times)
	f.Expect(err).To(HaveOccurred())
}

// hasDependents checks the number of TalosConfigs and of infrastructure machines.
func (f *fixture) hasDependents(count int) {
	for _, list := range []client.ObjectList{&bootstrapv1.TalosConfigList{}, &infrav1.SimMachineList{}} {
		f.Expect(f.store.List(f.ctx, list)).To(Succeed())
		f.Expect(list).To(HaveField("Items", HaveLen(count)))
	}
}

// However often creating a Machine is retried, neither an infrastructure machine, which costs money, nor a TalosConfig
// is left behind. The objects are too young for the periodic cleanup to delete them.
func TestRejectedMachineLeavesNothingBehind(t *testing.T) {
	for _, rejected := range []string{talosConfigKind, machineKind} {
		t.Run(rejected, func(t *testing.T) {
			f := newFixture(t)
			attempts := f.failToApply(rejected, apierrors.NewForbidden(schema.GroupResource{Resource: rejected}, "", errors.New("exceeded quota")))

			f.fails(5)

			f.Expect(*attempts).To(BeNumerically(">", 1))
			f.Expect(f.controlPlane().Status.Plan.Message).To(ContainSubstring("exceeded quota"))
			f.hasDependents(0)
		})
	}
}

// If the manager cannot tell whether a Machine was created, it keeps the TalosConfig and infrastructure machine, and
// deletes them once they are older than sweepAge. hasDependents counts those pairs; fails and reconcile take a number
// of reconciles.
func TestObjectsOfAMachineThatWasNeverCreatedAreDeletedAfterADelay(t *testing.T) {
	f := newFixture(t)
	f.setProvisioned(false)
	f.settle()

	f.setProvisioned(true)
	f.failToApply(machineKind, context.DeadlineExceeded)
	f.fails(1)
	f.hasDependents(1)

	// The next attempt succeeds, with a second pair.
	f.r.Client = f.store
	f.Expect(f.reconcile(1)).Error().NotTo(HaveOccurred())
	f.Expect(f.machines()).To(HaveLen(1))
	f.hasDependents(2)

	f.Expect(f.reconcile(int(2 * sweepAge / pollPeriod))).Error().NotTo(HaveOccurred())
	f.hasDependents(1)
}

// A failed read is reported once in the control plane's status, without quoting the API server. Reconcile returns the
// error, so that controller-runtime counts it in controller_runtime_reconcile_errors_total.
func TestFailureToReadClusterStateIsReported(t *testing.T) {
	const serverMessage = "etcdserver: secret-ish words"

	f := newFixture(t)
	f.settle()

	healthy := f.controlPlane()
	conditions.Set(healthy, trueCondition(controlplanev1.AvailableCondition, "Available", ""))
	conditions.Set(healthy, trueCondition(controlplanev1.EtcdClusterHealthyCondition, "Healthy", ""))
	f.Expect(f.store.Status().Update(f.ctx, healthy)).To(Succeed())

	failures := actionsCounter.WithLabelValues(actionObserve, resultFailure)
	reason := f.controlPlane().Status.Plan.Reason
	counted := testutil.ToFloat64(failures)
	failure := apierrors.NewInternalError(errors.New(serverMessage))
	f.r.Client = interceptor.NewClient(f.store, interceptor.Funcs{
		List: func(context.Context, client.WithWatch, client.ObjectList, ...client.ListOption) error { return failure },
	})

	result, err := f.reconcile(1)
	f.Expect(err).To(MatchError(failure))
	f.Expect(result).To(BeZero(), "the work queue retries a failure")
	f.Expect(f.controlPlane().Status.Plan.Reason).To(Equal(reason), "one failure is not reported")

	f.fails(2)

	reported := f.controlPlane()
	f.Expect(reported.Status.Plan).To(And(HaveField("Action", "Wait"), HaveField("Reason", controlplanev1.PlanObservationFailedReason)))
	f.Expect(reported.Status.Plan.Message).NotTo(ContainSubstring(serverMessage))
	f.Expect(conditions.IsUnknown(reported, controlplanev1.AvailableCondition)).To(BeTrue())
	f.Expect(conditions.IsUnknown(reported, controlplanev1.EtcdClusterHealthyCondition)).To(BeTrue())

	f.fails(2)
	f.Expect(f.controlPlane().ResourceVersion).To(Equal(reported.ResourceVersion), "a retry does not write the status")
	f.Expect(testutil.ToFloat64(failures) - counted).To(Equal(5.0))

	f.r.Client = f.store
	f.settle()
	f.Expect(f.controlPlane().Status.Plan.Reason).To(Equal(reason))
}

func TestNoConditionOfAMachineStaysTrueWhileTheLeaseCannotBeRead(t *testing.T) {
	f := newFixture(t)
	f.setProvisioned(true)
	f.Expect(f.reconcile(3)).Error().NotTo(HaveOccurred())

	machine := &f.machines()[0]
	conditions.Set(machine, trueCondition(controlplanev1.MachineEtcdMemberHealthyCondition, controlplanev1.MachineHealthyReason, ""))
	f.Expect(f.store.Status().Update(f.ctx, machine)).To(Succeed())

	f.r.Client = interceptor.NewClient(f.store, interceptor.Funcs{
		Get: func(ctx context.Context, c client.WithWatch, key client.ObjectKey, object client.Object, options ...client.GetOption) error {
			if _, lease := object.(*corev1.ConfigMap); lease {
				return context.DeadlineExceeded
			}

			return c.Get(ctx, key, object, options...)
		},
	})
	f.fails(3)

	f.Expect(conditions.Get(&f.machines()[0], controlplanev1.MachineEtcdMemberHealthyCondition)).To(
		And(HaveField("Status", metav1.ConditionUnknown), HaveField("Reason", controlplanev1.PlanObservationFailedReason)))
}
