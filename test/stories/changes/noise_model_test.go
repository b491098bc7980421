// SPDX-License-Identifier: Apache-2.0

package changes_test

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/kubernetes/fake"
	clienttesting "k8s.io/client-go/testing"

	"github.com/maesh-dev/ichor/internal/adapter/workload"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/rolloutwatch"
	"github.com/maesh-dev/ichor/internal/core/nodeops/schedule"
	"github.com/maesh-dev/ichor/internal/core/nodeops/steps"
	"github.com/maesh-dev/ichor/test/framework/bubble"
	"github.com/maesh-dev/ichor/test/framework/nodeopstest"
)

// modelTick is how often the manager polls a node in try mode.
const modelTick = 2500 * time.Millisecond

// application has one pod on each node. Each pod fails by itself, on average after every, for between shortest and longest.
type application struct {
	name                     string
	every, shortest, longest time.Duration

	// pending is true if the failed pod waits for a Node, and rolls if an edit of the controller has replaced it.
	pending, rolls bool
}

// victim is the application that harmful changes break. It does not fail by itself, because only an available pod can show harm.
const victim = "shop"

var applications = []application{
	{name: victim},
	{name: "slow", every: 2 * time.Minute, shortest: 45 * time.Second, longest: 3 * time.Minute},
	{name: "flaps", every: 30 * time.Second, shortest: 5 * time.Second, longest: time.Minute},
	{name: "rolls", every: time.Minute, shortest: 15 * time.Second, longest: 50 * time.Second, rolls: true},
	{name: "preempted", every: 10 * time.Minute, shortest: 5 * time.Second, longest: time.Minute, pending: true},
	{name: "breaks", every: 30 * time.Minute, shortest: time.Hour, longest: 2 * time.Hour},
}

// noisyNode is a worker with Talos' try mode.
type noisyNode struct {
	nodeops.Machine

	active, persistent, granted string
	interruptible               bool

	// harmAt is when the active config starts to do its harm, and undoAt when Talos ends try mode.
	harmAt, undoAt, reclaimAt time.Time

	downUntil map[string]time.Time
}

// noisyCluster rolls one change out to three workers, with the default timing.
type noisyCluster struct {
	t      *testing.T
	random *rand.Rand
	work   nodeops.Work
	harm   harm

	now          time.Time
	nodes        []*noisyNode
	edits        map[string]int64
	verdict      rolloutwatch.Verdict
	investigated bool

	// failure is why the rollout first stopped.
	failure string
}

func newNoisyCluster(t *testing.T, random *rand.Rand, work nodeops.Work, effect harm) *noisyCluster {
	c := &noisyCluster{t: t, random: random, work: work, harm: effect, now: nodeopstest.Now, edits: map[string]int64{}}

	for i := range 3 {
		n := &noisyNode{active: "old", persistent: "old", interruptible: random.IntN(3) == 0, downUntil: map[string]time.Time{}}
		n.Name = fmt.Sprint("w", i)
		n.Settings = nodeops.Settings{ReadyTimeout: 20 * time.Minute, WorkloadsTimeout: 5 * time.Minute}
		c.nodes = append(c.nodes, n)
	}

	if n := bubble.Pick(random, c.nodes...); n.interruptible {
		n.reclaimAt = c.after(0, 5*time.Minute)
	}

	return c
}

func (c *noisyCluster) after(shortest, longest time.Duration) time.Time {
	return c.now.Add(shortest + time.Duration(c.random.Int64N(int64(longest-shortest))))
}

func (c *noisyCluster) past(moment time.Time) bool { return !moment.IsZero() && c.now.After(moment) }

// run reports whether the rollout and its watch end in time.
func (c *noisyCluster) run(limit time.Duration) bool {
	lastBusy := c.now

	for end := c.now.Add(limit); c.now.Before(end); c.now = c.now.Add(modelTick) {
		c.nodes = slices.DeleteFunc(c.nodes, func(n *noisyNode) bool { return n.Deleting })

		for _, n := range c.nodes {
			c.disturb(n)
			c.operate(n)

			// A MachineHealthCheck deletes a reclaimed Machine. An operation suspends that, and asks the user to once it is stuck.
			deletable := !n.State.Running() || n.State.Record.Stuck
			n.Deleting = c.past(n.reclaimAt) && c.now.Sub(n.reclaimAt) > 5*time.Minute && deletable
			c.failure = cmp.Or(c.failure, n.State.Failure.Message)

			if n.Leased || c.verdict.Watching || !n.reclaimAt.IsZero() {
				lastBusy = c.now
			}
		}

		c.schedule()

		if c.now.Sub(lastBusy) > time.Minute {
			return true
		}
	}

	return false
}

// changed counts the nodes that run the change.
func (c *noisyCluster) changed() int {
	return len(slices.DeleteFunc(slices.Clone(c.nodes), func(n *noisyNode) bool { return n.active == "old" }))
}

func (c *noisyCluster) disturb(n *noisyNode) {
	if c.past(n.undoAt) {
		n.active = n.persistent
	}

	for _, app := range applications {
		if app.every == 0 || c.now.Before(n.downUntil[app.name]) || c.random.Int64N(int64(app.every)) >= int64(modelTick) {
			continue
		}

		n.downUntil[app.name] = c.after(app.shortest, app.longest)

		if app.rolls {
			c.edits[app.name]++
		}
	}

	n.Unhealthy = ""

	switch {
	case c.past(n.reclaimAt):
		n.Unhealthy = "the node is unreachable"
	case n.active == "old", !c.past(n.harmAt), c.harm == noHarm:
	case c.harm == nodeNotReady:
		n.Unhealthy = "its Node is not ready"
	case c.harm == podNeverReturns:
		n.downUntil[victim] = c.now.Add(24 * time.Hour)
	default:
		n.downUntil[victim] = c.after(modelTick, 90*time.Second)
	}

	n.Unavailable = n.Unhealthy != ""
}

func (c *noisyCluster) schedule() {
	input := schedule.Input{Cluster: nodeops.Cluster{Now: c.now, Timing: nodeops.DefaultTiming(), Machines: make([]nodeops.Machine, len(c.nodes))}}
	byName := map[string]*noisyNode{}

	for i, n := range c.nodes {
		input.Machines[i] = n.Machine
		byName[n.Name] = n
	}

	c.verdict = rolloutwatch.Watch(input.Cluster, c.verdict.Symptoms)
	input.Verdict = c.verdict
	input.Checks.Safety = schedule.AssumeSafe

	if blamed := byName[c.verdict.BlamedMachine]; blamed != nil {
		blamed.State.Failure = c.verdict.Failure
	}

	for _, admission := range schedule.Admit(input) {
		if m := admission.Machine; admission.Granted {
			byName[m.Name].granted = nodeops.OperationID(*m.Work(), m.State.History)
		}
	}
}

func (c *noisyCluster) assess(n *noisyNode, takeBack bool) nodeops.Assessment {
	if c.past(n.reclaimAt) {
		return nodeops.Assessment{}
	}

	a := nodeops.Assessment{Current: nodeopstest.Target, Target: nodeopstest.Target, Goals: map[nodeops.Kind]nodeops.Goal{nodeops.KindConfig: "new"}}

	switch {
	case n.active == "old":
		a.Work = c.work
		a.TakenBack = takeBack
	case takeBack:
		a.Work = c.work
		a.Work.Key = "old"
		a.Work.Signature = "old"
		a.Work.Purpose = nodeops.PurposeTakeBack
		a.Work.ConfigHash = nodeops.Hash([]byte("old"))
	}

	return a
}

func (c *noisyCluster) observe(n *noisyNode) steps.Operation {
	o := steps.Operation{
		Now: c.now, Timing: nodeops.DefaultTiming(), Settings: n.Settings, State: n.State, GrantedID: n.granted,
		Verdict: c.verdict, Orders: c.verdict.Orders[n.Name], StartFacts: steps.StartFacts{Interruptible: n.interruptible},
		Poll:   steps.Poll{Node: nodeops.Node{Active: []byte(n.active), Persistent: []byte(n.persistent), NotReady: n.Unhealthy}},
		Proven: slices.ContainsFunc(c.nodes, func(other *noisyNode) bool { return other.State.History.Verified[nodeops.KindConfig] == "new" }),
	}
	o.Assessment = c.assess(n, o.TakesBack())

	if c.past(n.reclaimAt) {
		o.Node = nodeops.Node{}
		o.Unreachable = n.Unhealthy
	}

	switch reads := o.Reads(); {
	case reads.Has(steps.ReadsWorkloads):
		o.Workloads = nodeopstest.Must(c.availability(n).OnNode(c.t.Context()))
	case reads.Has(steps.ReadsOutages):
		o.Outages = nodeopstest.Must(c.availability(n).Outages(c.t.Context(), n.State.Record.Workloads))
	}

	return o
}

func (c *noisyCluster) operate(n *noisyNode) {
	o := c.observe(n)
	d := steps.Next(o)

	switch try, tries := d.Action.(steps.Try); {
	case tries:
		o.State = d.State
		n.active = string(d.State.Record.Work.Key)
		n.undoAt = c.now.Add(try.Timeout)
		n.harmAt = c.after(0, o.Timing.Settle)

		if c.harm == nodeNotReady {
			n.harmAt = c.after(0, 2*time.Minute)
		}
	case d.Action == steps.Confirm{}:
		n.persistent = n.active
	case d.Action == steps.Undo{}, d.Action == steps.Revert{}:
		n.active = "old"
		n.persistent = "old"
	}

	if d.Action != nil {
		d.State = steps.After(o, d, steps.Result{})
	}

	o.State = d.State
	n.State, n.Leased, n.Assessment = d.State, d.State.Running(), c.assess(n, o.TakesBack())
	c.investigated = c.investigated || n.State.History.Trial.Investigation.Started()
}

// availability reads a Kubernetes API in which each application is a ReplicaSet.
func (c *noisyCluster) availability(n *noisyNode) workload.Availability {
	api := &fake.Clientset{}
	api.AddReactor("get", "replicasets", func(action clienttesting.Action) (bool, runtime.Object, error) {
		return true, c.replicaSet(action.(clienttesting.GetAction).GetName()), nil
	})
	api.AddReactor("list", "pods", func(action clienttesting.Action) (bool, runtime.Object, error) {
		return true, c.pods(action.(clienttesting.ListAction).GetListRestrictions().Fields), nil
	})

	return workload.Availability{Client: api, Node: n.Name, Now: c.now}
}

func (c *noisyCluster) replicaSet(name string) *appsv1.ReplicaSet {
	set := &appsv1.ReplicaSet{ObjectMeta: bubble.InDefault(name)}
	set.Generation = 1 + c.edits[name]
	set.Status.Replicas = int32(len(c.nodes))
	set.Spec.Replicas = &set.Status.Replicas
	set.Spec.Selector = &metav1.LabelSelector{MatchLabels: set.Labels}

	for _, n := range c.nodes {
		if !c.now.Before(n.downUntil[name]) {
			set.Status.AvailableReplicas++
		}
	}

	return set
}

func (c *noisyCluster) pods(selector fields.Selector) *corev1.PodList {
	list := &corev1.PodList{}
	wanted, onlyWanted := selector.RequiresExactMatch("spec.nodeName")

	for _, n := range c.nodes {
		for _, app := range applications {
			node := n.Name
			condition := corev1.PodCondition{Type: corev1.PodReady, Status: corev1.ConditionFalse}

			switch {
			case !c.now.Before(n.downUntil[app.name]):
				condition.Status = corev1.ConditionTrue
			case app.pending, app.name == victim && c.harm == podDoesNotFit:
				node = ""
				condition.Type = corev1.PodScheduled
			}

			if onlyWanted && node != wanted {
				continue
			}

			pod := corev1.Pod{ObjectMeta: bubble.InDefault(app.name)}
			pod.OwnerReferences = []metav1.OwnerReference{{APIVersion: "apps/v1", Kind: nodeops.KindReplicaSet, Name: app.name, Controller: new(true)}}
			pod.Spec.NodeName = node
			pod.Status.Conditions = []corev1.PodCondition{condition}
			list.Items = append(list.Items, pod)
		}
	}

	return list
}
