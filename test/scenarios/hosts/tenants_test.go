// SPDX-License-Identifier: Apache-2.0

package hosts_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util/conditions"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
	machineconfigv1alpha1 "github.com/maesh-dev/ichor/api/machineconfig/v1alpha1"
	"github.com/maesh-dev/ichor/test/framework/builder"
	"github.com/maesh-dev/ichor/test/framework/scenario"
	"github.com/maesh-dev/ichor/test/framework/site"
	"github.com/maesh-dev/ichor/test/framework/tenant"
	"github.com/maesh-dev/ichor/test/framework/tier"
	infrav1 "github.com/maesh-dev/ichor/test/sim/infrastructure/api/v1alpha1"
	"github.com/maesh-dev/ichor/test/sim/longhornsim"
)

// Two teams share the managers from separate namespaces. The noisy one supplies conflicting, oversized and slow inputs,
// each of which must only be reported on its own objects. Meanwhile the quiet one must be able to change its config and
// replace a worker, and none of its watched conditions may turn false.
func TestOneTeamWorksWhileAnotherBringsOversizedAndSlowInputs(t *testing.T) {
	tier.OnlyReal(t)

	const worker, spare = "c-worker-1", "spare"

	noisy := site.New(t, suite)
	t.Cleanup(func() { forgetHosts(noisy) })
	noisy.Create(builder.Cluster(cluster).ControlPlane(builder.ControlPlane(cluster, "cp", 1)), builder.Machine(cluster, "w"))

	quiet := newLab(t, infrav1.FidelityInMemory)
	quiet.create(1, 1)
	noisy.UpToDate(2)

	turnedFalse := quiet.watchConditions()

	noisy.Step("repeat the other team's addresses", func() {
		for name, node := range quiet.nodes {
			twin := "twin-" + name
			noisy.Create(builder.These{builder.Host(twin, node.Address())})
			noisy.AwaitCondition(&infrastructurev1.TalosHost{}, twin, infrastructurev1.ReadyCondition, metav1.ConditionFalse, "another namespace")
			noisy.Expect(scenario.Describe(noisy.Host(twin))).NotTo(ContainSubstring(quiet.Namespace))
		}
	})
	noisy.Step("a gate over more than one response holds", func() {
		gate, err := tenant.CreateLargeDaemonSets(noisy.Ctx, noisy.Workload(), tier.Pick(20, 150))
		noisy.Expect(err).NotTo(HaveOccurred())

		tcp := &controlplanev1.TalosControlPlane{}
		noisy.Patch(tcp, "cp", func() { tcp.Spec.NodeOperations.Gates = []controlplanev1.Gate{gate} })
		noisy.Request("w", "reboot", "1")
		noisy.Eventually(noisy.Summary).Should(HaveField("Message", ContainSubstring(gate.Message)))
	})
	noisy.Step("a ticket with a long name is reported", func() {
		nodes := []string{"w", noisy.ControlPlaneMachines()[0].Name}
		longhorn := noisy.StartLonghorn(nil, nodes...)
		t.Cleanup(func() { noisy.Expect(longhorn.Stop()).To(Succeed()) })

		volume := longhornsim.NewVolume("v").Size(256<<20, 64<<20).On(nodes...).AttachedByAPI("\x1b[2J"+strings.Repeat("x", 50_000), "w")
		noisy.Expect(longhorn.Create(noisy.Ctx, volume)).To(Succeed())
		noisy.Create(builder.These{scenario.LonghornStorage()})
		noisy.AwaitCondition(&bootstrapv1.TalosStorage{}, "longhorn", bootstrapv1.StorageSafeCondition, metav1.ConditionFalse)
		noisy.Eventually(func() string { return fmt.Sprint(scenario.Get(noisy, "longhorn", &bootstrapv1.TalosStorage{}).Status) }).
			Should(And(ContainSubstring("xxx"), Not(ContainSubstring("\x1b"))))
	})
	noisy.Step("patches that would expand are reported", func() {
		noisy.Request("w", "reboot", "")
		noisy.Create(tenant.RepeatedReference(cluster, bootstrapv1.MachineRoleWorker), tenant.Aliases(cluster, bootstrapv1.MachineRoleControlPlane))
		noisy.Eventually(func() string { out, _ := noisy.Ichor("plan", "-o", "json"); return out }).
			Should(And(ContainSubstring("add up to 57600000 bytes"), ContainSubstring("aliases expand to more than the limit")))
	})

	silent, stop := tenant.SilentFactory()
	defer stop()

	noisy.Create(silent)

	quiet.Step("a TalosClusterConfig gets its status before those that wait for the factory", func() {
		config := &bootstrapv1.TalosClusterConfig{ObjectMeta: metav1.ObjectMeta{Name: "next"}}
		config.Spec.ClusterName = "next"

		quiet.Create(builder.These{config})
		quiet.Eventually(func() []metav1.Condition { return scenario.Get(quiet, "next", config).Status.Conditions }).ShouldNot(BeEmpty())

		last := scenario.Get(noisy, silent[len(silent)/2].GetName(), &bootstrapv1.TalosClusterConfig{})
		quiet.Expect(conditions.Has(last, bootstrapv1.SchematicsRegisteredCondition)).To(BeFalse())
	})
	quiet.Step("change the config", func() {
		sysctl := machineconfigv1alpha1.Document{Kind: "Config", Config: &machineconfigv1alpha1.Config{
			Machine: &machineconfigv1alpha1.V1alpha1MachineConfig{Sysctls: map[string]string{"vm.max_map_count": "262145"}},
		}}

		quiet.Create(builder.Patch(cluster, "sysctl", sysctl).Role(bootstrapv1.MachineRoleWorker))
		quiet.Eventually(func() string { return string(quiet.nodes[worker].Config()) }).Should(ContainSubstring("262145"))
		quiet.UpToDate(2)
	})
	quiet.Step("replace the worker", func() {
		quiet.addHost(spare)
		quiet.editHost(spare, func(host *infrastructurev1.TalosHost) {
			host.Labels = quiet.Host(worker).Labels
			host.Spec.Values = quiet.Host(worker).Spec.Values
		})
		quiet.HostIs(spare, available, infrastructurev1.AvailableReason)

		old := quiet.MachineOn(worker)
		quiet.Delete(&clusterv1.Machine{}, old)
		quiet.Gone(&clusterv1.Machine{}, old)
		quiet.UpToDate(2)
		quiet.Expect(quiet.nodes[worker].CallCount("Reset")).To(Equal(1))
	})

	quiet.Expect(turnedFalse()).To(Succeed())
}

// watchConditions polls the summary conditions of the control plane and its settings. The result ends that, and returns
// the first that was not true.
func (l *lab) watchConditions() func() error {
	const host = "c-cp-1"

	watched := []struct {
		object          scenario.ConditionObject
		name, condition string
	}{
		{&infrastructurev1.TalosHost{}, host, infrastructurev1.ReadyCondition},
		{&clusterv1.Machine{}, l.MachineOn(host), clusterv1.MachineReadyCondition},
		{&controlplanev1.TalosControlPlane{}, l.ControlPlane().Name, clusterv1.AvailableCondition},
		{&bootstrapv1.TalosClusterConfig{}, cluster, bootstrapv1.TalosClusterConfigReadyCondition},
	}

	for _, w := range watched {
		l.AwaitCondition(w.object, w.name, w.condition, metav1.ConditionTrue)
	}

	ctx, cancel := context.WithCancel(l.Ctx)
	l.T.Cleanup(cancel)

	result := make(chan error, 1)

	go func() {
		var found error

		_ = wait.PollUntilContextCancel(ctx, 200*time.Millisecond, true, func(ctx context.Context) (bool, error) { // It ends by cancellation.
			for _, w := range watched {
				if l.Client.Get(ctx, l.Key(w.name), w.object) == nil && !conditions.IsTrue(w.object, w.condition) {
					found = fmt.Errorf("%s of %s is not true: %s", w.condition, w.name, scenario.Describe(w.object))
				}
			}

			return found != nil, nil
		})

		result <- found
	}()

	return func() error {
		cancel()

		return <-result
	}
}
