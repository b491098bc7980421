// SPDX-License-Identifier: Apache-2.0

package nodeoperations_test

import (
	"context"
	"flag"
	"maps"
	"slices"
	"sync"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	machineapi "github.com/siderolabs/talos/pkg/machinery/api/machine"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/test/framework/installation"
	"github.com/maesh-dev/ichor/test/framework/scenario"
	"github.com/maesh-dev/ichor/test/framework/stagedfleet"
	"github.com/maesh-dev/ichor/test/sim/talossim"
)

var (
	fleetSize    = flag.Int("clusters", 3, "number of clusters in the scenario of three stages")
	fleetWorkers = flag.Int("cluster-workers", 1, "number of workers of each of those clusters")
)

// stagedFleet records when the nodes of each stage were changed.
type stagedFleet struct {
	*scenario.Scenario
	stagedfleet.Fleet

	mu          sync.Mutex
	first, last map[int]time.Time
}

// One commit raises Talos and Kubernetes by two minor versions each and edits a shared patch. Its Talos image does not
// boot, which must touch only the first stage. After the correction, the stages follow each other, in their windows.
func TestOneCommitPassesThroughThreeStages(t *testing.T) {
	const (
		from, between, to = "v1.34.3", kubernetesVersion, kubernetes136
		mistaken          = "v1.34.4"
		bad, corrected    = talos114, "v1.14.7"
	)

	t.Parallel()

	created := suite.New(t)
	f := &stagedFleet{Scenario: created, first: map[int]time.Time{}, last: map[int]time.Time{}, Fleet: stagedfleet.Fleet{
		Client: suite.Client, Namespace: created.Namespace, Size: *fleetSize, Workers: *fleetWorkers, Talos: talos112, Kubernetes: []string{from, mistaken, between, to},
		Variables: map[string]string{
			"upgradePath": `{"mode": "Stepwise", "talosVersions": ["` + talos113 + `"]}`,
			"windows":     `[{"name": "often", "cron": "*/3 * * * *", "durationMinutes": 2}]`,
		},
	}}

	t.Cleanup(func() {
		for i := range f.Size {
			f.Expect(suite.Farm.CloseCluster(f.Fleet.Key(i))).To(Succeed())
		}
	})

	f.Expect(installation.RegisterExtension(f.Ctx, f.ManagementCluster, "../../..", created.Namespace)).To(Succeed())
	f.Expect(f.Fleet.Create(f.Ctx)).To(Succeed())
	f.reaches(talos112, from)
	f.watchNodes(talossim.Faults{BootFails: bad})

	f.Step("a corrected Kubernetes version leaves no upgrade behind", func() { f.withdraws(mistaken, from) })

	f.Step("the bad image stops at the first stage", func() {
		f.Expect(f.SetKubernetes(f.Ctx, to)).To(Succeed())
		f.Expect(f.SetTalos(f.Ctx, bad)).To(Succeed())
		f.Expect(f.SetSysctl(f.Ctx, "262145")).To(Succeed())

		f.says(f.Size-1, "Talos "+bad, "Kubernetes "+to, "the edit of TalosConfigPatch fleet")
		f.says(max(1, f.Size/10), "Cluster c00", "and reports OperationFailed")
		f.Consistently(f.touched).WithTimeout(70 * time.Second).WithPolling(10 * time.Second).Should(ConsistOf(1))

		output, _ := f.Ichor("plan")
		f.Expect(output).To(MatchRegexp(`(?s)STAGE.*c000 +Needs you +OperationFailed [^\n]* 1 .*WaitingForStage [^\n]* 2 .*WaitingForStage [^\n]* 3 `))
	})

	f.Step("the correction lets all finish", func() {
		f.Expect(f.SetTalos(f.Ctx, corrected)).To(Succeed())
		f.reaches(corrected, to)

		for i := range f.Size {
			for _, node := range suite.Farm.World(f.Fleet.Key(i)).Nodes() {
				f.Expect(node.Version()).To(Equal(corrected), node.Name())
				f.Expect(string(node.ActiveConfig())).To(And(ContainSubstring("262145"), ContainSubstring("kubelet:"+to)), node.Name())
			}
		}

		f.mu.Lock()
		defer f.mu.Unlock()

		for stage, began := range f.first {
			// The first call comes a little after the operation's start.
			f.Expect(began.Sub(began.Truncate(3*time.Minute))).To(BeNumerically("<", 135*time.Second), "stage %d began at %s, outside its window", stage, began)
		}

		for _, stage := range []int{2, 3} {
			f.Expect(f.first[stage].Sub(f.last[stage-1])).To(BeNumerically(">=", time.Minute), "the wait of stage %d", stage)
		}
	})
}

// reaches waits until the nodes of all clusters run two versions.
func (f *stagedFleet) reaches(talos, kubernetes string) {
	f.Eventually(func(g Gomega) {
		g.Expect(f.Behind(f.Ctx, talos, kubernetes)).To(BeEmpty())

		for _, machine := range scenario.List(f.Scenario, &clusterv1.MachineList{}).Items {
			g.Expect(machine.Status.NodeInfo).To(HaveField("KubeletVersion", kubernetes), machine.Name)
		}
	}).WithTimeout(time.Hour).WithPolling(5 * time.Second).Should(Succeed())
}

// withdraws gives the last cluster a version, and takes that back as Cluster API allows it once an upgrade has begun.
func (f *stagedFleet) withdraws(mistaken, running string) {
	name := f.Fleet.Key(f.Size - 1).Name
	cluster := &clusterv1.Cluster{}

	for _, version := range []string{mistaken, running} {
		f.Patch(cluster, name, func() {
			metav1.SetMetaDataAnnotation(&cluster.ObjectMeta, clusterv1.ClusterTopologyUnsafeUpdateVersionAnnotation, "true")
			cluster.Spec.Topology.Version = version
		})
		f.Eventually(func() string { return scenario.Get(f.Scenario, name, &controlplanev1.TalosControlPlane{}).Spec.Version }).Should(Equal(version))
	}

	f.reaches(talos112, running)
}

// says waits until a cluster reports that it waits for the earlier stage.
func (f *stagedFleet) says(i int, parts ...string) {
	f.Eventually(func(g Gomega) {
		status := scenario.Get(f.Scenario, f.Fleet.Key(i).Name, &controlplanev1.TalosControlPlane{}).Status.NodeOperations
		g.Expect(status.Reason).To(Equal(controlplanev1.WaitingForStageReason), status.Message)

		for _, part := range parts {
			g.Expect(status.Message).To(ContainSubstring(part))
		}
	}).WithTimeout(2 * hopTimeout).WithPolling(5 * time.Second).Should(Succeed())
}

func (f *stagedFleet) watchNodes(faults talossim.Faults) {
	for i := range f.Size {
		for _, node := range suite.Farm.World(f.Fleet.Key(i)).Nodes() {
			node.SetFaults(faults)
			node.OnCall(func(_ context.Context, _ string, request any) {
				switch request.(type) {
				case *machineapi.ApplyConfigurationRequest, *machineapi.RebootRequest, *machineapi.UpgradeRequest:
					f.noteChange(f.Fleet.Stage(i))
				}
			})
		}
	}
}

func (f *stagedFleet) noteChange(stage int) {
	f.mu.Lock()
	defer f.mu.Unlock()

	f.last[stage] = time.Now()
	if f.first[stage].IsZero() {
		f.first[stage] = f.last[stage]
	}
}

// touched returns the stages in which a node has been changed.
func (f *stagedFleet) touched() []int {
	f.mu.Lock()
	defer f.mu.Unlock()

	return slices.Collect(maps.Keys(f.first))
}
