// SPDX-License-Identifier: Apache-2.0

package taloscontrolplane

import (
	"errors"
	"fmt"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util/conditions"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/talos"
	"github.com/maesh-dev/ichor/internal/core/controlplane"
	"github.com/maesh-dev/ichor/test/framework/check"
)

// A NotReady Node makes its Machine unhealthy only once another Machine's Node is Ready. The test also checks which
// nodes count as shutting down, because that determines whether other operations may run.
func TestNotReadyNodeIsUnhealthyOnlyIfAnotherNodeIsReady(t *testing.T) {
	ready := func(*talos.Node) {}
	notReady := func(n *talos.Node) {
		n.Ready = false
		n.Unmet = []talos.Unmet{{Name: "nodeReady", Reason: "node is not ready"}}
	}
	booting := func(n *talos.Node) {
		n.Ready = false
		n.Stage = talos.StageBooting
	}
	rebooting := func(n *talos.Node) {
		n.Ready = false
		n.Stage = "rebooting"
	}
	unreachable := func(n *talos.Node) { *n = talos.Node{Err: errors.New("no answer")} }

	tests := map[string]struct {
		nodes []func(*talos.Node)
		// want lists, for each Machine, the status of its TalosHealthy condition, then "steady" if its node is known not to
		// be shutting down.
		want []string
	}{
		"all are ready":                         {[]func(*talos.Node){ready, ready}, []string{"True steady", "True steady"}},
		"none is ready":                         {[]func(*talos.Node){notReady, notReady, notReady}, []string{"True steady", "True steady", "True steady"}},
		"one is not ready":                      {[]func(*talos.Node){ready, notReady, ready}, []string{"True steady", "False steady", "True steady"}},
		"one is ready":                          {[]func(*talos.Node){notReady, ready}, []string{"False steady", "True steady"}},
		"the only one is not ready":             {[]func(*talos.Node){notReady}, []string{"True steady"}},
		"the possibly ready one is unreachable": {[]func(*talos.Node){notReady, unreachable}, []string{"True steady", "Unknown unsteady"}},
		"one is booting, and no other is up":    {[]func(*talos.Node){booting, notReady}, []string{"False steady", "True steady"}},
		"one is shutting down":                  {[]func(*talos.Node){rebooting, ready}, []string{"False unsteady", "True steady"}},
		"one reports no stage":                  {[]func(*talos.Node){func(n *talos.Node) { n.Stage = "" }}, []string{"True unsteady"}},
	}

	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			r := &Reconciler{GracePeriod: time.Minute}
			seen := &observation{controlPlane: planeWith(nil), plane: newMemory().of(types.NamespacedName{Name: "cp"}, "plane"), nodes: bootstrapStub{}}

			for i, change := range test.nodes {
				object := &clusterv1.Machine{ObjectMeta: metav1.ObjectMeta{Name: fmt.Sprintf("cp-%d", i), UID: types.UID(fmt.Sprint(i))}}
				node := healthyNode()
				change(&node)

				seen.machines = append(seen.machines, &machine{object: object, stored: object.DeepCopy()})
				seen.snapshot.Machines = append(seen.snapshot.Machines, controlplane.Machine{Name: object.Name, Ours: true})
				seen.plane.views[object.UID] = view{node: node}
			}

			seen.evaluateHealth(r.GracePeriod)

			var got []string

			for i, m := range seen.machines {
				steady := "unsteady"
				if seen.snapshot.Machines[i].Steady {
					steady = "steady"
				}

				got = append(got, string(conditions.Get(m.object, controlplanev1.MachineTalosHealthyCondition).Status)+" "+steady)
			}

			check.Equal(t, test.want, got)
		})
	}
}
