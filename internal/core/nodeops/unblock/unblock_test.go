// SPDX-License-Identifier: Apache-2.0

package unblock_test

import (
	"maps"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/schedule"
	"github.com/maesh-dev/ichor/internal/core/nodeops/unblock"
)

const running, nextPatch, nextMinor = "v1.35.4", "v1.35.5", "v1.36.1"

func machineSet(name, revision, version string, replicas int32) clusterv1.MachineSet {
	set := clusterv1.MachineSet{ObjectMeta: metav1.ObjectMeta{
		Name: name, Labels: map[string]string{clusterv1.MachineDeploymentNameLabel: "md"}, Annotations: map[string]string{clusterv1.RevisionAnnotation: revision},
	}}
	set.Spec.Replicas = &replicas
	set.Status.Replicas = &replicas
	set.Spec.Template.Spec.Version = version

	return set
}

// waitingUpgrade has no class, a control plane whose upgrade waits for its window, and a MachineDeployment that is unchanged.
func waitingUpgrade() *unblock.Input {
	tcp := &controlplanev1.TalosControlPlane{}
	tcp.Spec.Version = nextMinor
	tcp.Status.Version = running
	tcp.Spec.NodeOperations.Windows = []controlplanev1.MaintenanceWindow{{Name: "saturday", Cron: "0 4 * * 6", DurationMinutes: 60}}

	deployment := clusterv1.MachineDeployment{ObjectMeta: metav1.ObjectMeta{
		Name: "md", Labels: map[string]string{clusterv1.ClusterTopologyMachineDeploymentNameLabel: "workers"},
	}}
	deployment.Spec.Replicas = new(int32(2))
	deployment.Spec.Template.Spec.Version = running

	return &unblock.Input{
		Cluster: &clusterv1.Cluster{}, ControlPlane: tcp, Now: time.Date(2026, 11, 30, 8, 0, 0, 0, time.UTC),
		Deployments: []clusterv1.MachineDeployment{deployment}, Sets: []clusterv1.MachineSet{machineSet("old", "9", running, 2)},
	}
}

type edit func(*unblock.Input)

func noWindows(in *unblock.Input)  { in.ControlPlane.Spec.NodeOperations.Windows = nil }
func upgraded(in *unblock.Input)   { in.ControlPlane.Status.Version = in.ControlPlane.Spec.Version }
func noMachines(in *unblock.Input) { in.ControlPlane.Status.Version = "" }
func allMoved(in *unblock.Input)   { in.Sets[0].Status.Replicas = new(int32(0)) }
func noVersion(in *unblock.Input)  { in.Sets[0].Spec.Template.Spec.Version = "" }

func userSkips(checks string) edit {
	return func(in *unblock.Input) {
		in.Sets[0].Annotations[clusterv1.MachineSetSkipPreflightChecksAnnotation] = checks
	}
}

func ichorSkips(in *unblock.Input) {
	in.Sets[0].Annotations[clusterv1.MachineSetSkipPreflightChecksAnnotation] = unblock.SkippedChecks
	in.Sets[0].Annotations[controlplanev1.SkipsPreflightChecksAnnotation] = ""
}

func stopped(in *unblock.Input) {
	in.ControlPlane.Status.Conditions = []metav1.Condition{{Type: controlplanev1.RolledOutCondition, Reason: controlplanev1.RolloutStoppedReason}}
}

func poolWaits(in *unblock.Input) {
	in.Nodes = []schedule.Row{{Blocker: nodeops.Blocker{Reason: controlplanev1.OutsideWindowReason}}}
}

func gateClosed(in *unblock.Input) {
	in.Nodes = []schedule.Row{{Blocker: nodeops.Blocker{Reason: controlplanev1.GateClosedReason}}}
}

func rolloutAwaits(reason string) edit {
	return func(in *unblock.Input) { in.ControlPlane.Status.Plan.Reason = reason }
}

func onDelete(in *unblock.Input) {
	in.Deployments[0].Spec.Rollout.Strategy.Type = clusterv1.OnDeleteMachineDeploymentStrategyType
}

func firstOfTwoSteps(in *unblock.Input) {
	in.ControlPlane.Name = "cp"
	in.Cluster.Spec.Topology.Version = "v1.37.0"
	in.Cluster.Annotations = map[string]string{clusterv1.ClusterTopologyUpgradeStepAnnotation: nextMinor}
}

func reverted(in *unblock.Input) { in.Sets[0].Annotations[clusterv1.RevisionAnnotation] = "11" }

func newSetIsEmpty(in *unblock.Input) { in.Sets[1].Status.Replicas = nil }

func rollsOut(version string) edit {
	return func(in *unblock.Input) { in.Sets = append(in.Sets, machineSet("new", "10", version, 1)) }
}

func topology(name string, replicas *int32) edit {
	return func(in *unblock.Input) {
		in.Cluster.Spec.Topology = clusterv1.Topology{ClassRef: clusterv1.ClusterClassRef{Name: "class"}, Version: nextMinor}
		in.Cluster.Spec.Topology.Workers.MachineDeployments = []clusterv1.MachineDeploymentTopology{{Name: name, Replicas: replicas}}
	}
}

// While a control-plane upgrade waits, by default for a maintenance window, Cluster API's preflight checks stop workers
// from being replaced or scaled. Ichor skips those checks for MachineSets that would start no part of the upgrade, and
// warns where it cannot. In skip, true adds the annotation to a MachineSet and false removes it. replicas is what Ichor
// sets for a topology's MachineDeployment, or 0.
func TestOnlyWhatIsNoPartOfAWaitingUpgradeIsReleased(t *testing.T) {
	t.Parallel()

	const removeAnnotation = "remove its annotation " + clusterv1.MachineSetSkipPreflightChecksAnnotation

	old := map[string]bool{"old": true}
	scaled := topology("workers", new(int32(5)))

	for name, test := range map[string]struct {
		edits    []edit
		skip     map[string]bool
		replicas int32
		warning  string
	}{
		"the window is closed":           {skip: old},
		"the rollout waits for the user": {edits: []edit{noWindows, stopped}, skip: old},
		"the snapshot fails":             {edits: []edit{noWindows, rolloutAwaits(controlplanev1.PlanSnapshotBeforeRolloutReason)}, skip: old},
		"a removed API is in use":        {edits: []edit{noWindows, rolloutAwaits(controlplanev1.PlanWaitingForTemplateReason)}, skip: old},
		"a gate is closed":               {edits: []edit{noWindows, gateClosed}, skip: old},
		"the version waits for a stage":  {edits: []edit{noWindows, func(in *unblock.Input) { in.AwaitsStage = true }}, skip: old},
		"already released":               {edits: []edit{ichorSkips}},
		"the upgrade runs":               {edits: []edit{noWindows}},
		"the upgrade continues":          {edits: []edit{ichorSkips, noWindows}, skip: map[string]bool{"old": false}},
		"no upgrade":                     {edits: []edit{upgraded}},
		"no control plane":               {edits: []edit{noMachines}},
		"the user's annotation stays":    {edits: []edit{userSkips("All"), noWindows}},
		"workers without a version":      {edits: []edit{noVersion}, skip: old},

		"the user's annotation replaces Ichor's": {edits: []edit{ichorSkips, userSkips("All"), noWindows}},
		"it is removed during the wait":          {edits: []edit{ichorSkips, userSkips("")}, skip: old},
		"it is removed after the wait":           {edits: []edit{ichorSkips, userSkips(""), noWindows}, skip: map[string]bool{"old": false}},
		"it suffices":                            {edits: []edit{userSkips("ControlPlaneIsStable")}},
		"it skips another check":                 {edits: []edit{userSkips("KubeadmVersionSkew")}, warning: removeAnnotation},
		"it skips too little for a topology":     {edits: []edit{userSkips("ControlPlaneIsStable"), topology("workers", nil)}, warning: removeAnnotation},

		"with OnDelete, nothing rolls out":   {edits: []edit{rollsOut(running), onDelete}, skip: map[string]bool{"old": true, "new": true}},
		"a new template is planned work":     {edits: []edit{rollsOut(running)}, skip: old, warning: "revert the last change of its template"},
		"a new minor version is too new":     {edits: []edit{rollsOut(nextMinor), allMoved}, skip: old, warning: "set its version to " + running},
		"its version is set back":            {edits: []edit{rollsOut(nextPatch), reverted}, skip: map[string]bool{"old": true, "new": true}},
		"its template is reverted":           {edits: []edit{rollsOut(running), newSetIsEmpty, reverted}, skip: map[string]bool{"old": true, "new": true}},
		"a patch release replaces no others": {edits: []edit{rollsOut(nextPatch), allMoved}, skip: map[string]bool{"old": true, "new": true}},

		"a topology scales":                  {edits: []edit{scaled}, skip: old, replicas: 5},
		"it scales while another pool waits": {edits: []edit{scaled, upgraded, noWindows, poolWaits}, skip: old, replicas: 5},
		"it is left alone while it upgrades": {edits: []edit{scaled, noWindows}},
		"the autoscaler has the replicas":    {edits: []edit{topology("workers", nil)}, skip: old},
		"it has another step ahead":          {edits: []edit{topology("workers", nil), firstOfTwoSteps}, skip: old, warning: "make it in TalosControlPlane cp too"},
		"a topology's new MachineDeployment": {edits: []edit{topology("gpu", nil)}, skip: old, warning: "raise the replicas of an existing one"},
	} {
		t.Run(name, func(t *testing.T) {
			g := NewWithT(t)
			in := waitingUpgrade()
			for _, change := range test.edits {
				change(in)
			}

			d := unblock.Decide(in)
			g.Expect(maps.Equal(d.Skip, test.skip)).To(BeTrue(), "%s: %v", name, d.Skip)
			g.Expect(d.Replicas["md"]).To(Equal(test.replicas), name)

			if test.warning == "" {
				g.Expect(d.Warnings).To(BeEmpty(), name)
			} else {
				g.Expect(d.Warnings).To(ConsistOf(HaveSuffix(test.warning)), name)
			}
		})
	}
}
