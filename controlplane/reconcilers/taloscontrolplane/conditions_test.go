// SPDX-License-Identifier: Apache-2.0

package taloscontrolplane

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util/conditions"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/controlplane"
	"github.com/maesh-dev/ichor/internal/core/etcd"
	"github.com/maesh-dev/ichor/test/framework/check"
)

// healthyPlane returns a fully healthy control plane of three machines.
func healthyPlane() *observation {
	seen := &observation{controlPlane: planeWith(nil), clusterName: "prod", bundle: &corev1.Secret{}}
	seen.controlPlane.Spec.Replicas = new(int32(3))
	seen.snapshot = controlplane.Snapshot{
		Now: time.Unix(1000, 0), Cluster: &controlplane.Cluster{Name: "prod"}, ControlPlane: controlplane.ControlPlane{Initialized: true, Spec: seen.controlPlane.Spec},
	}

	var members []etcd.Member
	for i := 1; i <= 3; i++ {
		members = append(members, etcd.Member{
			ID: etcd.MemberID(i), Name: fmt.Sprintf("cp-%d", i), PeerURLs: []string{fmt.Sprintf("https://10.0.0.%d:2380", i)},
		})
	}

	for i := 1; i <= 3; i++ {
		name := fmt.Sprintf("cp-%d", i)

		object := &clusterv1.Machine{ObjectMeta: metav1.ObjectMeta{Name: name}, Spec: clusterv1.MachineSpec{ProviderID: "sim:///" + name, Version: "v1.36.1"}}
		for _, gate := range readinessGates {
			conditions.Set(object, trueCondition(gate.ConditionType, controlplanev1.MachineHealthyReason, ""))
		}

		conditions.Set(object, trueCondition(controlplanev1.MachineUpToDateCondition, controlplanev1.MachineUpToDateReason, ""))

		seen.machines = append(seen.machines, &machine{object: object, stored: object.DeepCopy()})
		seen.snapshot.Machines = append(seen.snapshot.Machines, controlplane.Machine{
			Name: name, Ours: true, NodeName: name, Addresses: []string{fmt.Sprintf("10.0.0.%d", i)}, RecordedMembers: []etcd.MemberID{etcd.MemberID(i)},
			Etcd: etcd.View{Answered: true, Data: etcd.DataPresent, Self: etcd.MemberID(i), Leader: 1, Applied: 10, Members: members},
		})
	}

	return seen
}

// withCondition sets a condition on some of the control plane's Machines.
func withCondition(condition string, status metav1.ConditionStatus, message string, machines ...int) func(*observation) {
	return func(seen *observation) {
		for _, i := range machines {
			conditions.Set(seen.machines[i-1].object, metav1.Condition{Type: condition, Status: status, Reason: "X", Message: message})
		}
	}
}

// changeMembers changes the etcd member list that every node reports.
func changeMembers(change func([]etcd.Member)) func(*observation) {
	return func(seen *observation) {
		for i := range seen.snapshot.Machines {
			view := &seen.snapshot.Machines[i].Etcd
			view.Members = append([]etcd.Member(nil), view.Members...)
			change(view.Members)
		}
	}
}

func combine(changes ...func(*observation)) func(*observation) {
	return func(seen *observation) {
		for _, change := range changes {
			change(seen)
		}
	}
}

// contract: a control plane is available while etcd has quorum, one machine serves and the certificates exist. Each
// case changes a healthy control plane of three Machines, and gives the start of one condition as "status reason:
// message". withCondition sets a condition, with its status and message, on the Machines with the given numbers.
func TestEveryConditionReasonFollowsFromTheState(t *testing.T) {
	const (
		available          = controlplanev1.AvailableCondition
		member             = controlplanev1.MachineEtcdMemberHealthyCondition
		server             = controlplanev1.MachineAPIServerPodHealthyCondition
		manager            = controlplanev1.MachineControllerManagerPodHealthyCondition
		etcdCluster        = controlplanev1.EtcdClusterHealthyCondition
		components         = controlplanev1.ControlPlaneComponentsHealthyCondition
		isFalse, isUnknown = metav1.ConditionFalse, metav1.ConditionUnknown
	)

	corrupt := etcd.Alarm{Member: 2, Type: "CORRUPT"}

	allUnreachable := func(seen *observation) {
		for i := range seen.snapshot.Machines {
			seen.snapshot.Machines[i].Etcd = etcd.View{Problem: "connection refused"}
		}
	}

	tests := map[string]struct {
		change    func(*observation)
		condition string
		want      string
	}{
		"healthy, available":                    {combine(), available, "True Available: "},
		"healthy, etcd":                         {combine(), etcdCluster, "True Healthy: "},
		"healthy, components":                   {combine(), components, "True Healthy: "},
		"one member is unhealthy":               {withCondition(member, isFalse, "", 3), available, "True Available: "},
		"two members are unhealthy":             {withCondition(member, isFalse, "", 2, 3), available, "False NotAvailable: 1 of 3 etcd members are healthy, and 2 are needed"},
		"two members are unknown":               {withCondition(member, isUnknown, "", 2, 3), available, "Unknown AvailableUnknown: 1 of 3 etcd members are healthy, and 2 are needed"},
		"one machine serves":                    {withCondition(server, isFalse, "", 2, 3), available, "True Available: "},
		"no machine has all components healthy": {combine(withCondition(server, isFalse, "", 1, 2), withCondition(manager, isFalse, "", 3)), available, "False NotAvailable: No machine has a healthy API server"},
		"serving is unknown":                    {combine(withCondition(server, isFalse, "", 1, 2), withCondition(manager, isUnknown, "", 3)), available, "Unknown AvailableUnknown: No machine has a healthy API server"},
		"control plane is being deleted":        {func(seen *observation) { seen.snapshot.ControlPlane.Deleting = true }, available, "False NotAvailable: The control plane is being deleted"},
		"a component is unhealthy": {
			withCondition(server, isFalse, "kube-apiserver is not ready", 2), components, "False NotHealthy: Machine cp-2: kube-apiserver is not ready",
		},
		"a component is unknown": {withCondition(server, isUnknown, "", 2), components, "Unknown HealthUnknown: Component health is unknown on Machine cp-2"},
		"nothing is provisioned": {func(seen *observation) {
			for _, m := range seen.machines {
				m.object.Spec.ProviderID = ""
			}
		}, components, "Unknown HealthUnknown: No machine is provisioned"},
		"an alarm, reported once": {combine(withCondition(member, isFalse, "", 2), func(seen *observation) {
			for i := range seen.snapshot.Machines {
				seen.snapshot.Machines[i].Etcd.Alarms = []etcd.Alarm{corrupt}
			}
		}), etcdCluster, "False NotHealthy: Member 2 (Machine cp-2) has the alarm " + corrupt.Explain("10.0.0.1")},
		"two alarms of a member": {combine(withCondition(member, isFalse, "", 2), func(seen *observation) {
			seen.snapshot.Machines[0].Etcd.Alarms = []etcd.Alarm{{Member: 2, Type: "NOSPACE"}, corrupt}
		}), etcdCluster, "False NotHealthy: Member 2 (Machine cp-2) has the alarm " + corrupt.Explain("10.0.0.1") + " and the alarm " + etcd.Alarm{Type: "NOSPACE"}.Explain("10.0.0.2")},
		"alarm without a member ID": {func(seen *observation) {
			seen.snapshot.Machines[0].Etcd.Alarms = []etcd.Alarm{{Type: "CORRUPT"}}
		}, etcdCluster, "False NotHealthy: Etcd has the alarm CORRUPT (its members' data differ"},
		"a learner": {combine(withCondition(member, isFalse, "", 3), changeMembers(func(all []etcd.Member) { all[2].Learner = true }), func(seen *observation) {
			seen.snapshot.Machines[2].Etcd.Members = nil
		}), etcdCluster, "False NotHealthy: Member 3 (Machine cp-3) is a learner and cannot vote until it catches up"},
		"a member that has not started": {combine(withCondition(member, isFalse, "", 3), changeMembers(func(all []etcd.Member) {
			all[2].Learner = true
			all[2].Name = ""
		}), func(seen *observation) {
			seen.snapshot.Machines[2].Etcd = etcd.View{Answered: true, Data: etcd.DataAbsent, Problem: "service etcd is preparing"}
		}), etcdCluster, "False NotHealthy: Member 3 (Machine cp-3) has not started: service etcd is preparing"},
		"an unreachable member": {
			combine(withCondition(member, isUnknown, "", 3), unreachable(3)), etcdCluster, "Unknown HealthUnknown: Member 3 (Machine cp-3) is on a node that reports no etcd status: no route to host",
		},
		"member briefly unreachable":                {unreachable(3), etcdCluster, "True Healthy: "},
		"unreachable member that was unhealthy":     {combine(withCondition(member, isFalse, "", 3), unreachable(3)), etcdCluster, "False NotHealthy: Member 3 (Machine cp-3) is on a node that reports no etcd status"},
		"an unreachable machine and its components": {combine(withCondition(member, isUnknown, "", 3), withCondition(server, isUnknown, "", 3), unreachable(3)), components, "Unknown HealthUnknown: Component health is unknown on Machine cp-3"},
		"unreachable machine and the serving count": {combine(withCondition(member, isUnknown, "", 3), withCondition(server, isUnknown, "", 3), unreachable(3)), available, "True Available: "},
		"one member unreachable, another unhealthy": {
			combine(withCondition(member, isUnknown, "", 3), unreachable(3), withCondition(member, isFalse, "", 2), func(seen *observation) {
				seen.snapshot.Machines[1].Etcd.Self = 0
				seen.snapshot.Machines[1].Etcd.Problem = "service etcd has failed"
				seen.snapshot.Machines[1].Etcd.Members = nil
			}), etcdCluster, "Unknown InspectionFailed: ",
		},
		"one member unreachable, another with an alarm": {combine(withCondition(member, isUnknown, "", 3), unreachable(3), func(seen *observation) {
			seen.snapshot.Machines[0].Etcd.Alarms = []etcd.Alarm{{Member: 3, Type: "NOSPACE"}}
		}), etcdCluster, "False NotHealthy: Member 3 (Machine cp-3) has the alarm NOSPACE"},
		"member that matches no Machine": {changeMembers(func(all []etcd.Member) {
			all[2] = etcd.Member{ID: 9, Name: "gone", PeerURLs: []string{"https://10.0.0.9:2380"}}
		}), etcdCluster, `False NotHealthy: Member 9 ("gone") matches no Machine`},
		"no response":                   {combine(withCondition(member, isUnknown, "", 1, 2, 3), allUnreachable), etcdCluster, "Unknown InspectionFailed: No node reports etcd members"},
		"no response for a short while": {combine(allUnreachable, func(seen *observation) { conditions.Set(seen.controlPlane, trueCondition(etcdCluster, "Healthy", "")) }), etcdCluster, "True Healthy: "},
		"two clusters": {func(seen *observation) {
			for i := range 3 {
				view := &seen.snapshot.Machines[i].Etcd
				view.Members = []etcd.Member{view.Members[i]}
				view.Leader = view.Self
			}
		}, etcdCluster, "False NotHealthy: Found two separate etcd clusters"},
		"no bundle yet":       {func(seen *observation) { seen.bundle = nil }, controlplanev1.CertificatesAvailableCondition, "False NotCreated: "},
		"not initialized yet": {uninitialized, controlplanev1.InitializedCondition, "False NotInitialized: "},
		"initialized":         {combine(), controlplanev1.InitializedCondition, "True Initialized: "},
		"all up to date":      {combine(), controlplanev1.RollingOutCondition, "False NotRollingOut: "},
		"version difference comes first": {
			withCondition(controlplanev1.MachineUpToDateCondition, isFalse, "* Install.disk differs\n* Version v1.35.1, v1.36.1 required", 1, 2),
			controlplanev1.RollingOutCondition, "True RollingOut: Rolling out 2 not up-to-date replicas\n* Version v1.35.1, v1.36.1 required\n* Install.disk differs",
		},
		"too few machines":  {func(seen *observation) { seen.controlPlane.Spec.Replicas = new(int32(5)) }, controlplanev1.ScalingUpCondition, "True ScalingUp: Scaling up from 3 to 5 replicas is blocked because:\n* it waits"},
		"too many machines": {func(seen *observation) { seen.controlPlane.Spec.Replicas = new(int32(1)) }, controlplanev1.ScalingDownCondition, "True ScalingDown: Scaling down from 3 to 1 replicas"},
		"unhealthy, and to be remediated": {
			combine(withCondition(clusterv1.MachineHealthCheckSucceededCondition, isFalse, "", 2), withCondition(controlplanev1.MachineOwnerRemediatedCondition, isFalse, "it waits for etcd", 2)),
			controlplanev1.RemediatingCondition, "True Remediating: Machine cp-2: it waits for etcd",
		},
		"unhealthy, and left alone": {
			withCondition(clusterv1.MachineHealthCheckSucceededCondition, isFalse, "", 2), controlplanev1.RemediatingCondition, "False NotRemediating: Machine cp-2: unhealthy",
		},
	}

	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			seen := healthyPlane()
			test.change(seen)
			setConditions(t.Context(), seen, controlplane.Decision{Action: controlplane.Wait{}, Message: "it waits"})

			got := conditions.Get(seen.controlPlane, test.condition)
			if text := inWords(*got); !strings.HasPrefix(text, test.want) || (strings.HasSuffix(test.want, ": ") && text != test.want && got.Status == metav1.ConditionTrue) {
				t.Errorf("%s\nwant %s", text, test.want)
			}
		})
	}
}

// unreachable makes the nodes of some Machines unreachable.
func unreachable(machines ...int) func(*observation) {
	return func(seen *observation) {
		for _, i := range machines {
			seen.snapshot.Machines[i-1].Etcd = etcd.View{Problem: "no route to host"}
		}
	}
}

// uninitialized is a control plane with no evidence that its API server ever responded.
func uninitialized(seen *observation) {
	seen.snapshot.ControlPlane.Initialized = false
	for i := range seen.snapshot.Machines {
		seen.snapshot.Machines[i].NodeName = ""
	}
}

// Any one record that the API server once responded is enough to restore the initialized status.
//
// contract: status.initialization.controlPlaneInitialized is restored after a move, and is never unset.
func TestInitializedIsRecoveredAfterStatusLoss(t *testing.T) {
	done := controlplane.BootstrapMark{Set: true, Record: controlplane.BootstrapRecord{Machine: "cp-1", Done: true}}

	tests := map[string]struct {
		change func(*observation)
		want   bool
	}{
		"no evidence":                     {combine(), false},
		"etcd bootstrapped only":          {func(seen *observation) { seen.snapshot.ControlPlane.Bootstrap.Record.Machine = "cp-1" }, false},
		"the record on the control plane": {func(seen *observation) { seen.snapshot.ControlPlane.Bootstrap = done }, true},
		"the record on the bundle":        {func(seen *observation) { seen.snapshot.ControlPlane.BundleBootstrap = done }, true},
		"a Machine with a Node":           {func(seen *observation) { seen.snapshot.Machines[1].NodeName = "cp-2" }, true},
		"released Machine with a Node": {func(seen *observation) {
			m := &seen.snapshot.Machines[1]
			m.NodeName = "cp-2"
			m.Hook = false
			m.Deletion = &controlplane.Deletion{}
		}, false},
		"deleting Machine with a Node": {func(seen *observation) {
			m := &seen.snapshot.Machines[1]
			m.NodeName = "cp-2"
			m.Hook = true
			m.Deletion = &controlplane.Deletion{}
		}, true},
		"its own status, or the Cluster's": {func(seen *observation) { seen.snapshot.ControlPlane.Initialized = true }, true},
		"previous status": {func(seen *observation) {
			seen.controlPlane.Status.Initialization.ControlPlaneInitialized = new(true)
		}, true},
		"previous status without an owning Cluster": {func(seen *observation) {
			seen.cluster = nil
			seen.controlPlane.Status.Initialization.ControlPlaneInitialized = new(true)
		}, true},
		"bundle record is not trusted without an owning Cluster": {func(seen *observation) {
			seen.cluster = nil
			seen.snapshot.ControlPlane.BundleBootstrap = done
		}, false},
	}

	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			seen := healthyPlane()
			seen.cluster = &clusterv1.Cluster{}
			uninitialized(seen)
			test.change(seen)

			setStatus(t.Context(), seen, controlplane.Decision{Action: controlplane.Rest{}}, nil)

			if got := seen.controlPlane.Status.Initialization.ControlPlaneInitialized; (got != nil) != test.want || (got != nil && !*got) {
				t.Errorf("initialized: %v", got)
			}
		})
	}
}

// contract: counters are written even if zero, versions only if there are any.
func TestStatusWithoutMachinesHasZeroCounters(t *testing.T) {
	seen := healthyPlane()
	seen.machines = nil
	seen.snapshot.Machines = nil

	setStatus(t.Context(), seen, controlplane.Decision{Action: controlplane.Wait{}, Reason: "X", Message: "it waits"}, nil)

	status := seen.controlPlane.Status
	for name, count := range map[string]*int32{
		"replicas": status.Replicas, "ready": status.ReadyReplicas, "available": status.AvailableReplicas, "up to date": status.UpToDateReplicas,
	} {
		t.Run(name, func(t *testing.T) {
			if count == nil || *count != 0 {
				t.Errorf("%s: %v", name, count)
			}
		})
	}

	if status.Versions != nil || status.Version != "" || !strings.Contains(status.Selector, "prod") {
		t.Errorf("%v %q %q", status.Versions, status.Version, status.Selector)
	}
}

// forEachMachine calls its function for every Machine even if some calls fail, and returns all the errors, which the
// plan's message then lists. A conflict among them stays recognizable, so that it causes a requeue.
func TestEveryMachineErrorIsReported(t *testing.T) {
	conflict := apierrors.NewConflict(schema.GroupResource{}, "b", errors.New("changed"))
	fails := map[string]error{"a": errors.New("a is refused"), "c": errors.New("c is refused")}

	var done []string

	err := forEachMachine([]string{"a", "b", "c"}, func(name string) error {
		done = append(done, name)

		return fails[name]
	})
	if len(done) != 3 || !errors.Is(err, fails["a"]) || !errors.Is(err, fails["c"]) {
		t.Errorf("%v: %v", done, err)
	}

	fails["b"] = conflict

	if err := forEachMachine([]string{"a", "b", "c"}, func(name string) error { return fails[name] }); !apierrors.IsConflict(err) {
		t.Errorf("the error is not a conflict: %v", err)
	}

	seen := healthyPlane()
	setStatus(t.Context(), seen, controlplane.Decision{Action: controlplane.Rest{}, Message: "All Machines are healthy"}, errors.Join(fails["a"], fails["c"]))

	for _, each := range []string{"a is refused", "c is refused"} {
		check.Contains(t, seen.controlPlane.Status.Plan.Message, each)
	}
}

// contract: the control plane sets a Machine's UpToDate condition, with one line per difference.
func TestUpToDateConditionListsEachDifference(t *testing.T) {
	kubelet := func(version string) *clusterv1.Machine { return machineAt("v1.36.1", version) }

	tests := map[string]struct {
		machine     *clusterv1.Machine
		differences []controlplane.Difference
		want        string
	}{
		"matches the spec":             {kubelet("v1.36.1"), nil, "True UpToDate: "},
		"no Node yet":                  {&clusterv1.Machine{Spec: clusterv1.MachineSpec{Version: "v1.36.1"}}, nil, "True UpToDate: "},
		"a kubelet of another version": {kubelet("v1.36.0"), nil, "False Updating: * Kubelet has version v1.36.0, v1.36.1 required"},
		"differs from the spec": {
			kubelet("v1.36.1"),
			[]controlplane.Difference{{Message: "Version v1.36.1, v1.36.2 required"}, {Message: "Install.disk differs"}},
			"False NotUpToDate: * Version v1.36.1, v1.36.2 required\n* Install.disk differs",
		},
	}

	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			check.Equal(t, test.want, inWords(upToDate(test.machine, test.differences)))
		})
	}
}

// The RolledOut condition combines the plan reason of the control plane (own) with that of the node operations (nodes).
// The rollout is complete if both are up to date, stopped if either needs the user to act, and otherwise in progress.
func TestRolledOutCoversTheControlPlaneAndAllNodes(t *testing.T) {
	const upToDate, inProgress, stopped = controlplanev1.PlanUpToDateReason, controlplanev1.RolloutInProgressReason, controlplanev1.RolloutStoppedReason

	for name, test := range map[string]struct{ own, nodes, want string }{
		"at rest":                          {upToDate, upToDate, controlplanev1.RolledOutReason},
		"creation":                         {controlplanev1.PlanInitializingReason, "", inProgress},
		"a worker has not joined":          {upToDate, controlplanev1.NodesUnknownReason, inProgress},
		"scaling":                          {controlplanev1.PlanScalingUpReason, upToDate, inProgress},
		"a version that the plan lacks":    {controlplanev1.PlanInPlaceReason, upToDate, inProgress},
		"an operation":                     {upToDate, controlplanev1.PlanOperationRunningReason, inProgress},
		"a closed window":                  {upToDate, controlplanev1.OutsideWindowReason, inProgress},
		"a missing permission":             {upToDate, controlplanev1.DowntimeNotAllowedReason, stopped},
		"a failure that harms a Machine":   {controlplanev1.PlanMachineUnhealthyReason, controlplanev1.OperationFailedReason, stopped},
		"another Talos CA":                 {controlplanev1.PlanMachineUnhealthyReason, controlplanev1.TalosCAMismatchReason, stopped},
		"no remediation is possible":       {controlplanev1.MachineCannotBeRemediatedReason, controlplanev1.NodesUnknownReason, stopped},
		"a blocked CA rotation":            {upToDate, controlplanev1.CARotationBlockedReason, stopped},
		"a worker is being deleted":        {upToDate, controlplanev1.PlanMachineDeletingReason, inProgress},
		"a volume holds a deletion":        {controlplanev1.PlanMachineDeletingReason, controlplanev1.StorageEvacuationBlockedReason, stopped},
		"a lock during a replacement":      {controlplanev1.PlanRollingOutReason, controlplanev1.MachineLockedReason, inProgress},
		"a change that needs new Machines": {controlplanev1.PlanInPlaceImpossibleReason, upToDate, stopped},
	} {
		t.Run(name, func(t *testing.T) {
			seen := healthyPlane()
			seen.operations.Reason = test.nodes

			setPlan(seen.controlPlane, reportNodeOperations(seen, controlplane.Decision{Action: controlplane.Wait{}, Reason: test.own}), "", seen.snapshot.Now)
			check.EqualIn(t, name, test.want, rolledOutCondition(seen.controlPlane).Reason)
		})
	}
}
