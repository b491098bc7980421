// SPDX-License-Identifier: Apache-2.0

package taloscontrolplane

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	clocktesting "k8s.io/utils/clock/testing"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/talos"
	"github.com/maesh-dev/ichor/internal/core/controlplane"
	"github.com/maesh-dev/ichor/test/framework/check"
)

// bootstrapStub is a fake node with a preset response to the Bootstrap call.
type bootstrapStub struct {
	nodes
	err error
}

func (a bootstrapStub) Bootstrap(context.Context, string) error { return a.err }

// The reconciler records exactly the Bootstrap calls that the node may have acted on. After an unrecorded call, a
// repeated call would stop the etcd that the first one started. After a needlessly recorded call, the reconciler would
// wait for nothing.
func TestBootstrapCallIsRecordedOnlyIfItMayHaveTakenEffect(t *testing.T) {
	t.Parallel()

	now := time.Date(2026, 11, 30, 8, 0, 0, 0, time.UTC)

	cases := map[string]struct {
		err      error
		recorded bool
		fails    bool
	}{
		"accepted":                    {nil, true, false},
		"it has data already":         {talos.ErrAlreadyExists, true, false},
		"the connection is cut":       {talos.ErrUnreachable, true, true},
		"timed out":                   {talos.ErrSlow, true, true},
		"manager stops meanwhile":     {talos.ErrStopped, true, true},
		"unknown failure":             {talos.ErrFailed, true, true},
		"another error":               {errors.New("some day's new error"), true, true},
		"it is not ready":             {talos.ErrNotReady, false, true},
		"it has no config yet":        {talos.ErrMaintenance, false, true},
		"client is not authenticated": {talos.ErrRefused, false, true},
		"wrong node":                  {talos.ErrAnotherNode, false, true},
		"it has no address":           {talos.ErrNoAddress, false, true},
	}

	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			err := tc.err
			if err != nil {
				err = fmt.Errorf("machine cp-1: %w", err)
			}

			object := &clusterv1.Machine{ObjectMeta: metav1.ObjectMeta{Name: "cp-1", UID: "u1"}}
			plane := newMemory().of(types.NamespacedName{Name: "demo"}, "u0")
			seen := &observation{plane: plane, nodes: bootstrapStub{err: err}, machines: []*machine{{object: object}}}
			r := &Reconciler{Clock: clocktesting.NewFakePassiveClock(now)}

			if got := r.actor().callBootstrap(t.Context(), seen, "cp-1"); (got != nil) != tc.fails {
				t.Errorf("callBootstrap returned %v", got)
			}

			want := time.Time{}
			if tc.recorded {
				want = now
			}

			check.EqualIn(t, "the recorded call time", want, plane.historyOf(seen.machines[0]).bootstrap)

			if plane.retainMachines(nil); len(plane.histories) != 0 {
				t.Error("the record of a deleted Machine is kept")
			}
		})
	}
}

// Two managers may record etcd members for one Machine. A stale writer must not overwrite the other's record.
func TestStaleWriteDoesNotOverwriteTheEtcdMembersAnnotation(t *testing.T) {
	const first, both = "000000000000000a", "000000000000000a,000000000000000b"

	f := newFixture(t)
	f.settle()

	m := f.machines()[0]
	record := func(members string) {
		m.Annotations[controlplanev1.EtcdMembersAnnotation] = members
		f.Expect(f.store.Update(f.ctx, &m)).To(Succeed())
	}

	record(first)

	seen := &observation{controlPlane: f.controlPlane(), machines: []*machine{{object: m.DeepCopy(), stored: m.DeepCopy()}}}

	record(both)
	f.Expect(f.r.actor().recordMember(f.ctx, seen, controlplane.RecordMember{Machine: m.Name, Member: 12})).To(Satisfy(apierrors.IsConflict))
	f.Expect(f.machines()[0].Annotations).To(HaveKeyWithValue(controlplanev1.EtcdMembersAnnotation, both))
}
