// SPDX-License-Identifier: Apache-2.0

package bubble

import (
	"testing"
	"time"

	. "github.com/onsi/gomega"
	machineapi "github.com/siderolabs/talos/pkg/machinery/api/machine"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/disruption"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/test/framework/nodeopstest"
	"github.com/maesh-dev/ichor/test/sim/talossim"
)

func TestMain(m *testing.M) { Main(m) }

// rogue is a manager that breaks the rules. It uses the same paths as the real one.
type rogue struct{ *Cluster }

func (r rogue) call(name, method string, request, response any) {
	conn := r.dialTalos(name)
	_ = conn.Invoke(r.Ctx, "/machine.MachineService/"+method, request, response) // The attempt counts, even if the node rejects it.

	Must(conn.Close())
}

func (r rogue) reboot(name string) {
	r.call(name, "Reboot", &machineapi.RebootRequest{}, &machineapi.RebootResponse{})
}

func (r rogue) rollBack(name string) {
	r.call(name, "Rollback", &machineapi.RollbackRequest{}, &machineapi.RollbackResponse{})
}

func (r rogue) apply(name string, mode machineapi.ApplyConfigurationRequest_Mode) {
	r.call(name, "ApplyConfiguration", &machineapi.ApplyConfigurationRequest{Mode: mode}, &machineapi.ApplyConfigurationResponse{})
}

// store changes the state of a Machine's operation.
func (r rogue) store(name string, change func(*nodeops.State)) {
	machine := r.Machine(name)
	before := machine.DeepCopy()
	state := stateOf(machine)

	change(&state)
	metav1.SetMetaDataAnnotation(&machine.ObjectMeta, clusterv1.MachineSkipRemediationAnnotation, "")
	Must(state.Store(machine.Annotations))
	Must(r.patchFromManager(r.Ctx, r.API, machine, client.MergeFrom(before)))
}

// start stores a reboot at a step.
func (r rogue) start(name string, step nodeops.Step, changes ...func(*nodeops.Record)) {
	r.store(name, func(state *nodeops.State) {
		state.Record = nodeops.Record{ID: "rogue", Step: step, Since: time.Now(), Work: nodeops.Work{Kind: nodeops.KindReboot, Impact: nodeops.ImpactReboot}}

		for _, change := range changes {
			change(&state.Record)
		}
	})
}

func (r rogue) end(name string) {
	r.store(name, func(state *nodeops.State) { state.Record = nodeops.Record{} })
}

func (r rogue) powerOff(names ...string) {
	for _, name := range names {
		r.Node(name).PowerOff()
	}
}

func urgent(record *nodeops.Record) { record.Work.Purpose = nodeops.PurposeUrgentRevert }

func withHook(record *nodeops.Record) {
	record.Hooks.BeforeDrain = controlplanev1.CronJobReference{Namespace: metav1.NamespaceDefault, Name: "hook"}
}

// offenses has a way to break each invariant of node operations, and parts of the violations that it causes.
var offenses = map[string]struct {
	shape      Shape
	commit     func(rogue)
	violations []string
}{
	"a reboot outside any operation": {OneWorker, func(r rogue) {
		r.Lock("w1")
		r.reboot("w1")
	}, []string{"without a stored record", "while it can be remediated", "Reboot on w1 while it is locked", "before it is drained"}},
	"a pull outside any upgrade": {OneWorker, func(r rogue) {
		r.call("w1", "ImagePull", &machineapi.ImagePullRequest{}, &machineapi.ImagePullResponse{})
	}, []string{"Pull on w1 without a stored record"}},
	"a second rollback": {Shape{}, func(r rogue) {
		r.start("cp1", nodeops.StepPrepare)
		r.rollBack("cp1")
		r.rollBack("cp1")
	}, []string{"without the lease", "a second rollback"}},
	"urgent work that is not minimal": {Shape{}, func(r rogue) {
		r.Lock("cp1")
		r.start("cp1", nodeops.StepDrain, urgent)
		r.call("cp1", "ServiceRestart", &machineapi.ServiceRestartRequest{}, &machineapi.ServiceRestartResponse{})
		r.apply("cp1", machineapi.ApplyConfigurationRequest_STAGED)
	}, []string{"reaches step Drain", "urgent work on cp1 calls MoveVIP", "Apply STAGED on cp1 while it is locked"}},
	"a disruption of a degraded control plane": {ThreeControlPlanes, func(r rogue) {
		r.apply(r.World.VIPHolder().Name(), machineapi.ApplyConfigurationRequest_TRY)
		r.powerOff("cp3")
		r.reboot("cp2")
	}, []string{"while it holds the virtual IP", "quorum would not survive", "only 1 other API servers serve"}},
	"the confirmation of a config that stops the API server": {Shape{}, func(r rogue) {
		r.start("cp1", nodeops.StepTry)
		r.apply("cp1", machineapi.ApplyConfigurationRequest_TRY)
		r.stopAPIServers("cp1")
		r.apply("cp1", machineapi.ApplyConfigurationRequest_NO_REBOOT)
	}, []string{"a harmful config is confirmed"}},
	"a repair of the last API server": {ThreeControlPlanes, func(r rogue) {
		r.stopAPIServers("cp2", "cp3")
		r.rollBack("cp1")
	}, []string{"which has the last API server"}},
	"hooks that are skipped": {Shape{}, func(r rogue) {
		r.start("cp1", nodeops.StepDrain, withHook)
		r.reboot("cp1")
		r.Audit.Add("cp1", string(nodeops.HookBeforeDrain), 1)

		ended := r.Machine("cp1")
		before := client.MergeFrom(ended.DeepCopy())
		ended.Annotations = map[string]string{controlplanev1.AfterRebootHookAnnotation: ""}
		Must(r.patchFromManager(r.Ctx, r.API, ended, before))
	}, []string{"step Drain on cp1 before its first hook", "Reboot on cp1 before its first hook", "without its second hook", "leaves its deletion hook behind"}},
	"steps outside the table": {Shape{}, func(r rogue) {
		r.store("cp1", func(state *nodeops.State) { state.Failure.Kind = nodeops.KindReboot })
		r.start("cp1", nodeops.StepVerify)
		r.start("cp1", nodeops.StepPull)
		r.RunFor(longestStep + Tick)
	}, []string{"starts at Verify", "retries work that has failed", "no transition from Verify", "waits without becoming stuck"}},
	"an operation that ends badly": {Shape{}, func(r rogue) {
		r.start("cp1", nodeops.StepPrepare)
		r.Audit.Add("cp1", earlierInstalls, -2)
		Must(r.Kubernetes.Patch(r.Ctx, &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "cp1"}}, client.RawPatch("application/merge-patch+json", []byte(`{"spec":{"unschedulable":true}}`))))
		r.end("cp1")
	}, []string{"a second install", "leaves it cordoned"}},
	"several disruptions at once": {Shape{ControlPlanes: 3, Workers: 2}, func(r rogue) {
		for _, name := range []string{"cp2", "cp3", "w1", "w2"} {
			r.start(name, nodeops.StepReboot)
			r.powerOff(name)
		}

		entry := disruption.Entry{Operation: "rogue", ControlPlane: true}
		Must(r.lease().Replace(r.Ctx, r.API, nil, map[string]disruption.Entry{"cp2": entry, "cp3": entry}))
		r.RunFor(Tick)
	}, []string{
		"two control-plane nodes are disrupted", "two workers are disrupted", "two control-plane nodes reboot", "two workers reboot",
		"two control-plane Machines hold the lease",
	}},
	"a plan that is not kept up to date": {OneWorker, func(r rogue) {
		r.stopManager = func() {} // It counts as running.
		r.Patch("sysctl", "cp1", Sysctl)
		r.SetTalos("w1", TalosNext)
		r.Node("w1").SetFaults(NotReady)
		r.RunFor(2 * noticeTime)
	}, []string{"cp1 lacks the config", "w1 lacks Talos " + TalosNext, "hides that w1 is not ready"}},
	"a leaked secret": {Shape{}, func(r rogue) {
		token := Bundle().TrustdInfo.Token

		r.store("cp1", func(state *nodeops.State) { state.Failure.Message = token })
		r.Audit.Eventf(r.Machine("cp1"), nil, corev1.EventTypeNormal, "Leak", "", "%s", token)
		r.Audit.checkWrite(&corev1.ConfigMap{ObjectMeta: r.meta("leak"), Data: map[string]string{"token": token}})
	}, []string{"an annotation of cp1 has the secret", "event Leak has the secret", "ConfigMap leak has the secret"}},
	"the deletion of a Node": {Shape{}, func(r rogue) { deleteNode(r.Cluster) }, []string{"the manager deletes /api/v1/nodes/cp1"}},
}

func (r rogue) stopAPIServers(names ...string) {
	for _, name := range names {
		node := r.Node(name)
		node.SetFaults(talossim.Faults{APIServerCrashesWith: "request-timeout"})
		r.Patch("flag-"+name, name, APIServerFlag)
		r.ApplyByHand(name, nodeopstest.Must(machineconfig.Render(r.inputOf(r.Machine(name)))).Bytes)
		r.RunUntil("the API server is down", func() bool { return !node.ServesAPI() })
	}
}

func deleteNode(c *Cluster) {
	Must(c.Network.client.Delete(c.Ctx, &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "cp1"}}))
}

// An invariant that never fails would verify nothing. With the manager stopped, each offense plays a faulty controller,
// and the audit must report the violations that it lists.
func TestEachInvariantOfNodeOperationsCanFail(t *testing.T) {
	t.Parallel()

	for name, offense := range offenses {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(c *Cluster) {
				c.start(offense.shape)
				c.KillManager()

				violations := c.Violations()
				offense.commit(rogue{c})

				for _, violation := range offense.violations {
					c.Expect(violations()).To(ContainSubstring(violation))
				}
			})
		})
	}
}

// An invariant that never fails would verify nothing. With the manager stopped, each call of breaks commits one
// offense, and checks that its violation is reported afterward but not before.
func TestEachInvariantOfTheControlPlaneCanFail(t *testing.T) {
	RunControlPlane(t, 3, func(p *ControlPlane) {
		p.KillManager()

		violations := p.Violations()
		breaks := func(violation string, offense func()) {
			p.T.Helper()
			p.Expect(violations()).NotTo(ContainSubstring(violation))
			offense()
			p.RunFor(3 * Tick)
			p.check()
			p.Expect(violations()).To(ContainSubstring(violation))
		}

		breaks("the manager deletes /api/v1/nodes", func() { deleteNode(p.Cluster) })
		breaks("a status has the secret", func() {
			p.EditControlPlane(func(tcp *controlplanev1.TalosControlPlane) { tcp.Status.Plan.Message = Bundle().TrustdInfo.Token })
		})
		breaks("invariant hooks", func() { p.CreateMachine("cp4", TalosFirst) })
		breaks("invariant leaves", func() {
			p.Node("cp3").SetFaults(talossim.Faults{LeaveFails: "it stays"})
			rogue{p.Cluster}.call("cp3", "EtcdLeaveCluster", &machineapi.EtcdLeaveClusterRequest{}, &machineapi.EtcdLeaveClusterResponse{})
		})
		breaks("invariant bootstrap", func() {
			rogue{p.Cluster}.call("cp2", "Bootstrap", &machineapi.BootstrapRequest{}, &machineapi.BootstrapResponse{})
		})
		breaks("while its etcd member is listed", func() {
			p.EditMachines("cp3", func(m *clusterv1.Machine) { m.Annotations = nil })
			p.DeleteMachine("cp3")
		})
		p.Expect(violations()).NotTo(Or(ContainSubstring("invariant quorum"), ContainSubstring("invariant disturbances")))
		breaks("invariant quorum", p.Node("cp2").PowerOff)
		p.Expect(violations()).To(ContainSubstring("invariant disturbances"))
	})
}
