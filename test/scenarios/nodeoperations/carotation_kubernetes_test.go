// SPDX-License-Identifier: Apache-2.0

package nodeoperations_test

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	"github.com/siderolabs/talos/pkg/machinery/config/configloader"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/workload"
	"github.com/maesh-dev/ichor/internal/cli/inspect/analysis"
	"github.com/maesh-dev/ichor/internal/cli/upstate/local"
	"github.com/maesh-dev/ichor/internal/cli/upstate/share"
	"github.com/maesh-dev/ichor/internal/cli/upstate/share/statekey"
	"github.com/maesh-dev/ichor/internal/core/phases"
	"github.com/maesh-dev/ichor/internal/core/secrets"
	"github.com/maesh-dev/ichor/test/framework/builder"
	"github.com/maesh-dev/ichor/test/framework/etcdfile"
	"github.com/maesh-dev/ichor/test/framework/installation"
	"github.com/maesh-dev/ichor/test/framework/invariants"
	"github.com/maesh-dev/ichor/test/framework/scenario"
	"github.com/maesh-dev/ichor/test/framework/tier"
	infrav1 "github.com/maesh-dev/ichor/test/sim/infrastructure/api/v1alpha1"
	"github.com/maesh-dev/ichor/test/sim/talossim"
)

const rootCAConfigMap = "kube-root-ca.crt"

// kubernetesRotation is a cluster whose Kubernetes CA is being rotated.
type kubernetesRotation struct {
	*cluster

	// secretsFile and leaked are from before the rotation.
	secretsFile *statekey.Key
	leaked      *rest.Config

	// checked is the progress that kubeletsAreAccepted saw last, and accepted what each node had then.
	checked  string
	accepted map[string][]string
}

// A rotation of the Kubernetes CA must finish and revoke the old CA, although the manager is killed and a node is cut
// off at random points of each phase. Even seeds use the v1alpha1 config, and odd ones the documents of Talos 1.14.
// This test replaces the manager that all tests share, so it is not parallel.
func TestKubernetesCARotationLocksNothingOutDespiteKillsAndOutages(t *testing.T) {
	// CI has seed 0, and Talos 1.14 in TestKubernetesCARotationSurvivesMovesAndTheRestoreOfAnOlderSnapshot.
	for i := range cmp.Or(*seeds, tier.Pick[uint64](1, 8)) {
		seed := *firstSeed + i

		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			talos := []string{talos113, talos114}[seed%2]
			r := &kubernetesRotation{cluster: newCluster(t, shape{controlPlanes: 3, workers: 2, talos: talos})}

			r.Step("request the rotation", r.request)
			r.Step("kill the manager and cut off nodes in each phase", func() { r.disturb(rand.New(rand.NewPCG(seed, 0))) })
			r.Step("only the new kubeconfig works", r.revoked)
			r.Step("the system's pods are restarted, and the others are listed", r.podsHandled)
			r.Step("a new Machine joins", func() { r.joins(talos) })
		})
	}
}

// A move restarts the managers that all tests share, so this test is not parallel.
func TestKubernetesCARotationSurvivesMovesAndTheRestoreOfAnOlderSnapshot(t *testing.T) {
	r := &kubernetesRotation{cluster: newCluster(t, shape{workers: 1, talos: talos114})}

	r.Step("request the rotation", r.request)
	r.Step("move the Cluster in each phase", r.moveInEachPhase)
	r.Step("only the new kubeconfig works", r.revoked)
	r.Step("the system's pods are restarted once", r.podsHandled)
	r.Step("restore a snapshot from before the rotation", r.restoreOldSnapshot)
	r.Step("the old kubeconfig stays revoked", r.revoked)
}

func systemDaemonSet() *appsv1.DaemonSet {
	return &appsv1.DaemonSet{ObjectMeta: metav1.ObjectMeta{Namespace: metav1.NamespaceSystem, Name: "agent"}}
}

func (r *kubernetesRotation) request() {
	r.leaked = r.WorkloadConfig()
	r.secretsFile = statekey.New(statekey.CAOf(scenario.Get(r, scenario.Cluster+"-ca", &corev1.Secret{})))
	r.Expect(r.Client.Create(r.Ctx, r.secretsFile.Secret(r.Namespace, scenario.Cluster))).To(Succeed())

	rootCA := corev1.VolumeProjection{ConfigMap: &corev1.ConfigMapProjection{LocalObjectReference: corev1.LocalObjectReference{Name: rootCAConfigMap}}}
	token := corev1.Volume{Name: "token", VolumeSource: corev1.VolumeSource{Projected: &corev1.ProjectedVolumeSource{Sources: []corev1.VolumeProjection{rootCA}}}}

	for name, volumes := range map[string][]corev1.Volume{"operator": {token}, "without-token": nil} {
		r.Expect(r.kubernetes.Create(r.Ctx, &corev1.Pod{
			ObjectMeta: metav1.ObjectMeta{Namespace: metav1.NamespaceDefault, Name: name},
			Spec:       corev1.PodSpec{NodeName: r.nodeName("w1"), Volumes: volumes},
		})).To(Succeed())
	}

	r.Expect(r.kubernetes.Create(r.Ctx, systemDaemonSet())).To(Succeed())
	r.Expect(r.run("rotate-ca", "--kubernetes", "--yes")).To(ContainSubstring("cuts all other pods off"))
}

// disturb counts the nodes that enter each phase. It kills the manager after one of them, and cuts off a node after another.
func (r *kubernetesRotation) disturb(random *rand.Rand) {
	manager := r.Intercept(installation.ControlPlane, func(scenario.Request) scenario.Fate { return scenario.Pass })
	defer manager.Release()

	for phase := 1; phase <= 3; phase++ {
		changing := r.all()
		if phase == 2 {
			changing = r.controlPlanes
		}

		kill, cut := random.IntN(len(changing)), random.IntN(len(changing))

		for changed := range changing {
			r.eventually(func(g Gomega) {
				r.kubeletsAreAccepted()

				updated := slices.DeleteFunc(slices.Clone(changing), func(name string) bool { return r.phaseOf(name) < phase })
				g.Expect(len(updated)).To(BeNumerically(">", changed), "phase %d", phase)
			})

			if changed == kill {
				_ = suite.StopControlPlane()

				// Some absences outlast try mode, so that Talos undoes the change.
				r.watchKubelets(time.Duration(1+random.IntN(90)) * time.Second)
				r.eventually(r.managersHaveAccess)
				manager.Restart()
			}

			if changed == cut {
				node := r.Node(r.all()[random.IntN(len(r.all()))])
				node.SetFaults(talossim.Faults{Unreachable: true})
				r.watchKubelets(time.Duration(1+random.IntN(30)) * time.Second)
				node.SetFaults(talossim.Faults{})
			}

			r.eventually(r.managersHaveAccess)
		}
	}
}

// moveInEachPhase moves the Cluster as soon as a node tries the phase.
func (r *kubernetesRotation) moveInEachPhase() {
	for i, phase := range []phases.Phase{phases.Accept, phases.Issue, phases.Drop} {
		r.eventually(func(g Gomega) {
			r.kubeletsAreAccepted()
			g.Expect(r.all()).To(ContainElement(WithTransform(r.phaseOf, Equal(i+1))))
		})

		r.moveObjects()
		r.Expect(r.caPhase()).To(Equal(phase))
		r.Machines(len(r.all()))
		r.eventually(r.managersHaveAccess)
	}
}

// restoreOldSnapshot writes the ConfigMap itself: first for the simulated etcd, which restores no keys, and then for
// the controller manager.
func (r *kubernetesRotation) restoreOldSnapshot() {
	old := string(r.secretsFile.CA.Crt)
	file := etcdfile.Write(r.t, etcdfile.Change{Key: "/registry/configmaps/kube-system/" + rootCAConfigMap, Value: old})
	published := &corev1.ConfigMap{
		ObjectMeta: metav1.ObjectMeta{Namespace: metav1.NamespaceSystem, Name: rootCAConfigMap},
		Data:       map[string]string{corev1.ServiceAccountRootCAKey: old},
	}
	r.Expect(r.Workload().Create(r.Ctx, published)).To(Succeed())

	// A restore discards etcd, and all control-plane nodes with it.
	r.Watch.Pause(invariants.Bootstrap)
	r.Watch.Pause(invariants.Quorum)
	r.Watch.Pause(invariants.Disturbances)
	r.Watch.Pause(invariants.Leaves)

	question, confirmation, _ := strings.Cut(r.run("etcd", "restore", file), "--confirm=")
	r.Expect(question).To(ContainSubstring("predates a rotation"))

	kubeletRestarts := func() int { return r.Node("w1").CallCount("ServiceRestart") }
	before := kubeletRestarts()
	output := make(chan string, 1)

	go func() { output <- r.run("etcd", "restore", file, "--confirm", strings.TrimSpace(confirmation)) }()

	r.Eventually(r.ControlPlaneMachines).Should(ConsistOf(And(
		HaveField("Name", Not(BeElementOf(r.controlPlanes))), HaveField("Status.NodeRef.Name", Not(BeEmpty())),
	)))
	r.Consistently(kubeletRestarts, time.Minute, time.Second).Should(Equal(before), "pods would start with the old CA")

	published.Data[corev1.ServiceAccountRootCAKey] = string(r.WorkloadConfig().CAData)
	r.Expect(r.Workload().Update(r.Ctx, published)).To(Succeed())
	r.Eventually(output).Should(Receive(And(ContainSubstring("Restored etcd"), Not(ContainSubstring("Pods may start")))))
	r.Expect(kubeletRestarts()).To(Equal(before + 1))

	r.controlPlanes = []string{r.Settled(1)[0].Name}
	r.edit("w1", func(meta *metav1.ObjectMeta) { delete(meta.Annotations, clusterv1.MachineSkipRemediationAnnotation) })
}

// phaseOf returns the number of the phase that a node runs, from the position of the old CA among its accepted ones.
func (r *kubernetesRotation) phaseOf(machine string) int {
	switch old := slices.Index(r.accepted[machine], secrets.Fingerprints(r.secretsFile.CA.Crt)[0]); {
	case old < 0:
		return 3
	case len(r.accepted[machine]) == 1:
		return 0
	default:
		return old + 1
	}
}

// acceptedBy returns the fingerprints of a node's Kubernetes CAs, starting with the issuing one.
func (r *kubernetesRotation) acceptedBy(machine string) (cas []string) {
	config, err := configloader.NewFromBytes(r.Node(machine).ActiveConfig())
	r.Expect(err).NotTo(HaveOccurred())

	for _, ca := range config.K8sAPIServerCAConfig().AcceptedCAs() {
		cas = append(cas, secrets.Fingerprints(ca.Crt)...)
	}

	return cas
}

// kubeletsAreAccepted asserts that every node trusts every API server, and that each of those accepts the workers. The
// kubelet of a control-plane node has its own API server.
func (r *kubernetesRotation) kubeletsAreAccepted() {
	progress := r.caProgress()
	if progress == r.checked {
		return
	}

	accepted := map[string][]string{}
	for _, name := range r.all() {
		accepted[name] = r.acceptedBy(name)
	}

	r.checked = progress
	r.accepted = accepted

	for _, server := range r.controlPlanes {
		for _, name := range r.all() {
			r.Expect(accepted[name]).To(ContainElement(accepted[server][0]), "%s does not trust %s", name, server)
		}

		for _, name := range r.workers {
			r.Expect(accepted[server]).To(ContainElement(secrets.Fingerprints(r.Node(name).KubeletIssuer())[0]), "%s rejects %s", server, name)
		}
	}
}

func (r *kubernetesRotation) watchKubelets(period time.Duration) {
	r.Consistently(func(Gomega) { r.kubeletsAreAccepted() }, period, time.Second).Should(Succeed())
}

// managersHaveAccess asserts that the kubeconfig Secret, and up with the secrets file of the moment, reach each API server.
func (r *kubernetesRotation) managersHaveAccess(g Gomega) {
	bundle, rotation, err := analysis.ReadBundle(r.Ctx, r.Client, r.object())
	g.Expect(err).NotTo(HaveOccurred())

	current := statekey.New(statekey.CA{Crt: rotation.TrustedKubernetesCAs(bundle.Certs.K8s.Crt), Key: bundle.Certs.K8s.Key})

	for _, name := range r.controlPlanes {
		_, problem := workload.Readyz(r.Ctx, r.Client, r.Key(scenario.Cluster), net.JoinHostPort(r.Node(name).Address(), "6443"))
		g.Expect(problem).To(BeEmpty(), name)
		g.Expect(r.upFinds(name, current)).To(ContainSubstring("is managed by"), name)
	}
}

// upFinds returns what up reports on a computer with only a secrets file. It names a manager only if it has read the
// holder's record.
func (r *kubernetesRotation) upFinds(server string, secretsFile *statekey.Key) string {
	cluster := r.object()
	notes := &strings.Builder{}
	cluster.Spec.ControlPlaneEndpoint = clusterv1.APIEndpoint{Host: r.Node(server).Address(), Port: 6443}

	session := &share.Session{State: &local.State{Dir: r.t.TempDir()}, Cluster: cluster, Given: secretsFile, Connect: share.Connect, Out: notes}
	r.Expect(session.Find(r.Ctx)).To(Succeed())

	return fmt.Sprint(notes, session.CheckVacant())
}

func (r *kubernetesRotation) revoked() {
	r.eventually(func(g Gomega) {
		g.Expect(r.bundleSecret().Annotations).To(HaveKey(controlplanev1.RotatedKubernetesCAAnnotation))
	})
	r.upToDate()
	r.eventually(r.managersHaveAccess)

	// The old client trusts the servers, so that only they can reject it.
	r.leaked.CAData = r.WorkloadConfig().CAData
	r.Expect(secrets.Fingerprints(r.leaked.CAData)).To(HaveLen(1))

	for _, name := range r.controlPlanes {
		r.leaked.Host = "https://" + net.JoinHostPort(r.Node(name).Address(), "6443")
		_, err := kubernetes.NewForConfigOrDie(r.leaked).CoreV1().Nodes().List(r.Ctx, metav1.ListOptions{})
		r.Expect(err).To(HaveOccurred(), name)
		r.Expect(r.upFinds(name, r.secretsFile)).To(And(ContainSubstring("pass the new secrets file"), Not(ContainSubstring("is managed by"))))
	}

	for _, name := range r.all() {
		r.Expect(r.Node(name).KubeletIssuer()).To(Equal(r.leaked.CAData), name)
		r.Expect(r.Node(name).Boots()).To(Equal(1), name)
	}
}

func (r *kubernetesRotation) podsHandled() {
	agent := systemDaemonSet()
	r.Expect(r.Workload().Get(r.Ctx, client.ObjectKeyFromObject(agent), agent)).To(Succeed())
	r.Expect(agent.Spec.Template.Annotations).To(HaveKey("kubectl.kubernetes.io/restartedAt"))
	r.Expect(agent.Generation).To(BeEquivalentTo(2), "it is restarted exactly once")

	r.Expect(secrets.RotationOf(r.bundleSecret())).To(HaveField("StalePods", "default/operator"))
	r.Expect(r.run("rotate-ca", "--list-pods")).To(Equal("default/operator\n"))
}

// joins adds a worker. Its Machine gets a Node only if Cluster API can connect to the cluster.
func (c *cluster) joins(talos string) {
	image := infrav1.SimMachineSpec{Image: "ghcr.io/siderolabs/installer:" + talos}
	c.Create(worker("new").On(builder.Sim{Fidelity: infrav1.FidelityInMemory, MachineSpec: image}))
	c.Machines(len(c.all()) + 1)

	c.workers = append(c.workers, "new")
	c.eventually(func(g Gomega) { g.Expect(c.nodeName("new")).NotTo(BeEmpty()) })
	c.upToDate()
}
