// SPDX-License-Identifier: Apache-2.0

package upgradepath_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	. "github.com/onsi/gomega"
	"github.com/siderolabs/gen/xslices"
	corev1 "k8s.io/api/core/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/upgradepath"
	"github.com/maesh-dev/ichor/internal/core/stages"
	"github.com/maesh-dev/ichor/internal/core/version"
	"github.com/maesh-dev/ichor/test/framework/nodeopstest"
	"github.com/maesh-dev/ichor/test/framework/tier"
)

// node is on an upgrade path, with its Machine.
type node struct {
	upgradepath.Versions

	// apiServer is zero on a worker.
	apiServer version.Kubernetes

	machine clusterv1.Machine
	state   nodeops.State

	// finish makes the running operation's change on the node. It is nil once it has.
	finish func()
}

// model is a 3 + 2 cluster whose nodes each take whatever the path allows, in any order. The path is derived from the
// Machines for each decision, as if the manager restarted before it.
type model struct {
	*testing.T

	random *rand.Rand
	tcp    controlplanev1.TalosControlPlane
	config bootstrapv1.TalosClusterConfig
	nodes  []*node

	// route is the path as it was predicted, and hop the index of the last one that a node has begun.
	route []upgradepath.Hop
	hop   int
}

// Five nodes upgrade Talos and Kubernetes in any order that the path allows. No minor is skipped, and no hop begins
// before the last has ended.
func TestRandomSequencesOfUpgradePathsStaySupportedAndArrive(t *testing.T) {
	for seed := range tier.Pick[uint64](30, 1000) {
		t.Run(fmt.Sprint(seed+1), func(test *testing.T) {
			const faultySteps, allSteps = 600, 5000

			t := newModel(test, seed+1)

			for step := range allSteps {
				n := t.nodes[t.random.IntN(len(t.nodes))]

				switch event := t.random.IntN(40); {
				case event == 0 && step < faultySteps:
					t.move()
				case event == 1 && step < faultySteps:
					t.fail(n)
				case event < 14:
					n.report()
				default:
					t.advance(n)
				}

				nodeopstest.Must(0, n.state.Store(n.machine.Annotations))
				t.requireSupportedVersions()

				if t.arrived() {
					return
				}
			}

			t.Fatalf("the cluster did not arrive: %s", t.path())
		})
	}
}

func (t *model) never(violated bool, format string, args ...any) {
	if violated {
		t.Fatalf(format, args...)
	}
}

func newModel(test *testing.T, seed uint64) *model {
	t := &model{T: test, random: rand.New(rand.NewPCG(seed, 0))} //nolint:gosec // The runs must be reproducible.

	from := 30 + t.random.IntN(6)
	start := nodeopstest.Versions("v1.12.3", fmt.Sprintf("v1.%d.1", from))

	t.tcp.Spec = nodeopstest.NewJourney(start, nodeopstest.Versions("v1.14.1", fmt.Sprintf("v1.%d.2", from+2+t.random.IntN(36-from)))).Spec
	t.config.Spec.Talos.Version = "v1.14.1"

	for _, name := range []string{"cp1", "cp2", "cp3", "w1", "w2"} {
		n := &node{Versions: start}
		n.machine.Name = name
		n.machine.Annotations = map[string]string{}
		n.machine.Spec.ProviderID = name
		n.machine.Spec.Version = t.tcp.Spec.Version
		n.machine.Spec.Bootstrap.ConfigRef.APIGroup = bootstrapv1.GroupVersion.Group
		n.machine.Spec.Bootstrap.ConfigRef.Kind = machineconfig.KindTalosConfig

		if strings.HasPrefix(name, "cp") {
			n.apiServer = start.Kubernetes
			n.machine.Spec.Version = start.Kubernetes.String()
			n.machine.Labels = map[string]string{clusterv1.MachineControlPlaneLabel: ""}
		}

		n.report()
		t.nodes = append(t.nodes, n)
	}

	t.route = t.path().Hops

	return t
}

func (t *model) path() *upgradepath.Path {
	machines := make([]clusterv1.Machine, len(t.nodes))
	for i, n := range t.nodes {
		machines[i] = n.machine
	}

	return new(upgradepath.Of(&t.tcp, &t.config, nil, machines))
}

// report lets the Machine's status catch up with the node.
func (n *node) report() {
	n.machine.Status.NodeInfo = &corev1.NodeSystemInfo{OSImage: "Talos (" + n.Talos.String() + ")", KubeletVersion: n.Kubernetes.String()}
}

// move drops all status, as clusterctl move does.
func (t *model) move() {
	t.Log("user", "moves the cluster")

	for _, n := range t.nodes {
		n.machine.Status = clusterv1.MachineStatus{}
	}
}

// fail ends a running operation with a failure, before or after it has changed the node.
func (t *model) fail(n *node) {
	if work := n.state.Record.Work; n.state.Running() {
		t.Log(n.machine.Name, "fails")
		n.state = nodeops.State{Failure: nodeops.Failure{Kind: work.Kind, Goal: work.Goal, Message: "injected"}}
		n.finish = nil
	}
}

func (t *model) advance(n *node) {
	switch {
	case n.finish != nil:
		n.finish()
		n.finish = nil
	case n.state.Running():
		n.state = nodeops.State{}
	case !n.state.Failed():
		t.start(n)
	case t.random.IntN(10) == 0:
		t.Log(n.machine.Name, "is retried")
		n.state = nodeops.State{}
	}
}

func (t *model) start(n *node) {
	path := t.path()

	if target, _ := path.TalosFor(n.Talos, t.config.Spec.Talos.Version, !n.apiServer.IsZero()); target != n.Talos.String() {
		talos := nodeopstest.Must(version.ParseTalos(target))
		t.never(version.CheckTalosUpgrade(n.Talos, talos) != nil, "%s goes from Talos %s to %s", n.machine.Name, n.Talos, talos)

		work := nodeops.Work{Kind: nodeops.KindUpgrade, Goal: nodeops.UpgradeGoal(target, ""), Target: nodeops.System{Version: target}}
		t.begin(n, upgradepath.Hop{Talos: target}, work, func() { n.Talos = talos })

		return
	}

	target := path.KubeletFor(n.Versions, n.machine.Spec.Version)
	if !n.apiServer.IsZero() {
		target = path.ControlPlaneSpec(&t.tcp.Spec, n.machine.Spec.Version).Version
	}

	t.startKubernetes(n, nodeopstest.Must(version.ParseKubernetes(target)))
}

func (t *model) startKubernetes(n *node, target version.Kubernetes) {
	hop := upgradepath.Hop{Kubernetes: target.String()}
	work := nodeops.Work{Kind: nodeops.KindConfig, Component: "any"}
	controlPlane := !n.apiServer.IsZero()

	t.never(target.Compare(n.Kubernetes) < 0 || target.Compare(n.apiServer) < 0, "%s goes back to Kubernetes %s", n.machine.Name, target)
	t.never(target.Minor() > n.Kubernetes.Minor()+1, "%s skips to Kubernetes %s", n.machine.Name, target)

	// Admit orders the components of control-plane nodes.
	apiServersFirst := slices.ContainsFunc(t.nodes[:3], func(other *node) bool { return other.apiServer.Compare(target) < 0 })

	switch {
	case controlPlane && !n.apiServer.Equal(target):
		n.machine.Annotations[controlplanev1.KubernetesHopAnnotation] = target.String()
		t.begin(n, hop, work, func() { n.apiServer = target })
	case controlPlane && apiServersFirst:
	case !n.Kubernetes.Equal(target):
		t.begin(n, hop, work, func() { n.Kubernetes = target })
	case controlPlane:
		n.machine.Spec.Version = target.String()
		delete(n.machine.Annotations, controlplanev1.KubernetesHopAnnotation)
	}
}

// begin starts an operation, and checks that it belongs to the current hop, or to the next one if that has finished everywhere.
func (t *model) begin(n *node, hop upgradepath.Hop, work nodeops.Work, finish func()) {
	t.Log(n.machine.Name, "starts", hop)

	if last := t.route[t.hop]; hop != last {
		t.hop = min(t.hop+1, len(t.route)-1)
		t.never(hop != t.route[t.hop], "%s follows %s, unlike in %v", hop, last, t.route)

		for _, other := range t.nodes {
			finished := other.Talos.String() == last.Talos || other.Kubernetes.String() == last.Kubernetes
			t.never(!finished || other.state.Running() || other.state.Failed(), "%s begins before %s has finished %s", hop, other.machine.Name, last)
		}
	}

	n.state.Record = nodeops.Record{ID: "operation", Work: work}
	n.finish = finish
}

func (t *model) requireSupportedVersions() {
	for _, n := range t.nodes {
		t.never(version.CheckKubernetes(n.Talos, n.Kubernetes) != nil, "%s runs kubelet %s on Talos %s", n.machine.Name, n.Kubernetes, n.Talos)
	}

	for _, server := range t.nodes[:3] {
		t.never(version.CheckKubernetes(server.Talos, server.apiServer) != nil, "API server %s runs on Talos %s", server.apiServer, server.Talos)

		for _, n := range t.nodes {
			t.never(version.CheckSkew(server.apiServer, n.Kubernetes) != nil, "kubelet %s runs with API server %s", n.Kubernetes, server.apiServer)
		}
	}
}

func (t *model) arrived() bool {
	return !slices.ContainsFunc(t.nodes, func(n *node) bool {
		return n.Talos.String() != t.config.Spec.Talos.Version || n.Kubernetes.String() != t.tcp.Spec.Version
	})
}

// What waits for an earlier stage is on no path, and reaches no node, whether the cluster has opted in to paths or not.
func TestPathEndsAtThePromotedVersions(test *testing.T) {
	for _, mode := range []controlplanev1.UpgradePathMode{controlplanev1.StepwiseUpgradePath, ""} {
		g := NewWithT(test)
		t := newModel(test, 1)
		t.tcp.Spec.NodeOperations.UpgradePath.Mode = mode

		runs := t.nodes[0].Versions
		promoted := &stages.Promoted{State: stages.State{Kubernetes: runs.Kubernetes.String(), Talos: stages.Images{Version: runs.Talos.String()}}}
		path := upgradepath.Of(&t.tcp, &t.config, promoted, xslices.Map(t.nodes, func(n *node) clusterv1.Machine { return n.machine }))

		g.Expect(path.Route).To(BeZero())
		g.Expect(path.ControlPlaneSpec(&t.tcp.Spec, "").Version).To(Equal(promoted.Kubernetes))
		g.Expect(path.KubeletFor(runs, t.tcp.Spec.Version)).To(Equal(promoted.Kubernetes))

		withoutMachines := upgradepath.Of(&t.tcp, &t.config, promoted, nil)
		g.Expect(withoutMachines.ControlPlaneSpec(&t.tcp.Spec, "").Version).To(Equal(promoted.Kubernetes))
	}
}
