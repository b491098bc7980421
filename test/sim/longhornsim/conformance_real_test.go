// SPDX-License-Identifier: Apache-2.0

package longhornsim_test

import (
	"context"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/tools/clientcmd"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/maesh-dev/ichor/test/sim/longhornsim"
	lh "github.com/maesh-dev/ichor/test/sim/longhornsim/api/v1beta2"
	"github.com/maesh-dev/ichor/test/sim/longhornsim/model"
)

// realKubeconfig names the variable with the kubeconfig of a cluster that runs Longhorn.
const realKubeconfig = "ICHOR_CONFORMANCE_LONGHORN_KUBECONFIG"

// installation is a simulated Longhorn, or a real one if Sim is nil.
type installation struct {
	*longhornsim.Sim

	real client.Client
}

func (i installation) Client() client.Client {
	if i.Sim == nil {
		return i.real
	}

	return i.Sim.Client()
}

func (i installation) Namespace() string {
	if i.Sim == nil {
		return longhornsim.DefaultNamespace
	}

	return i.Sim.Namespace()
}

// The portable cases describe behavior of Longhorn that Ichor relies on, and can run on either a real installation or
// the simulator. Running them on a real one verifies that they are true. That cluster must have no volumes.
func TestRealLonghornPassesThePortableConformanceCases(t *testing.T) {
	if os.Getenv(realKubeconfig) == "" {
		t.Skipf("set %s to test a real Longhorn", realKubeconfig)
	}

	g := NewWithT(t)
	config, err := clientcmd.BuildConfigFromFlags("", os.Getenv(realKubeconfig))
	g.Expect(err).NotTo(HaveOccurred())

	c, err := client.New(config, client.Options{Scheme: longhornsim.NewScheme()})
	g.Expect(err).NotTo(HaveOccurred())

	volumes := &lh.VolumeList{}
	g.Expect(c.List(t.Context(), volumes)).To(Succeed())
	g.Expect(len(volumes.Items)).To(BeZero(), "the cases stop Longhorn's managers and evict nodes, so the cluster must have no volumes")

	runPortable(t, installation{real: c}, nil)
}

// The portable cases describe behavior of Longhorn that Ichor relies on, and can run on either a real installation or
// the simulator. Here the simulator has realistic delays, and its clock advances by 2 s whenever a case waits.
func TestSimulatorPassesThePortableConformanceCases(t *testing.T) {
	t.Parallel()

	s := newSubject(t, claim{pace: model.Pace{Attach: 5 * time.Second, EnginePoll: 5 * time.Second, EvictionStart: 20 * time.Second}})
	runPortable(t, s.installation, func() error { return s.Advance(t.Context(), 2*time.Second) })
}

// portable is a subject that is used only through its API, and that may take any time to react.
type portable struct {
	*subject

	// tick lets simulated time pass. It is nil for a real Longhorn.
	tick func() error

	// nodes are the names of the nodes that have a disk.
	nodes []string
}

// runPortable runs the cases one after the other on the same Longhorn.
func runPortable(t *testing.T, i installation, tick func() error) {
	for _, c := range portableClaims {
		t.Run(strings.ReplaceAll(c.behavior, " ", "_"), func(t *testing.T) {
			p := portable{subject: &subject{WithT: NewWithT(t), installation: i, ctx: context.WithoutCancel(t.Context())}, tick: tick}

			nodes := &lh.NodeList{}
			p.Expect(p.Client().List(p.ctx, nodes, client.InNamespace(p.Namespace()))).To(Succeed())

			for _, n := range nodes.Items {
				if n.Spec.AllowScheduling && len(n.Spec.Disks) == 1 {
					p.nodes = append(p.nodes, n.Name)
				}
			}

			p.Expect(len(p.nodes)).To(BeNumerically(">=", 3), "schedulable nodes with one disk")
			t.Cleanup(p.reset)
			t.Log("Source:", c.source)
			c.check(p)
		})
	}
}

func (p portable) reset() {
	p.setManagersRunning(true)

	for _, name := range p.nodes {
		p.merge(&lh.Node{}, name, `{"spec":{"allowScheduling":true,"evictionRequested":false}}`)
	}

	volume := &lh.Volume{ObjectMeta: metav1.ObjectMeta{Namespace: p.Namespace(), Name: testVolume}}
	p.Expect(client.IgnoreNotFound(p.Client().Delete(p.ctx, volume))).To(Succeed())
	p.await(func() error { return p.Client().Get(p.ctx, client.ObjectKeyFromObject(volume), volume) }).Should(MatchError(ContainSubstring("not found")))
	p.await(p.placement).Should(BeEmpty())
}

// await polls a function of the objects while time passes.
func (p portable) await(actual any) AsyncAssertion {
	return p.Eventually(p.ticking(actual)).WithTimeout(wait).WithPolling(p.period())
}

// remains requires that a function of the objects keeps matching for a minute.
func (p portable) remains(actual any, matcher OmegaMatcher) {
	p.Eventually(p.ticking(actual)).WithTimeout(wait).WithPolling(p.period()).MustPassRepeatedly(30).Should(matcher)
}

func (p portable) period() time.Duration {
	if p.tick == nil {
		return 2 * time.Second
	}

	return time.Millisecond
}

func (p portable) ticking(actual any) any {
	function := reflect.ValueOf(actual)

	return reflect.MakeFunc(function.Type(), func(arguments []reflect.Value) []reflect.Value {
		if p.tick != nil {
			p.Expect(p.tick()).To(Succeed())
		}

		return function.Call(arguments)
	}).Interface()
}

func (p portable) tryMerge(object client.Object, name, patch string) error {
	object.SetNamespace(p.Namespace())
	object.SetName(name)

	return p.Client().Patch(p.ctx, object, client.RawPatch(types.MergePatchType, []byte(patch)))
}

// merge retries, because the webhook rejects changes while managers start or disks are synced.
func (p portable) merge(object client.Object, name, patch string) {
	p.await(func() error { return p.tryMerge(object, name, patch) }).Should(Succeed())
}

func (p portable) mergeNodeStatus(name, patch string) {
	node := &lh.Node{ObjectMeta: metav1.ObjectMeta{Namespace: p.Namespace(), Name: name}}
	p.Expect(p.Client().Status().Patch(p.ctx, node, client.RawPatch(types.MergePatchType, []byte(patch)))).To(Succeed())
}

func (p portable) setManagersRunning(running bool) {
	if p.Sim != nil {
		p.faults(func(f *model.Faults) {
			for _, node := range p.nodes {
				f.ManagerMissing[node] = !running
			}
		})
	} else {
		selector := map[bool]string{true: "null", false: `"true"`}[running]
		p.merge(&appsv1.DaemonSet{}, model.ManagerApp, `{"spec":{"template":{"spec":{"nodeSelector":{"example.com/no-such-node":`+selector+`}}}}}`)
	}

	if running {
		p.await(p.managerNodes).Should(ContainElements(p.nodes))
	} else {
		p.await(p.managerNodes).Should(BeEmpty())
	}
}

func (p portable) managerNodes() (nodes []string) {
	pods := &corev1.PodList{}
	p.Expect(p.Client().List(p.ctx, pods, client.InNamespace(p.Namespace()), client.MatchingLabels{"app": model.ManagerApp})).To(Succeed())

	for _, pod := range pods.Items {
		nodes = append(nodes, pod.Spec.NodeName)
	}

	return nodes
}

// provision creates the test volume with two replicas, and returns their nodes and one without a replica.
func (p portable) provision() (first, second, other string) {
	volume := &unstructured.Unstructured{Object: map[string]any{"spec": map[string]any{
		"size": "67108864", "numberOfReplicas": int64(2), "frontend": "blockdev", "dataEngine": "v1", "offlineRebuilding": lh.Ignored,
	}}}
	volume.SetGroupVersionKind(lh.GroupVersion.WithKind("Volume"))
	volume.SetNamespace(p.Namespace())
	volume.SetName(testVolume)

	p.await(func() error { return p.Client().Create(p.ctx, volume) }).Should(Succeed())
	p.await(p.placement).Should(HaveExactElements(Not(BeEmpty()), Not(BeEmpty())))
	p.await(p.status).Should(Equal("detached unknown"))

	on := p.placement()

	return on[0], on[1], p.nodes[slices.IndexFunc(p.nodes, func(node string) bool { return !slices.Contains(on, node) })]
}

// provisionUsed is provision for a volume that was attached once.
func (p portable) provisionUsed() (first, second, other string) {
	first, second, other = p.provision()
	p.attach(first)
	p.await(p.status).Should(Equal("attached healthy"))
	p.await(p.healthyOn).Should(ConsistOf(first, second))
	p.detach()

	return first, second, other
}

func (p portable) attach(node string) {
	p.merge(&lh.VolumeAttachment{}, testVolume, `{"spec":{"attachmentTickets":{"test":{"id":"test","type":"`+lh.AttacherAPI+`","nodeID":"`+node+`"}}}}`)
}

func (p portable) detach() {
	p.merge(&lh.VolumeAttachment{}, testVolume, `{"spec":{"attachmentTickets":{"test":null}}}`)
	p.await(p.status).Should(Equal("detached unknown"))
}

// status returns the state and the robustness of the test volume.
func (p portable) status() string {
	status := p.volume(testVolume).Status

	return string(status.State) + " " + string(status.Robustness)
}

func (p portable) placement() []string { return p.on(testVolume) }

func (p portable) healthyOn() (nodes []string) {
	for _, r := range p.replicas(testVolume) {
		if r.Spec.HealthyAt != "" && r.Spec.FailedAt == "" {
			nodes = append(nodes, r.Spec.NodeID)
		}
	}

	return nodes
}
