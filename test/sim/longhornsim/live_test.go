// SPDX-License-Identifier: Apache-2.0

package longhornsim_test

import (
	"fmt"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/maesh-dev/ichor/test/sim/longhornsim"
	lh "github.com/maesh-dev/ichor/test/sim/longhornsim/api/v1beta2"
	"github.com/maesh-dev/ichor/test/sim/longhornsim/model"
)

// Other tests step the simulator by hand, but by default it must run like a controller. Requesting the eviction of node
// a through the API must be enough to move that node's replica to c. s.on returns the nodes with a volume's replicas.
func TestSimulatorReactsToAPIChangesWithoutManualSettleCalls(t *testing.T) {
	t.Parallel()

	s := &subject{WithT: NewWithT(t), ctx: t.Context()}
	s.Sim = start(t, longhornsim.Options{Pace: model.Pace{RebuildBytes: 10 << 30}})
	s.addNodes("a b c")
	s.create(longhornsim.NewVolume("data").On("a", "b").AttachedTo("b"))

	s.Expect(s.Client().Patch(s.ctx, s.node("a"), client.RawPatch(types.MergePatchType, []byte(requestEviction)))).To(Succeed())
	s.Eventually(s.on, wait, "100ms").WithArguments("data").Should(ConsistOf("b", "c"))
	s.Expect(s.Violations()).To(BeEmpty())
}

// A reconcile of the simulator (settle) with nothing to do must change no resource version, or tests could not detect a
// steady state. It must still react to a later eviction of node b.
func TestIdleReconcileWritesNothing(t *testing.T) {
	t.Parallel()

	s := newSubject(t, claim{})
	s.create(longhornsim.NewVolume("data").On("a", "b").AttachedTo("a"), longhornsim.NewVolume("idle").On("b", "c"))
	s.settle()

	before := versions(s)
	s.settle()
	s.Expect(versions(s)).To(Equal(before), "a Sim that has nothing to do writes")

	s.evict("b")
	s.advance(time.Minute)
	s.Expect(s.on("data")).NotTo(ContainElement("b"))
	s.Expect(s.on("idle")).NotTo(ContainElement("b"))
}

// versions returns the resource versions of everything that the Sim writes.
func versions(s *subject) map[string]string {
	all := map[string]string{}

	for _, list := range []client.ObjectList{
		&lh.NodeList{}, &lh.VolumeList{}, &lh.EngineList{}, &lh.ReplicaList{}, &lh.InstanceManagerList{}, &lh.VolumeAttachmentList{},
		&corev1.PodList{},
	} {
		s.Expect(s.Client().List(s.ctx, list, client.InNamespace(s.Namespace()))).To(Succeed())

		for _, object := range objectsOf(list) {
			all[fmt.Sprintf("%T %s", object, object.GetName())] = object.GetResourceVersion()
		}
	}

	var budgets policyv1.PodDisruptionBudgetList
	s.Expect(s.Client().List(s.ctx, &budgets, client.InNamespace(s.Namespace()))).To(Succeed())

	for _, budget := range budgets.Items {
		all["budget "+budget.Name] = string(budget.UID) // its status is written by another controller
	}

	return all
}

func objectsOf(list client.ObjectList) []client.Object {
	var objects []client.Object

	_ = meta.EachListItem(list, func(object runtime.Object) error {
		objects = append(objects, object.(client.Object)) //nolint:forcetypeassert // the lists are of objects

		return nil
	})

	return objects
}
