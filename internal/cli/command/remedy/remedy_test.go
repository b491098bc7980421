// SPDX-License-Identifier: Apache-2.0

package remedy_test

import (
	"testing"

	. "github.com/onsi/gomega"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/cli/command/remedy"
	"github.com/maesh-dev/ichor/internal/cli/load/input"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/schedule"
	"github.com/maesh-dev/ichor/internal/core/storage/volumes"
	"github.com/maesh-dev/ichor/test/framework/plantest"
)

var beRejected = BeAssignableToTypeOf(&remedy.RejectedError{})

func newTarget(objects ...client.Object) *remedy.Cluster {
	meta := metav1.ObjectMeta{Namespace: "team", Name: "c"}
	target := &remedy.Cluster{Cluster: &clusterv1.Cluster{ObjectMeta: meta}, ControlPlane: &controlplanev1.TalosControlPlane{ObjectMeta: meta}}
	target.Cluster.Spec.ControlPlaneRef.Name = meta.Name
	target.Client = fake.NewClientBuilder().WithScheme(input.NewScheme()).WithObjects(target.Cluster, target.ControlPlane).WithObjects(objects...).Build()

	return target
}

// insist keeps a change that Ichor would take back, so it must not act on a mistyped ID or another cluster's. It
// rejects every ID until the plan offers one, then accepts only that one and records it on the control plane.
func TestInsistAcceptsOnlyTheIDOfTheClustersFailedChange(t *testing.T) {
	g := NewWithT(t)
	ctx := t.Context()
	target := newTarget()
	rejects := func(ids ...string) {
		for _, id := range ids {
			_, err := target.Insist(ctx, id)
			g.Expect(err).To(And(beRejected, MatchError(ContainSubstring("Cluster team/c"))))
			g.Expect(target.ControlPlane.Annotations).To(BeEmpty())
		}
	}

	rejects("0123456789abcdef", "")

	g.Expect(plantest.Store(ctx, target.Client, target.Cluster, schedule.Plan{Summary: schedule.Summary{InsistID: "1f"}})).To(Succeed())
	rejects("0123456789abcdef", "")

	g.Expect(target.Insist(ctx, "1f")).To(ContainSubstring("Cluster team/c"))
	g.Expect(target.ControlPlane.Annotations).To(HaveKeyWithValue(controlplanev1.InsistAnnotation, "1f"))
}

// AcceptDisks takes volume UUIDs, and accepts one only if the Machine has recorded it or the Machine's row in the plan
// offers it. Machine w2 has neither, so every request for it is rejected.
func TestAcceptDisksAcceptsOnlyVolumesOfTheMachine(t *testing.T) {
	machine := func(name string, annotations map[string]string) *clusterv1.Machine {
		return &clusterv1.Machine{ObjectMeta: metav1.ObjectMeta{
			Namespace: "team", Name: name, Labels: map[string]string{clusterv1.ClusterNameLabel: "c"}, Annotations: annotations,
		}}
	}

	g := NewWithT(t)
	ctx := t.Context()
	target := newTarget(machine("w1", map[string]string{controlplanev1.VolumesAnnotation: `[{"id": "u-a", "uuid": "recorded"}]`}), machine("w2", nil))
	row := schedule.Row{Machine: "w1", Blocker: nodeops.Blocker{Message: volumes.Known{{UUID: "other"}, {UUID: "offered"}}.HowToMove("w1")}}
	g.Expect(plantest.Store(ctx, target.Client, target.Cluster, schedule.Plan{Nodes: []schedule.Row{row}})).To(Succeed())

	g.Expect(target.AcceptDisks(ctx, "w1", nil)).To(HavePrefix("Requested"))
	g.Expect(target.AcceptDisks(ctx, "w1", []string{"recorded", "offered"})).To(HavePrefix("Allowed"))
	g.Expect(target.AcceptDisks(ctx, "w1", []string{"recorded", "typo"})).Error().To(beRejected)
	g.Expect(target.AcceptDisks(ctx, "w2", []string{"offered"})).Error().To(beRejected)
	g.Expect(target.AcceptDisks(ctx, "w2", nil)).Error().To(beRejected)
}
