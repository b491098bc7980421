// SPDX-License-Identifier: Apache-2.0

package taloscontrolplane

import (
	"context"
	"errors"
	"net/http"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	capicontroller "sigs.k8s.io/cluster-api/util/controller"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/controlplane"
	"github.com/maesh-dev/ichor/test/framework/check"
)

// deferralCounter is a stub that counts how often the reconciler asks for its next reconcile to wait for an up-to-date cache.
type deferralCounter struct {
	capicontroller.Controller

	times int
}

func (d *deferralCounter) DeferNextReconcileUntilCacheUpToDate(metav1.Object, capicontroller.GroupVersionKindType, string) {
	d.times++
}

func (*deferralCounter) ClearConsistencyStore(client.ObjectKey, types.UID) {}

// A TalosConfig and infrastructure machine are deleted only if their Machine does not exist and never will.
//
// contract: the dependents of a Machine that cannot be created are deleted.
func TestFailedMachineCreationDeletesItsDependents(t *testing.T) {
	kind := schema.GroupResource{Group: clusterv1.GroupVersion.Group, Resource: "machines"}
	rejected := apierrors.NewForbidden(kind, "cp-1", errors.New("no"))
	timeout := apierrors.NewTimeoutError("it took too long", 1)
	proxy := apierrors.NewGenericServerResponse(http.StatusBadGateway, "patch", kind, "cp-1", "", 0, true)
	ours := newMachine(planeWith(nil), "prod", "cp-1", controlplane.CreateMachine{})
	foreign := &clusterv1.Machine{ObjectMeta: metav1.ObjectMeta{Namespace: "ns", Name: "cp-1"}}

	tests := map[string]struct {
		createErr error              // the response to the request that creates the Machine
		machine   *clusterv1.Machine // what exists under its name afterward
		readFails bool
		canceled  bool
		kept      bool // whether the TalosConfig must remain
		created   bool // whether the creation must count as successful
	}{
		"rejected":                   {createErr: rejected},
		"rejected, context canceled": {createErr: rejected, canceled: true},
		"rejected, and the Machine cannot be read": {createErr: rejected, readFails: true, kept: true},
		"rejected, name belongs to another":        {createErr: rejected, machine: foreign, kept: true},
		"no response, and the Machine exists":      {createErr: timeout, machine: ours, kept: true, created: true},
		"no response, not created":                 {createErr: timeout, kept: true},
		"timed out, but created":                   {createErr: context.DeadlineExceeded, machine: ours, canceled: true, kept: true, created: true},
		"timed out, not created":                   {createErr: context.DeadlineExceeded, canceled: true, kept: true},
		"error from a proxy":                       {createErr: proxy, kept: true},
	}

	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			config := newConfig(planeWith(nil), "prod", "cp-1")
			config.Namespace = "ns"
			config.UID = "config"

			build := newFake().WithObjects(config)
			if test.machine != nil {
				build = build.WithObjects(test.machine.DeepCopy())
			}

			all := build.Build()
			live := interceptor.NewClient(all, interceptor.Funcs{
				Get: func(ctx context.Context, c client.WithWatch, key client.ObjectKey, object client.Object, options ...client.GetOption) error {
					if test.readFails {
						return errors.New("no connection")
					}

					if err := ctx.Err(); err != nil {
						return err
					}

					return c.Get(ctx, key, object, options...)
				},
			})

			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()

			if test.canceled {
				cancel()
			}

			deferrals := &deferralCounter{}
			r := &Reconciler{Client: all, APIReader: live, deferrer: deferrals}

			err := r.actor().creator().handleCreateFailure(ctx, &observation{controlPlane: planeWith(nil)}, test.createErr, "cp-1", config)
			if created := err == nil; created != test.created || (!created && !errors.Is(err, test.createErr)) {
				t.Errorf("created: %t, %v", created, err)
			}

			check.EqualIn(t, "the next reconcile was deferred once", test.created, deferrals.times == 1)

			err = all.Get(t.Context(), client.ObjectKeyFromObject(config), &bootstrapv1.TalosConfig{})
			if kept := err == nil; kept != test.kept {
				t.Errorf("the TalosConfig exists: %t, %v", kept, err)
			}
		})
	}
}
