// SPDX-License-Identifier: Apache-2.0

package talosconfigpatch

import (
	"fmt"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	clocktesting "k8s.io/utils/clock/testing"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util/conditions"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	"sigs.k8s.io/controller-runtime/pkg/event"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	machineconfigv1alpha1 "github.com/maesh-dev/ichor/api/machineconfig/v1alpha1"
	"github.com/maesh-dev/ichor/internal/controller/inputs"
	"github.com/maesh-dev/ichor/internal/controller/launch"
	"github.com/maesh-dev/ichor/internal/controller/lru"
	"github.com/maesh-dev/ichor/internal/core/secrets"
	"github.com/maesh-dev/ichor/internal/core/version"
)

const settle = 5 * time.Second

// world is a test environment: a namespace on a fake client, with a Reconciler that has a fake clock.
type world struct {
	*WithT
	t      *testing.T
	client client.Client
	clock  *clocktesting.FakePassiveClock
	r      *Reconciler
}

func newWorld(t *testing.T, machines int, objects ...client.Object) *world {
	t.Helper()

	w := &world{WithT: NewWithT(t), t: t, clock: clocktesting.NewFakePassiveClock(time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC))}
	cluster := &clusterv1.Cluster{ObjectMeta: metav1.ObjectMeta{Namespace: "ns", Name: "c", UID: "c"}}
	cluster.Spec.ClusterNetwork.Pods.CIDRBlocks = []string{"10.244.0.0/16"}
	cluster.Spec.ClusterNetwork.Services.CIDRBlocks = []string{"10.96.0.0/12"}
	settings := &bootstrapv1.TalosClusterConfig{ObjectMeta: metav1.ObjectMeta{Namespace: "ns", Name: "c", UID: "cc"}}
	settings.Spec.ClusterName = "c"
	settings.Spec.Talos.Version = "v1.14.1"
	objects = append(objects, cluster, settings)

	for i := range machines {
		name := fmt.Sprintf("w-%04d", i)
		machine := &clusterv1.Machine{ObjectMeta: metav1.ObjectMeta{Namespace: "ns", Name: name, UID: types.UID(name)}}
		machine.Spec.ClusterName = "c"
		machine.Spec.Version = "v1.36.1"
		machine.Spec.Bootstrap.ConfigRef = clusterv1.ContractVersionedObjectReference{
			APIGroup: bootstrapv1.GroupVersion.Group, Kind: "TalosConfig", Name: name,
		}
		// Give each Machine its own labels, so that each needs a separate render.
		machine.Labels = map[string]string{"node.cluster.x-k8s.io/slot": name}
		objects = append(objects, machine, &bootstrapv1.TalosConfig{ObjectMeta: metav1.ObjectMeta{Namespace: "ns", Name: name, UID: types.UID(name)}})
	}

	w.client = fake.NewClientBuilder().WithScheme(launch.NewScheme(bootstrapv1.AddToScheme)).WithObjects(objects...).Build()
	w.r = &Reconciler{
		Client: w.client, Inputs: inputs.NewReader(w.client, w.client, w.client), Clock: w.clock, Settle: settle,
		results: lru.New[inputs.Fingerprint, groupResult](maxResults), windows: lru.New[string, *window](maxWindows),
		bundles: lru.New[version.Contract, *secrets.Bundle](maxPlaceholders),
	}

	return w
}

func sysctl(name, key string) *bootstrapv1.TalosConfigPatch {
	patch := &bootstrapv1.TalosConfigPatch{ObjectMeta: metav1.ObjectMeta{Namespace: "ns", Name: name, UID: types.UID(name), Generation: 1}}
	patch.Spec.ClusterName = "c"
	patch.Spec.Layer = bootstrapv1.PatchLayerCluster
	patch.Spec.Documents = []machineconfigv1alpha1.Document{{
		Kind: machineconfigv1alpha1.KindSysctlConfig, SysctlConfig: &machineconfigv1alpha1.SysctlConfig{Params: map[string]string{key: "1"}},
	}}

	return patch
}

// survey requests the result of rendering all machines in the namespace, as a reconcile of the patch does.
func (w *world) survey(patch *bootstrapv1.TalosConfigPatch) (*survey, time.Duration) {
	w.t.Helper()

	got, wait, err := w.r.survey(w.t.Context(), patch)
	w.Expect(err).NotTo(HaveOccurred())

	return got, wait
}

// All patches in a namespace share one survey, a pass that renders its machines. However much changes, a new survey
// runs only once the interval settle has passed. w.survey returns the current survey, or nil and the time to wait.
func TestPatchesInANamespaceShareOneRenderPass(t *testing.T) {
	a, b := sysctl("a", "kernel.a"), sysctl("b", "kernel.b")
	w := newWorld(t, 2, a, b)

	first, _ := w.survey(a)
	w.Expect(first.patches).To(HaveLen(2))

	second, wait := w.survey(b)
	w.Expect(second).To(BeIdenticalTo(first))
	w.Expect(wait).To(BeZero())

	// Make many changes, each of which enqueues both patches.
	for range 100 {
		_, err := w.r.all(t.Context(), &clusterv1.Machine{ObjectMeta: metav1.ObjectMeta{Namespace: "ns", Name: "w-0000"}})
		w.Expect(err).NotTo(HaveOccurred())
	}

	w.clock.SetTime(w.clock.Now().Add(settle - time.Second))

	for _, patch := range []*bootstrapv1.TalosConfigPatch{a, b} {
		got, wait := w.survey(patch)
		w.Expect(got).To(BeNil())
		w.Expect(wait).To(Equal(time.Second))
	}

	w.clock.SetTime(w.clock.Now().Add(time.Second))

	third, _ := w.survey(a)
	w.Expect(third).NotTo(BeIdenticalTo(first))

	fourth, _ := w.survey(b)
	w.Expect(fourth).To(BeIdenticalTo(third))

	// After maxAge the machines are rendered again, so that a change is eventually noticed even if no watch reported it.
	w.clock.SetTime(w.clock.Now().Add(maxAge))

	fifth, _ := w.survey(b)
	w.Expect(fifth).NotTo(BeIdenticalTo(third))
}

// Changes to related objects are batched for the interval settle, but an edited patch waits only for a fraction of it,
// so that its author gets prompt feedback. w.survey returns the evaluation of the namespace's patches, or the time to
// wait for it.
func TestChangedPatchIsEvaluatedWithoutTheBatchingDelay(t *testing.T) {
	a := sysctl("a", "kernel.a")
	w := newWorld(t, 1, a, sysctl("b", "kernel.b"))
	first, _ := w.survey(a)

	changed := a.DeepCopy()
	changed.Generation = 2
	w.Expect(w.client.Get(t.Context(), client.ObjectKeyFromObject(a), a)).To(Succeed())
	changed.ResourceVersion = a.ResourceVersion
	w.Expect(w.client.Update(t.Context(), changed)).To(Succeed())

	_, wait := w.survey(changed)
	w.Expect(wait).To(Equal(settle / editedPatchDivisor))

	w.clock.SetTime(w.clock.Now().Add(settle / editedPatchDivisor))

	second, wait := w.survey(changed)
	w.Expect(wait).To(BeZero())
	w.Expect(second).NotTo(BeIdenticalTo(first))
	w.Expect(second.patches["a"].parsed.Object().Generation).To(Equal(int64(2)))
}

// At most maxRendered (256) distinct configurations are rendered to check a patch. Here all 260 Machines differ, so the
// patch's status must report a partial check instead of claiming that all are valid.
func TestPatchStatusIsPartialWithTooManyDistinctMachines(t *testing.T) {
	a := sysctl("a", "kernel.a")
	w := newWorld(t, maxRendered+4, a)

	made, _ := w.survey(a)
	found := made.patches["a"]
	report(a, found, "", nil)

	says := func(conditionType string) string {
		condition := conditions.Get(a, conditionType)
		w.Expect(condition).NotTo(BeNil())

		return fmt.Sprintf("%s %s: %s", condition.Status, condition.Reason, condition.Message)
	}
	words := "The machines have 260 distinct configurations: only 256 of 260 machines (256 configurations) were checked"

	w.Expect(says("Valid")).To(Equal("Unknown NotAllRendered: " + words))
	w.Expect(says("Ready")).To(Equal("True Ready: " + words))
	w.Expect(says("Effective")).To(Equal("Unknown NotAllRendered: " + words))
	w.Expect(*a.Status.Machines.Selected).To(Equal(int32(maxRendered + 4)))
}

// The patch "broken" refers to a missing Secret, so none of the seven Machines renders. Even the patch "good" must then
// report that error once, with its source and the first five Machines, instead of a lack of machines.
func TestRenderFailureOnAllMachinesIsReported(t *testing.T) {
	broken := sysctl("broken", "kernel.a")
	broken.Spec.Documents = []machineconfigv1alpha1.Document{{
		Kind: machineconfigv1alpha1.KindWireguardConfig,
		WireguardConfig: &machineconfigv1alpha1.WireguardConfig{
			Name: "wg0", PrivateKeySecretRef: &machineconfigv1alpha1.SecretKeyReference{Name: "none", Key: "private"},
		},
	}}

	good := sysctl("good", "kernel.good")
	w := newWorld(t, 7, good, broken)

	made, _ := w.survey(good)
	report(good, made.patches["good"], "", nil)
	report(broken, made.patches["broken"], "", nil)

	const where = "Machine w-0000, Machine w-0001, Machine w-0002, Machine w-0003, Machine w-0004 and 2 more: "

	valid := conditions.Get(good, "Valid")
	w.Expect(valid.Reason).To(Equal("MachinesNotRendered"))
	w.Expect(valid.Message).To(HavePrefix(where + "Cluster layer: TalosConfigPatch broken spec.documents[0]"))
	w.Expect(valid.Message).NotTo(ContainSubstring("; "))
	w.Expect(conditions.Get(broken, "Valid").Message).To(Equal(valid.Message))

	effective := conditions.Get(good, "Effective")
	w.Expect(effective.Status).To(Equal(metav1.ConditionUnknown))
	w.Expect(effective.Message).To(Equal("7 of 7 machines fail to render; see the condition Valid"))
}

// The machine's TalosConfig sets kernel arguments, which config contract v1.13 supports and v1.14 does not. The patch's
// status reports a render error only once the machine is pinned to v1.14.
func TestPatchStatusUsesEachMachinesPinnedContract(t *testing.T) {
	a := sysctl("a", "kernel.a")
	w := newWorld(t, 1, a)

	config := &bootstrapv1.TalosConfig{}
	w.Expect(w.client.Get(t.Context(), client.ObjectKey{Namespace: "ns", Name: "w-0000"}, config)).To(Succeed())

	config.Spec.Install = bootstrapv1.InstallSpec{Disk: "/dev/sda", Image: "factory.talos.dev/metal-installer/x:v1.14.1", ExtraKernelArgs: []string{"quiet"}}
	config.Status.ConfigContract = "v1.13"
	w.Expect(w.client.Update(t.Context(), config)).To(Succeed())

	made, _ := w.survey(a)
	w.Expect(made.patches["a"].foreign.String()).To(BeEmpty())

	before := config.DeepCopy()
	config.Status.ConfigContract = "v1.14"
	w.Expect(w.client.Update(t.Context(), config)).To(Succeed())
	w.Expect(configChanged().Update(event.UpdateEvent{ObjectOld: before, ObjectNew: config})).To(BeTrue())

	_, err := w.r.all(t.Context(), config)
	w.Expect(err).NotTo(HaveOccurred())
	w.clock.SetTime(w.clock.Now().Add(settle))

	made, _ = w.survey(a)
	w.Expect(made.patches["a"].foreign.String()).To(ContainSubstring("config contract v1.14 does not support kernel arguments"))
}

// A patch counts as applied on a joined Machine that runs its current generation. The Machine's RunningInputsAnnotation
// tells which generation that is. Without the annotation, the Machine is assumed to run its bootstrap config. join
// takes the Machine's name and that annotation.
func TestPatchCountsAsAppliedOnlyOnNodesThatRunIt(t *testing.T) {
	a := sysctl("a", "kernel.a")
	w := newWorld(t, 3, a)

	applied := func() int32 {
		_, err := w.r.all(t.Context(), a)
		w.Expect(err).NotTo(HaveOccurred())
		w.clock.SetTime(w.clock.Now().Add(settle))

		made, _ := w.survey(a)

		return made.patches["a"].applied
	}

	// Record that two machines were rendered with the patch's current generation, 1, and the third with a different generation.
	for i, generation := range []int64{1, 1, 7} {
		config := &bootstrapv1.TalosConfig{}
		w.Expect(w.client.Get(t.Context(), client.ObjectKey{Namespace: "ns", Name: fmt.Sprintf("w-%04d", i)}, config)).To(Succeed())

		config.Status.Inputs = []bootstrapv1.RenderedInput{{Kind: "TalosConfigPatch", Name: "a", Layer: "Cluster", Generation: &generation}}
		w.Expect(w.client.Update(t.Context(), config)).To(Succeed())
	}

	w.Expect(applied()).To(BeZero(), "none has joined")

	join := func(name string, note string) {
		machine := &clusterv1.Machine{}
		w.Expect(w.client.Get(t.Context(), client.ObjectKey{Namespace: "ns", Name: name}, machine)).To(Succeed())

		before := machine.DeepCopy()
		machine.Status.NodeRef.Name = name

		if note != "" {
			metav1.SetMetaDataAnnotation(&machine.ObjectMeta, bootstrapv1.RunningInputsAnnotation, note)
		}

		w.Expect(w.client.Update(t.Context(), machine)).To(Succeed())
		w.Expect(changed().Update(event.UpdateEvent{ObjectOld: before, ObjectNew: machine})).To(BeTrue())
	}

	join("w-0000", "")
	join("w-0002", "")
	w.Expect(applied()).To(BeEquivalentTo(1))

	join("w-0001", `[{"kind":"TalosConfigPatch","name":"a","generation":7,"layer":"Cluster"}]`)
	w.Expect(applied()).To(BeEquivalentTo(1), "it was given another config since")

	join("w-0002", `[{"kind":"TalosConfigPatch","name":"a","generation":1,"layer":"Cluster"}]`)
	w.Expect(applied()).To(BeEquivalentTo(2))

	// If the TalosConfig has the same name as the patch, the Machine's RunningInputsAnnotation may omit the patch's name.
	machine := &clusterv1.Machine{}
	w.Expect(w.client.Get(t.Context(), client.ObjectKey{Namespace: "ns", Name: "w-0000"}, machine)).To(Succeed())
	machine.Spec.Bootstrap.ConfigRef.Name = "a"
	metav1.SetMetaDataAnnotation(&machine.ObjectMeta, bootstrapv1.RunningInputsAnnotation, `[{"kind":"TalosConfigPatch","generation":1,"layer":"Cluster"}]`)
	w.Expect(w.client.Update(t.Context(), machine)).To(Succeed())

	pass := &pass{client: w.r.Client, running: map[string]map[string]int64{}}
	w.Expect(pass.runningGenerations(t.Context(), machine)).To(HaveKeyWithValue("a", BeEquivalentTo(1)))
}
