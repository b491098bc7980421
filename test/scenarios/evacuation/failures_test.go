// SPDX-License-Identifier: Apache-2.0

package evacuation_test

import (
	"strings"
	"sync/atomic"
	"testing"

	. "github.com/onsi/gomega"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/cli"
	"github.com/maesh-dev/ichor/test/framework/installation"
	"github.com/maesh-dev/ichor/test/framework/scenario"
	"github.com/maesh-dev/ichor/test/framework/tier"
	"github.com/maesh-dev/ichor/test/sim/longhornsim/model"
)

// threeWorkers creates the workers w1, w2 and w3. Each holds the only replica of a volume that is named after it.
func threeWorkers(t *testing.T) *env {
	e := newEnv(t)
	e.Create(workerStorage(), withControlPlane(1), workers("w1", "w2", "w3"))
	cp, w := e.joined(4)
	e.installLonghorn(true, w...)

	for _, name := range w {
		e.must(e.longhorn.Create(e.Ctx, volume(name, name).AttachedTo(cp[0])))
	}

	return e
}

// serveEngines makes Longhorn unreadable if served is "false".
func (e *env) serveEngines(served string) {
	e.must(e.longhorn.Client().Patch(e.Ctx, &apiextensionsv1.CustomResourceDefinition{ObjectMeta: metav1.ObjectMeta{Name: "engines.longhorn.io"}},
		client.RawPatch(types.JSONPatchType, []byte(`[{"op":"replace","path":"/spec/versions/0/served","value":`+served+`}]`))))
}

// Each of three workers holds the only replica of a volume, which must move before its Machine is deleted. Each step
// delays that in another way. e.evacuation waits for the status, reason and message of the Machine's condition, and
// e.untouched checks that no eviction is requested for the node.
func TestObstaclesAndQueuedDeletionsDelayAnEvacuation(t *testing.T) {
	tier.OnlyLong(t) // CI has the story of the same name.

	t.Parallel()
	e := threeWorkers(t)

	e.longhorn.StallRebuilds(true)

	e.Step("unreadable Longhorn blocks", func() {
		e.serveEngines("false")
		e.storageStatus("StorageSafe", "Unknown LonghornUnreadable")
		e.StartDeletion(&clusterv1.Machine{}, "w1")
		e.evacuation("w1", "Unknown StorageUnknown: Cannot read Longhorn.*Engine.longhorn.io")
		e.untouched("w1")
		e.serveEngines("true")
		e.evacuation("w1", "False Evacuating")
	})

	e.Step("a second deletion queues", func() {
		e.StartDeletion(&clusterv1.Machine{}, "w2")
		e.evacuation("w2", "False WaitingForDisruptionLease: .*held by w1 .position 1")
		e.untouched("w2")
	})

	e.Step("an evacuation that becomes infeasible is undone", func() {
		e.must(e.longhorn.SetSetting(e.Ctx, model.SettingConcurrentRebuildPerNode, "0"))
		e.evacuation("w1", "False EvacuationBlocked: .*concurrent-replica-rebuild-per-node-limit")
		e.untouched("w1")
	})

	e.Step("the pre-terminate hook evacuates by itself", func() {
		machine := &clusterv1.Machine{}
		e.Patch(machine, "w2", func() {
			machine.Annotations[clusterv1.ExcludeNodeDrainingAnnotation] = ""
			delete(machine.Annotations, controlplanev1.StoragePreDrainHookAnnotation)
		})
		e.condition(machine, "w2", "Deleting", "True WaitingForPreTerminateHook")
		e.must(e.longhorn.SetSetting(e.Ctx, model.SettingConcurrentRebuildPerNode, "5"))
		e.longhorn.StallRebuilds(false)
		e.gone("w1", "w2")
	})

	e.finish()
}

func TestManagerKilledAtEachStepCompletesTheEvacuation(t *testing.T) {
	tier.OnlyLong(t) // CI has the story of the same name.

	e := threeWorkers(t)
	done := func() bool {
		_, err := e.machine("w1")

		return apierrors.IsNotFound(err) && len(e.lease()) == 0
	}

	e.must(e.StopControlPlane())
	e.StartDeletion(&clusterv1.Machine{}, "w1")

	// Each manager is killed at its first write to the disruption lease or to the Machine: in turns before the write and
	// before its reply.
	var kills atomic.Int32

	manager := e.Intercept(installation.ControlPlane, func(request scenario.Request) scenario.Fate {
		toMachine := strings.HasPrefix(request.Resource, "machines") && request.Name == "w1"
		toLease := request.Resource == "configmaps" && (request.Name == "" || strings.HasSuffix(request.Name, "-disruption-lease"))
		afterWrite := kills.Load()%2 == 1

		if request.Writes() && (toMachine || toLease) && request.Answered() == afterWrite {
			kills.Add(1)

			return scenario.Kill
		}

		return scenario.Pass
	})

	for ; !done(); manager.Restart() {
		e.Expect(kills.Load()).To(BeNumerically("<", 60), "the deletion makes no progress")
		e.Eventually(func() bool { return manager.Dead() || done() }).Should(BeTrue())
	}

	// Acquiring and releasing the disruption lease, and writing the condition and two hooks, take at least five writes.
	// The manager is killed twice for each.
	e.Expect(kills.Load()).To(BeNumerically(">=", 10))
	manager.Release()
	e.finish()
}

func TestStorageHooksDoNotBlockMachineDeletionIfLonghornIsNotInstalled(t *testing.T) {
	e := newEnv(t)
	hooked := HaveField("Annotations", HaveKey(controlplanev1.StoragePreTerminateHookAnnotation))

	e.Create(withControlPlane(1).InMemory(), workers("w1", "w2", "w3"))
	e.joined(4)
	e.Expect(e.Machines(4)).NotTo(ContainElement(hooked))

	e.Step("existing Machines get hooks, which do not hold a deletion", func() {
		e.Create(workerStorage())
		e.storageStatus("DisksReady", "Unknown LonghornNotInstalled")
		e.Eventually(func() []clusterv1.Machine { return e.Machines(4) }).Should(ContainElements(hooked, hooked, hooked))
		e.Delete(&clusterv1.Machine{}, "w1")
	})

	e.Step("uninstall-hooks releases Machines without a manager", func() {
		uninstall := func(flags ...string) int {
			_, exit := e.Ichor(append([]string{"uninstall-hooks"}, flags...)...)

			return exit
		}

		defer e.uninstallControlPlane()()

		e.Expect([]int{uninstall("--dry-run"), uninstall("--cluster", "other")}).To(HaveEach(cli.ExitFine))
		e.Expect(e.machine("w3")).To(hooked)

		e.StartDeletion(&clusterv1.Machine{}, "w2")
		e.Expect(uninstall()).To(Equal(cli.ExitFindings))
		e.Expect(e.machine("w2")).To(hooked)
		e.Expect(uninstall("--include-deleting")).To(Equal(cli.ExitFine))
		e.gone("w2")
		e.Expect(e.Machines(2)).NotTo(ContainElement(HaveField("Annotations", HaveKey(ContainSubstring("delete.hook")))))
		e.DeleteCluster()
	})
}

// uninstallControlPlane removes the manager and its webhooks, as clusterctl delete does. It returns what undoes that.
func (e *env) uninstallControlPlane() (reinstall func()) {
	e.must(e.StopControlPlane())

	var removed []unstructured.Unstructured

	kind := schema.GroupVersion{Group: "admissionregistration.k8s.io", Version: "v1"}.WithKind
	for _, each := range e.Export(kind("ValidatingWebhookConfiguration"), kind("MutatingWebhookConfiguration")) {
		if strings.HasPrefix(each.GetName(), "ichor-controlplane") {
			e.must(e.Client.Delete(e.Ctx, each.DeepCopy()))
			removed = append(removed, each)
		}
	}

	e.Expect(removed).NotTo(BeEmpty())

	return func() {
		for _, each := range removed {
			each.SetResourceVersion("")
			each.SetUID("")
			e.must(e.Client.Create(e.Ctx, &each))
		}

		e.must(e.StartControlPlane(e.Ctx))
	}
}
