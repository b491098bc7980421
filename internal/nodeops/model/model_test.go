// SPDX-License-Identifier: Apache-2.0

package model_test

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/util/intstr"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/etcd"
	"github.com/maesh-dev/ichor/internal/nodeops"
	"github.com/maesh-dev/ichor/internal/nodeops/health"
	"github.com/maesh-dev/ichor/internal/nodeops/rolloutwatch"
	"github.com/maesh-dev/ichor/internal/nodeops/safety"
	"github.com/maesh-dev/ichor/internal/nodeops/schedule"
	"github.com/maesh-dev/ichor/internal/nodeops/steps"
	"github.com/maesh-dev/ichor/internal/storage"
)

const (
	tick = 5 * time.Second

	drainTimeout = 8 * time.Minute
	readyTimeout = 10 * time.Minute

	// forever is the duration of a fault that only a repair ends.
	forever = 1000 * time.Hour
)

// cluster models three control-plane nodes with a virtual IP and three workers with Longhorn. schedule.Admit and steps.Next make the
// decisions, as they do for the real controllers. The simulated manager keeps only the lease and the Machines' annotations between ticks.
type cluster struct {
	now     time.Time
	nodes   []*node
	volumes []*volume
	vip     *node
	faults  faults

	maxUnavailable int

	// maxStorageDisruptions is the TalosStorage's maxConcurrentDisruptions.
	maxStorageDisruptions int

	rebootStrategy bootstrapv1.StorageStrategy
	legacyUpgrades bool

	// probesSkipped simulates a manager that cannot run its active probes after a change. Only the regular health checks can then reveal a
	// harmful change.
	probesSkipped bool

	// hooks is spec.nodeOperations.hooks, and jobs are the Jobs in the workload cluster by name.
	hooks controlplanev1.RebootHooks
	jobs  map[string]*job

	// insist is the value of the annotation with which a user forces a change that was reverted.
	insist string

	// verdict is the last probe result, which the manager keeps only in memory.
	verdict rolloutwatch.Verdict

	// lease holds the operation ID of each Machine's entry.
	lease map[string]string
	plan  schedule.Plan

	// mishap returns the failure to inject into a call, given the name of its action.
	mishap func(action string) mishap

	transcript []string
	violations []string
}

func newCluster() *cluster {
	c := &cluster{
		now: now, faults: faults{}, lease: map[string]string{}, jobs: map[string]*job{},
		maxUnavailable: 1, maxStorageDisruptions: 1, rebootStrategy: bootstrapv1.StorageStrategyWaitHealthy,
		mishap: func(string) mishap { return noMishap },
	}

	for _, name := range []string{"cp1", "cp2", "cp3", "w1", "w2", "w3"} {
		c.nodes = append(c.nodes, &node{
			cluster: c, name: name, controlPlane: name[0] == 'c', faults: faults{}, annotations: map[string]string{},
			image: firstImage, wantImage: firstImage, instanceManager: "first",
			bootedAt: now.Add(-time.Hour), podStartedAt: now.Add(-time.Hour),
		})
	}

	c.vip = c.nodes[0]
	c.volumes = []*volume{
		{name: "a", replicas: []*replica{{node: c.node("w1"), copied: 100}, {node: c.node("w2"), copied: 100}}},
		{name: "b", replicas: []*replica{{node: c.node("w2"), copied: 100}, {node: c.node("w3"), copied: 100}}},
	}

	return c
}

// keepOneControlPlane turns a new cluster into one with a single control-plane node, and allowDowntime.
func (c *cluster) keepOneControlPlane() { c.nodes = slices.Delete(c.nodes, 1, 3) }

func (c *cluster) controlPlanes() []*node { return c.nodes[:len(c.nodes)-3] }

func (c *cluster) workers() []*node { return c.nodes[len(c.nodes)-3:] }

func (c *cluster) single() bool { return len(c.controlPlanes()) == 1 }

// revision identifies the desired configs.
func (c *cluster) revision() string {
	var desired []string
	for _, n := range c.nodes {
		desired = append(desired, string(n.wantConfig.bytes()))
	}

	return nodeops.Digest(desired...)
}

// named returns the nodes whose names start with a prefix.
func (c *cluster) named(prefix string) []*node {
	return slices.DeleteFunc(slices.Clone(c.nodes), func(n *node) bool { return !strings.HasPrefix(n.name, prefix) })
}

func (c *cluster) node(name string) *node { return c.named(name)[0] }

func (c *cluster) has(f fault) bool { return c.now.Before(c.faults[f]) }

func (c *cluster) hasQuorum() bool {
	return count(c.nodes, (*node).etcdRuns) > len(c.controlPlanes())/2
}

func (c *cluster) connected() bool { return c.vip.canHoldVIP() && !c.has(endpointDown) }

func (c *cluster) log(subject, format string, args ...any) {
	c.transcript = append(c.transcript, fmt.Sprintf("%s  %-4s  %s", c.now.Format(time.TimeOnly), subject, fmt.Sprintf(format, args...)))
}

// step advances the nodes by one tick, and then runs the manager.
func (c *cluster) step() {
	c.now = c.now.Add(tick)

	for _, n := range c.nodes {
		n.advance()
	}

	if !c.vip.canHoldVIP() {
		c.moveVIP()
	}

	c.advanceLonghorn()
	c.advanceJobs()

	for _, n := range c.nodes {
		if !c.has(managerDown) {
			n.operate()
		}
	}

	if c.has(managerDown) {
		c.verdict = rolloutwatch.Verdict{}
	} else {
		c.schedule()
	}
}

func (c *cluster) moveVIP() {
	if i := slices.IndexFunc(c.nodes, func(n *node) bool { return n != c.vip && n.canHoldVIP() }); i >= 0 {
		c.vip = c.nodes[i]
	}
}

// schedule simulates the scheduler: it releases the lease entries of finished operations, and grants new ones.
func (c *cluster) schedule() {
	view := schedule.Input{Cluster: nodeops.Cluster{
		Now: c.now, Timing: nodeops.DefaultTiming(), Disconnected: !c.connected(), Revision: c.revision(), Insist: c.insist,
	}}
	view.Spec.MaxUnavailableWorkers = new(intstr.FromInt(c.maxUnavailable))
	view.Checks.Safety = func(m *nodeops.Machine, disrupted []string) nodeops.Blocker {
		return c.node(m.Name).disruption(m.Work(), steps.ReadsControlPlane|steps.ReadsStorage, disrupted).Check()
	}

	for _, n := range c.nodes {
		if c.lease[n.name] == n.state.History.Last {
			delete(c.lease, n.name)
		}

		if n.deleting && !n.leased() {
			n.replace()
		}

		view.Machines = append(view.Machines, n.machine())
	}

	c.watch(&view)

	admissions := schedule.Admit(view)
	for _, admission := range admissions {
		if m := admission.Machine; admission.Granted {
			c.lease[m.Name] = nodeops.OperationID(*m.Work(), m.State.History)
		}
	}

	c.publish(schedule.NewPlan(admissions).WithHealth(&view))
	c.checkCluster()
}

func (c *cluster) watch(view *schedule.Input) {
	if !c.connected() {
		view.Vitals.Endpoint = "no response"
	}

	if rolloutwatch.NeedsControlPlane(&view.Cluster) {
		view.Vitals.Etcd, view.Vitals.APIServers = c.readEtcd(), c.readAPIServers()
	}

	c.verdict = rolloutwatch.Watch(view.Cluster, c.verdict.Symptoms)
	view.Verdict = c.verdict

	if c.verdict.BlamedMachine != "" {
		culprit := c.node(c.verdict.BlamedMachine)

		state := culprit.state
		state.Failure = c.verdict.Failure
		culprit.save(state)
	}
}

func (c *cluster) publish(plan schedule.Plan) {
	if plan.Reason != controlplanev1.PlanOperationRunningReason && plan.Message != c.plan.Message {
		c.log("plan", "%s: %s", plan.Reason, plan.Message)
	}

	c.plan = plan
}

func (n *node) hasWork() bool { return n.assess().Work.Pending() }

func (n *node) leased() bool { return n.cluster.lease[n.name] != "" || n.state.Running() }

func (n *node) settings() nodeops.Settings {
	settings := nodeops.Settings{DrainTimeout: drainTimeout, ReadyTimeout: readyTimeout, Hooks: n.cluster.hooks}
	if n.locked {
		settings.Hold = nodeops.Blocked(controlplanev1.MachineLockedReason, "the Machine is locked")
	}

	return settings
}

func (n *node) machine() nodeops.Machine {
	nodeDown := n.cluster.connected() && !n.nodeReady()
	assessment := n.assess()
	live := !assessment.Work.Light() && !assessment.Work.Reboots()

	return nodeops.Machine{
		Unhealthy: n.unhealthy(), HoldsVIP: live && n.cluster.vip == n,
		Name: n.name, NodeName: n.name, ControlPlane: n.controlPlane, Deleting: n.deleting, Leased: n.leased(),
		Unavailable: nodeDown || !n.answers() || n.probe().NotReady != "", NodeDown: nodeDown,
		Settings: n.settings(), State: n.state, Assessment: assessment,
	}
}

func (n *node) unhealthy() string {
	switch {
	case !n.answers():
		return "the node is unreachable"
	case n.active.sysctl == evictsPods:
		return "its Node reports DiskPressure"
	default:
		return n.probe().NotReady
	}
}

// replace simulates Cluster API replacing a Machine. The new one boots the desired image and config, and is reachable.
func (n *node) replace() {
	n.cluster.log(n.name, "the Machine is replaced")

	*n = node{
		cluster: n.cluster, name: n.name, controlPlane: n.controlPlane, faults: faults{}, annotations: map[string]string{},
		wantImage: n.wantImage, wantConfig: n.wantConfig, image: firstImage, nextImage: n.wantImage, persistent: n.wantConfig,
		boot: n.boot, bootsAt: n.cluster.now.Add(bootTime),
	}
	n.persistent.firewall = ""
}

// disruption returns the cluster state from which the planner decides whether the node may be disrupted. It fills in only the parts listed
// in reads, so that a step that uses state it did not declare fails the tests.
func (n *node) disruption(work *nodeops.Work, reads steps.Reads, disrupted []string) safety.Disruption {
	c := n.cluster
	d := safety.Disruption{
		Machine: n.name, ControlPlane: n.controlPlane, Work: work, EndpointDown: c.verdict.EndpointDown != "",
		Request: storage.Request{Node: n.name, Disrupted: disrupted, Policy: storage.PolicyOf(nil), AllowDowntime: c.single()},
	}
	d.Request.Policy.Reboot.Strategy = c.rebootStrategy
	d.Request.Policy.MaxConcurrentDisruptions = c.maxStorageDisruptions

	if reads.Has(steps.ReadsStorage) && work.Reboots() {
		d.Storage = c.readLonghorn()
	}

	if reads.Has(steps.ReadsControlPlane) && n.controlPlane {
		d.Etcd, d.APIServers = c.readEtcd(), c.readAPIServers()
	}

	return d
}

func (c *cluster) readEtcd() etcd.Cluster {
	var (
		members []etcd.Member
		hosts   []etcd.Host
		leader  etcd.MemberID
	)

	for i, n := range c.controlPlanes() {
		members = append(members, etcd.Member{ID: etcd.MemberID(i + 1), Name: n.name})

		if n.etcdRuns() && c.hasQuorum() {
			leader = members[i].ID
		}
	}

	for i, n := range c.controlPlanes() {
		host := etcd.Host{Name: n.name, Recorded: []etcd.MemberID{members[i].ID}}
		if n.etcdRuns() {
			host.View = etcd.View{Answered: true, Data: etcd.DataPresent, Self: members[i].ID, Members: members, Leader: leader}
		}

		hosts = append(hosts, host)
	}

	return etcd.Assess(hosts)
}

func (c *cluster) readAPIServers() health.APIServers {
	var servers health.APIServers

	for _, n := range c.controlPlanes() {
		server := health.APIServer{Machine: n.name, Responded: n.servesAPI(), PodReady: n.reachable() && n.started(), NodeProblem: n.probe().NotReady}
		if !n.reachable() {
			server.NodeProblem = "the node is unreachable"
		}

		if !n.servesAPI() {
			server.NotReady = "it refuses connections"
		}

		servers = append(servers, server)
	}

	return servers
}
