// SPDX-License-Identifier: Apache-2.0

package bubble

import (
	"fmt"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	machineapi "github.com/siderolabs/talos/pkg/machinery/api/machine"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/expiry"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/steps"
	"github.com/maesh-dev/ichor/internal/core/version"
	"github.com/maesh-dev/ichor/test/framework/nodeopstest"
	"github.com/maesh-dev/ichor/test/sim/talossim"
)

// longestStep bounds how long a step may make no progress without becoming stuck.
const longestStep = 8 * time.Minute

// audit checks the invariants against the true state of the nodes, never against what the Reconciler concludes. It also
// keeps a transcript for each Machine, because the order between Machines is not always defined.
type audit struct {
	*Cluster

	// byHand is true during a call of the user.
	byHand     atomic.Bool
	lastByHand time.Time

	// verified holds, for each Machine, a digest of the last state in which its node was found to be up to date.
	verified map[string]string

	mu          sync.Mutex
	lines       map[string][]string
	otherEvents []string

	// violations is nil unless the test breaks invariants on purpose.
	violations *string

	// started lists the Machines in the order in which their operations began.
	started []string

	// upgradeWritten is when the manager last wrote to a Machine that was being upgraded. That includes the upgrade's end.
	upgradeWritten time.Time

	// done counts the calls and Jobs of each Machine's current operation.
	done map[string]map[string]int
}

func newAudit(c *Cluster) *audit {
	return &audit{Cluster: c, lines: map[string][]string{}, done: map[string]map[string]int{}, verified: map[string]string{}}
}

func (a *audit) Never(violated bool, format string, args ...any) {
	if !violated {
		return
	}

	a.mu.Lock()
	defer a.mu.Unlock()

	if a.violations == nil {
		a.T.Errorf(format, args...)
	} else {
		*a.violations += fmt.Sprintf(format, args...) + "\n"
	}
}

// Violations returns the violations of invariants from now on, as they accumulate. They then no longer fail the test.
func (c *Cluster) Violations() func() string {
	a := c.Audit

	a.mu.Lock()
	defer a.mu.Unlock()

	a.violations = new("")

	return func() string {
		a.mu.Lock()
		defer a.mu.Unlock()

		return *a.violations
	}
}

// checkRequest verifies that the manager deletes no Node. That needs the reset of a host, which no bubble has.
func (a *audit) checkRequest(r *http.Request) {
	a.Never(r.Method == http.MethodDelete && strings.HasPrefix(r.URL.Path, "/api/v1/nodes"), "the manager deletes %s", r.URL.Path)
}

// Log leaves out a repetition of the last line, because the number of attempts depends on timing.
func (a *audit) Log(machine, line string) {
	a.mu.Lock()
	defer a.mu.Unlock()

	a.lines[machine] = slices.Compact(append(a.lines[machine], line))
}

func (a *audit) Transcript() string {
	a.mu.Lock()
	defer a.mu.Unlock()

	var text strings.Builder

	for _, machine := range slices.Sorted(maps.Keys(a.lines)) {
		for _, line := range a.lines[machine] {
			fmt.Fprintf(&text, "%-4s %s\n", machine, line)
		}
	}

	return text.String()
}

// Add counts something that has happened in a Machine's current operation, and returns the new total.
func (a *audit) Add(machine, what string, times int) int {
	a.mu.Lock()
	defer a.mu.Unlock()

	if a.done[machine] == nil {
		a.done[machine] = map[string]int{}
	}

	a.done[machine][what] += times

	return a.done[machine][what]
}

func (a *audit) has(machine, what string) bool { return a.Add(machine, what, 0) > 0 }

// Eventf implements events.EventRecorder.
func (a *audit) Eventf(regarding, _ runtime.Object, eventType, reason, _, note string, args ...any) {
	message := fmt.Sprintf(note, args...)
	a.checkNoSecret("event "+reason, message)

	switch machine, ofMachine := regarding.(*clusterv1.Machine); {
	case !ofMachine:
		a.mu.Lock()
		defer a.mu.Unlock()

		a.otherEvents = append(a.otherEvents, eventType+" "+reason+": "+message)
	case reason == "OperationEnded":
		outcome, _, _ := strings.Cut(message, ":")
		a.Log(machine.Name, "ends: "+outcome)
	default:
		a.Add(machine.Name, reason, 1)
		a.Log(machine.Name, "  event "+reason)
	}
}

// Events returns the events of objects other than Machines, as "TYPE REASON: MESSAGE".
func (c *Cluster) Events() []string {
	c.Audit.mu.Lock()
	defer c.Audit.mu.Unlock()

	return slices.Clone(c.Audit.otherEvents)
}

// Order returns the Machines in the order in which their operations began.
func (c *Cluster) Order() []string {
	c.Audit.mu.Lock()
	defer c.Audit.mu.Unlock()

	return slices.Clone(c.Audit.started)
}

// callNames holds the Talos calls that change a node, except those with a mode.
var callNames = map[string]string{
	"ImagePull": "Pull", "ImageService/Pull": "Pull", "LifecycleService/Upgrade": "Install", "Upgrade": "Upgrade", "Rollback": "Rollback",
	"ServiceRestart": "MoveVIP", "EtcdForfeitLeadership": "ForfeitLeadership", "Shutdown": "Shutdown",
}

func callName(method string, request any) string {
	switch request := request.(type) {
	case *machineapi.ApplyConfigurationRequest:
		return "Apply " + request.GetMode().String()
	case *machineapi.RebootRequest:
		return strings.TrimSuffix("Reboot "+request.GetMode().String(), " DEFAULT")
	default:
		return callNames[method]
	}
}

func (a *audit) checkCall(node *talossim.Node, method string, request any) {
	call := callName(method, request)
	name := node.Name()
	if call == "" || a.byHand.Load() || a.replacesMachines {
		return
	}

	machine := a.Machine(name)
	record := stateOf(machine).Record

	if call == "Pull" && record.ID == "" && a.mayPullAhead() {
		return
	}

	a.Log(name, "  calls "+call)

	if call == "Shutdown" && a.Shutdown().Active() {
		a.checkClusterShutdown(node, machine)

		return
	}

	if call == "Pull" && node.ControlPlane() && record.ID == "" && slices.ContainsFunc(a.Machines(), pullsForControlPlane) {
		return
	}

	a.checkOwnCall(node, machine, call)
}

// noteWrite must precede each write of the manager to a Machine.
func (a *audit) noteWrite(stored *clusterv1.Machine) {
	a.mu.Lock()
	defer a.mu.Unlock()

	if upgradesTalos(*stored) {
		a.upgradeWritten = time.Now()
	}
}

// mayPullAhead reports whether a node is being upgraded. The next node is told to pull during that upgrade, so its call
// can also arrive just after the end.
func (a *audit) mayPullAhead() bool {
	running := slices.ContainsFunc(a.Machines(), upgradesTalos)

	a.mu.Lock()
	defer a.mu.Unlock()

	return running || time.Since(a.upgradeWritten) <= Tick
}

func upgradesTalos(machine clusterv1.Machine) bool {
	return stateOf(&machine).Record.Work.Kind == nodeops.KindUpgrade
}

// checkOwnCall checks a call that must belong to the Machine's own operation.
func (a *audit) checkOwnCall(node *talossim.Node, machine *clusterv1.Machine, call string) {
	name := node.Name()
	record := stateOf(machine).Record

	a.Never(record.ID == "", "%s on %s without a stored record", call, name)
	a.Never(a.lease().Entries[name].Operation != record.ID, "%s on %s without the lease", call, name)
	a.Never(!metav1.HasAnnotation(machine.ObjectMeta, clusterv1.MachineSkipRemediationAnnotation), "%s on %s while it can be remediated", call, name)
	a.Never(a.Add(name, call, 1) > 1 && call == "Rollback", "a second rollback on %s boots the failed image again", name)

	if record.Work.Urgent() {
		a.checkUrgentCall(machine, call, &record.Work)
	}

	switch {
	case call == "Install" && record.Step == nodeops.StepVerify:
		previous := version.EtcdOf(nodeopstest.Must(version.ParseTalos(record.Before.System.Version)))
		a.Never(!node.ControlPlane() || (previous != "" && version.EtcdReads(previous, node.EtcdStorageVersion())), "an install on %s deletes a usable rollback image", name)
		a.Add(name, earlierInstalls, 1)
	case strings.HasPrefix(call, "Reboot"), call == "Upgrade", call == "Install", call == "Shutdown":
		a.checkReboot(node, machine, call)
	case call == "Rollback":
		a.checkControlPlaneSurvives(node, call, true)
	case call == "Apply TRY" && !record.Work.Light():
		a.checkTry(node, &record.Work)
	case call == "Apply NO_REBOOT" && record.Step == nodeops.StepTry:
		a.Never(a.has(name, servedBeforeTry) && !node.ServesAPI() && !a.insists(), "a harmful config is confirmed on %s", name)
	}
}

// pullsForControlPlane reports whether a Machine's operation is one for which all control-plane nodes pull their
// Kubernetes images.
func pullsForControlPlane(machine clusterv1.Machine) bool {
	state := stateOf(&machine)
	component := state.Record.Work.Component
	afterFailure := component != "" && state.History.MustPullAfresh

	return state.Record.Step == nodeops.StepPull && (component == "kube-apiserver" || afterFailure)
}

func (a *audit) checkUrgentCall(machine *clusterv1.Machine, call string, work *nodeops.Work) {
	disrupts := !work.Light() && strings.HasPrefix(call, "Apply")

	a.Never(call == "MoveVIP" || call == "Pull", "urgent work on %s calls %s", machine.Name, call)
	a.Never(disrupts && metav1.HasLabel(machine.ObjectMeta, controlplanev1.LockLabel), "%s on %s while it is locked", call, machine.Name)
}

// onlyControllerManager matches the summary of a change that leaves the API server running.
var onlyControllerManager = regexp.MustCompile(` at KubeControllerManagerConfig\S*$`)

const servedBeforeTry = "served before the try"

func (a *audit) insists() bool {
	return a.hasInsisted.Load()
}

func (a *audit) checkTry(node *talossim.Node, work *nodeops.Work) {
	if node.ServesAPI() {
		a.Add(node.Name(), servedBeforeTry, 1)
	}

	keepsVIP := node.HoldsVIP() && node.ServesAPI() && !work.GoesBack() && !a.has(node.Name(), "MoveVIP")
	_, restartsKubelet := work.UpgradedImages()["kubelet"] // which releases the address
	releasesVIP := restartsKubelet && work.FollowsAPIServers()

	a.Never(keepsVIP && !releasesVIP && !onlyControllerManager.MatchString(work.Summary), "a try on %s while it holds the virtual IP", node.Name())
	a.checkControlPlaneSurvives(node, "a try", work.Urgent())
}

func (a *audit) checkReboot(node *talossim.Node, machine *clusterv1.Machine, call string) {
	name := node.Name()
	record := stateOf(machine).Record

	a.Never(metav1.HasLabel(machine.ObjectMeta, controlplanev1.LockLabel), "%s on %s while it is locked", call, name)
	a.checkControlPlaneSurvives(node, call, record.Work.Urgent())

	if record.Work.Urgent() {
		return
	}

	drained := (a.Cordoned(name) || len(a.World.Nodes()) == 1) && !a.HasPod(appOn(name))
	a.Never(!drained, "%s on %s before it is drained", call, name)
	a.Never(record.Hooks.BeforeDrain.IsDefined() && !a.has(name, Succeeded(nodeops.HookBeforeDrain)), "%s on %s before its first hook has succeeded", call, name)
}

// checkControlPlaneSurvives requires that both other nodes serve. A repair needs only one, or none if the node does not
// serve either.
func (a *audit) checkControlPlaneSurvives(node *talossim.Node, call string, repairs bool) {
	others := slices.DeleteFunc(a.Nodes("cp"), func(other *talossim.Node) bool { return other == node })
	if !node.ControlPlane() || len(others) == 0 {
		return
	}

	// The node is read first, because a quorum may be returning.
	serves := node.ServesAPI()
	members := Count(others, (*talossim.Node).EtcdRuns)
	servers := Count(others, (*talossim.Node).ServesAPI)
	stopsEtcd := call != "a try" && node.EtcdRuns()

	a.Never(stopsEtcd && members == 1, "%s on %s although quorum would not survive", call, node.Name())
	a.Never(!repairs && serves && servers < 2, "%s on %s while only %d other API servers serve", call, node.Name(), servers)
	a.Never(repairs && serves && members > 0 && servers == 0, "%s on %s, which has the last API server", call, node.Name())
}

func (a *audit) checkTransition(old, machine *clusterv1.Machine) {
	name := machine.Name
	before := stateOf(old)
	after := stateOf(machine)
	from, to := before.Record.Step, after.Record.Step

	a.checkSkew()

	movesWorkloads := to == nodeops.StepDrain || to == nodeops.StepEvict
	a.Never(after.Record.Work.Urgent() && movesWorkloads, "urgent work on %s reaches step %s", name, to)

	awaitsHook := after.Record.Hooks.BeforeDrain.IsDefined() && !a.has(name, Succeeded(nodeops.HookBeforeDrain))
	a.Never(awaitsHook && movesWorkloads, "step %s on %s before its first hook has succeeded", to, name)

	switch {
	case from == to:
		if after.Record.Stuck && !before.Record.Stuck {
			a.Log(name, "  is stuck")
		}

		return
	case !before.Running():
		a.checkStart(name, &before, &after.Record)

		return
	case after.Running():
		a.Log(name, string(to))
	default:
		a.checkEnd(&before, machine)
	}

	endedByUser := (before.Abort || !machine.DeletionTimestamp.IsZero()) && (to == nodeops.StepRestore || to == nodeops.StepEnd)
	withdrawn := after.Record.Message == expiry.ErrExpired.Error() && slices.Contains(steps.RulesOf(to).Next, from)
	a.Never(!endedByUser && !withdrawn && !slices.Contains(steps.RulesOf(from).Next, to), "the table of steps has no transition from %s to %q", from, to)
}

func (a *audit) checkStart(name string, before *nodeops.State, record *nodeops.Record) {
	a.Log(name, fmt.Sprintf("%s, to %s", record.Step, record.Work.Summary))
	a.Never(!slices.Contains(steps.First, record.Step), "an operation on %s starts at %s", name, record.Step)
	a.Never(record.Step == nodeops.StepRestore && before.History.DeferredCleanup == nil, "%s starts cleanup that was not deferred", name)
	a.Never(record.Cordons() && !record.CleanupOnly && before.History.DeferredCleanup != nil, "%s starts a drain although its cleanup is deferred", name)

	work := &record.Work
	hasFailed := before.Failure.Kind == work.Kind && before.Failure.Goal == work.Goal
	mayRetry := work.TakesBack() || work.Urgent() || work.Reverts() || a.insists()
	a.Never(hasFailed && !mayRetry, "%s retries work that has failed", name)

	installs := a.Installs(name)

	a.mu.Lock()
	defer a.mu.Unlock()

	a.started = append(a.started, name)
	a.done[name] = map[string]int{earlierInstalls: installs}

	// Cleanup has to run the second hook of the operation that it ends.
	if record.Hooks.InProgress() {
		a.done[name][string(nodeops.HookBeforeDrain)] = 1
	}
}

const earlierInstalls = "installs before the operation"

func (a *audit) checkEnd(before *nodeops.State, machine *clusterv1.Machine) {
	name := machine.Name
	givenUp := before.Abort && before.Record.Stuck && before.Record.Step == nodeops.StepAfterHook
	unpaired := a.has(name, string(nodeops.HookBeforeDrain)) && !a.has(name, Succeeded(nodeops.HookAfterReboot))

	// Routine work has no events.
	after := stateOf(machine)
	if outcome := after.Outcome(before.Record.Work); outcome == nodeops.OutcomeSucceeded && !before.Record.CleanupOnly && !a.has(name, "OperationStarted") {
		a.Log(name, "ends: "+outcome)
	}

	a.Never(a.Add(name, earlierInstalls, 0)+1 < a.Installs(name), "a second install on %s deletes its rollback image", name)

	// The remaining invariants then apply to the end of the cleanup, without which the cluster does not converge.
	if deferred := after.History.DeferredCleanup; deferred != nil {
		a.Never(unpaired && !deferred.Hooks.InProgress(), "the operation on %s forgets its pending second hook", name)

		return
	}

	a.Never(unpaired && !givenUp, "the operation on %s ends without its second hook", name)

	keepsHook := metav1.HasAnnotation(machine.ObjectMeta, controlplanev1.AfterRebootHookAnnotation) && !after.History.Rebuilds.Pending()
	a.Never(keepsHook, "the operation on %s leaves its deletion hook behind", name)
	a.Never(!before.Abort && machine.DeletionTimestamp.IsZero() && a.Cordoned(name), "the operation on %s leaves it cordoned", name)
}

// checkCluster verifies the invariants that span Machines.
func (a *audit) checkCluster() {
	machines := a.Machines()
	disrupted := map[bool]int{}
	rebooting := map[bool]int{}

	a.checkPlan(machines)
	a.checkLease()
	a.checkSkew()

	for _, machine := range machines {
		record := stateOf(&machine).Record
		if record.ID == "" {
			continue
		}

		if !record.Work.GoesBack() && !record.Work.Light() {
			disrupted[util.IsControlPlaneMachine(&machine)]++
		}

		if record.Step == nodeops.StepReboot && !record.Stuck && a.Node(machine.Name).State() != talossim.NodeReady {
			rebooting[util.IsControlPlaneMachine(&machine)]++
		}

		waits := time.Since(record.Since) > longestStep && time.Since(record.Progress.Time) > longestStep
		a.Never(waits && !record.Stuck && record.Step != nodeops.StepOutOfService, "step %s on %s waits without becoming stuck", record.Step, machine.Name)
	}

	a.Never(disrupted[true] > 1, "two control-plane nodes are disrupted at once")
	a.Never(disrupted[false] > 1, "two workers are disrupted at once")
	a.Never(rebooting[true] > 1, "two control-plane nodes reboot at once")
	a.Never(rebooting[false] > 1, "two workers reboot at once")
}

func (a *audit) checkLease() {
	holders := 0

	for _, entry := range a.lease().Entries {
		if entry.ControlPlane && !strings.HasPrefix(entry.Operation, "revert-") {
			holders++
		}
	}

	a.Never(holders > 1, "two control-plane Machines hold the lease")
}

// Succeeded names the success of a hook's Job for Add.
func Succeeded(hook nodeops.Hook) string { return string(hook) + " succeeded" }
