// SPDX-License-Identifier: Apache-2.0

package longhornsim_test

import (
	"cmp"
	"context"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/go-logr/logr"
	. "github.com/onsi/gomega"
	"github.com/siderolabs/gen/xslices"
	policyv1 "k8s.io/api/policy/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/client-go/rest"
	testclock "k8s.io/utils/clock/testing"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/maesh-dev/ichor/test/sim/kubesim"
	"github.com/maesh-dev/ichor/test/sim/longhornsim"
	lh "github.com/maesh-dev/ichor/test/sim/longhornsim/api/v1beta2"
	"github.com/maesh-dev/ichor/test/sim/longhornsim/model"
	"github.com/maesh-dev/ichor/test/sim/talossim"
)

// wait is the timeout for every wait. A passing test never reaches it.
const wait = 5 * time.Minute

// claim is a conformance case: a behavior of Longhorn and its source.
type claim struct {
	// behavior describes the behavior, and source cites Longhorn's code, documentation or issues. A case without a source
	// sets unsourced instead, which states the assumption and its reason.
	behavior, source, unsourced string

	// nodes lists the names of the nodes, which get default disks. The default is "a b c d".
	nodes string
	// settings are the Longhorn settings to apply before any volume exists.
	settings map[string]string
	// machines backs the nodes with simulated Talos nodes.
	machines bool
	// loses is true if the case expects volumes to be without a readable copy at some point.
	loses bool
	// pace sets how long rebuilds and attachments take; see Options.Pace.
	pace model.Pace

	check func(s *subject)
}

// subject is the Longhorn under test.
type subject struct {
	*WithT
	installation

	ctx context.Context
	// world and cluster hold the simulated machines, if the case uses them.
	world   *talossim.World
	cluster *talossim.Cluster
}

func TestMain(m *testing.M) {
	ctrl.SetLogger(logr.Discard())
	os.Exit(m.Run())
}

// start starts a Longhorn on an API server of its own.
func start(t *testing.T, options longhornsim.Options) *longhornsim.Sim {
	t.Helper()

	g := NewWithT(t)
	api := kubesim.New(kubesim.Options{NodeMonitorGrace: time.Hour})
	server := httptest.NewServer(api)

	t.Cleanup(api.Close)
	t.Cleanup(server.Close)

	options.Config = &rest.Config{Host: server.URL, QPS: -1}
	options.Workloads = true
	sim, err := longhornsim.Start(t.Context(), options)
	g.Expect(err).NotTo(HaveOccurred())
	t.Cleanup(func() { g.Expect(sim.Stop()).To(Succeed()) })

	return sim
}

func newSubject(t *testing.T, c claim) *subject {
	t.Helper()

	s := &subject{WithT: NewWithT(t), ctx: t.Context()}
	options := longhornsim.Options{
		Clock: testclock.NewFakeClock(time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)), Pace: c.pace, Settings: c.settings, Manual: true,
	}

	if c.machines {
		s.startMachines(t)
		options.Machines = s.world
	}

	s.Sim = start(t, options)
	s.addNodes(cmp.Or(c.nodes, "a b c d"))

	return s
}

// conformance lists the cases by topic.
var conformance = map[string][]claim{
	"nodes":     nodeClaims,
	"machines":  machineClaims,
	"admission": admissionClaims,
	"schedule":  scheduleClaims,
	"volumes":   volumeClaims,
	"rebuild":   rebuildClaims,
	"eviction":  evictionClaims,
	"budgets":   budgetClaims,
	"drain":     drainClaims,
	"tickets":   ticketClaims,
	"v2":        v2Claims,
	"lifecycle": lifecycleClaims,
}

// Each conformance case describes one behavior of Longhorn, and cites its source or states its assumption. The
// simulator must show that behavior. It may lose data only in a case that expects it (loses), and must never become
// inconsistent.
func TestSimulatorConformsToLonghorn(t *testing.T) {
	for about, claims := range conformance {
		for _, c := range claims {
			t.Run(about+"/"+strings.ReplaceAll(c.behavior, " ", "_"), func(t *testing.T) {
				t.Parallel()

				if (c.source == "") == (c.unsourced == "") {
					t.Fatal("a conformance case has a source, or states its assumption")
				}

				s := newSubject(t, c)
				c.check(s)

				for _, violation := range s.Violations() {
					if !c.loses || strings.Contains(violation, "inconsistent") {
						t.Error(violation)
					}
				}
			})
		}
	}
}

func (s *subject) create(volumes ...*longhornsim.VolumeBuilder) {
	s.Expect(s.Create(s.ctx, volumes...)).To(Succeed())
}

func (s *subject) settle() { s.Expect(s.Settle(s.ctx)).To(Succeed()) }

func (s *subject) advance(d time.Duration) { s.Expect(s.Advance(s.ctx, d)).To(Succeed()) }

// faults changes the faults injected into the simulated Longhorn.
func (s *subject) faults(change func(*model.Faults)) {
	s.Expect(s.SetFaults(s.ctx, change)).To(Succeed())
}

func (s *subject) get(name string, object client.Object) {
	s.Expect(s.Client().Get(s.ctx, client.ObjectKey{Namespace: s.Namespace(), Name: name}, object)).To(Succeed())
}

func (s *subject) volume(name string) *lh.Volume {
	v := &lh.Volume{}
	s.get(name, v)

	return v
}

func (s *subject) engine(volume string) *lh.Engine {
	e := &lh.Engine{}
	s.get(volume+"-e-0", e)

	return e
}

func (s *subject) node(name string) *lh.Node {
	n := &lh.Node{}
	s.get(name, n)

	return n
}

func (s *subject) manager(node string) *lh.InstanceManager {
	im := &lh.InstanceManager{}
	s.get(model.InstanceManagerName(node, lh.DataEngineV1), im)

	return im
}

// replicas returns a volume's replicas, ordered by node.
func (s *subject) replicas(volume string) []lh.Replica {
	var list lh.ReplicaList
	s.Expect(s.Client().List(s.ctx, &list, client.InNamespace(s.Namespace()), client.MatchingLabels{"longhornvolume": volume})).To(Succeed())
	slices.SortFunc(list.Items, func(a, b lh.Replica) int { return strings.Compare(a.Spec.NodeID, b.Spec.NodeID) })

	return list.Items
}

// replica returns a volume's replica on a node.
func (s *subject) replica(volume, node string) *lh.Replica {
	for _, r := range s.replicas(volume) {
		if r.Spec.NodeID == node {
			return &r
		}
	}

	s.Expect(node).To(BeEmpty(), "volume %s has no replica on this node", volume)

	return nil
}

// on returns the nodes of a volume's replicas.
func (s *subject) on(volume string) []string {
	nodes := []string{}
	for _, r := range s.replicas(volume) {
		nodes = append(nodes, r.Spec.NodeID)
	}

	return nodes
}

// mode returns the state, such as RW, that a volume's engine reports for the replica on a node.
func (s *subject) mode(volume, node string) lh.ReplicaMode {
	return s.engine(volume).Status.ReplicaModeMap[s.replica(volume, node).Name]
}

// progress returns the progress of a volume's replica rebuild in percent, or -1 if none is running.
func (s *subject) progress(volume string) int {
	for _, status := range s.engine(volume).Status.RebuildStatus {
		return status.Progress
	}

	return -1
}

// ready returns the Ready condition of a Longhorn node, with its reason.
func (s *subject) ready(node string) string {
	condition := lh.FindCondition(s.node(node).Status.Conditions, lh.ConditionReady)

	return string(condition.Status) + " " + condition.Reason
}

// disk returns a node's only disk and its name.
func (s *subject) disk(node string) (string, lh.DiskStatus) {
	n := s.node(node)
	s.Expect(n.Status.DiskStatus).To(HaveLen(1))

	for name, status := range n.Status.DiskStatus {
		return name, status
	}

	return "", lh.DiskStatus{}
}

// path returns the path of a node's only disk.
func (s *subject) path(node string) string {
	name, _ := s.disk(node)

	return s.node(node).Spec.Disks[name].Path
}

// invalid checks that err is a permanent rejection by the webhook, with a message that contains words.
func (s *subject) invalid(err error, words string) {
	s.Expect(apierrors.IsInvalid(err)).To(BeTrue(), "%v", err)
	s.Expect(err).To(MatchError(ContainSubstring(words)))
}

func (s *subject) later(err error, words string) {
	s.Expect(apierrors.IsForbidden(err)).To(BeTrue(), "%v", err)
	s.Expect(err).To(MatchError(ContainSubstring(words)))
}

func key(s *subject, name string) client.ObjectKey {
	return client.ObjectKey{Namespace: s.Namespace(), Name: name}
}

func (s *subject) addNodes(names string) {
	s.Expect(s.AddNodes(s.ctx, xslices.Map(strings.Fields(names), longhornsim.NewNode)...)).To(Succeed())
}

// requestEviction disables scheduling on a node and requests eviction, as Longhorn's documentation describes.
func (s *subject) requestEviction(node string) error {
	return s.PatchNode(s.ctx, node, func(spec *lh.NodeSpec) {
		spec.AllowScheduling = false
		spec.EvictionRequested = true
	})
}

func (s *subject) evict(node string) { s.Expect(s.requestEviction(node)).To(Succeed()) }

func (s *subject) deleteKubeNode(node string) {
	s.Expect(s.Client().Delete(s.ctx, longhornsim.NewNode(node))).To(Succeed())
	s.settle()
}

func (s *subject) stallRebuilds(stall bool) {
	s.faults(func(f *model.Faults) { f.RebuildStalls["*"] = stall })
}

// protected reports whether a node's instance manager has a disruption budget.
func (s *subject) protected(node string) bool {
	err := s.Client().Get(s.ctx, key(s, s.manager(node).Name), &policyv1.PodDisruptionBudget{})
	s.Expect(client.IgnoreNotFound(err)).To(Succeed())

	return err == nil
}
