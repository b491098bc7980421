// SPDX-License-Identifier: Apache-2.0

package replacement_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/replacement"
	"github.com/maesh-dev/ichor/internal/core/storage"
)

var now = time.Date(2027, 1, 6, 12, 0, 0, 0, time.UTC)

func ago(hours int) metav1.Time { return metav1.NewTime(now.Add(-time.Duration(hours) * time.Hour)) }

func controlledBy(kind, name string) []metav1.OwnerReference {
	return []metav1.OwnerReference{{Kind: kind, Name: name, UID: types.UID(name), Controller: new(true)}}
}

// pool is a MachineDeployment whose MachineSet "old" has the Machines a, b and c, from the oldest to the newest.
type pool struct {
	replacement.Input

	// volumes names the Nodes with a local volume. spareNodes is how many Nodes the replicated volumes can lose.
	volumes    []string
	spareNodes int
	unreadable bool
}

func newPool() *pool {
	p := &pool{spareNodes: 3}
	p.ControlPlane = &controlplanev1.TalosControlPlane{}
	p.Now = now
	p.Deployments = []clusterv1.MachineDeployment{{ObjectMeta: metav1.ObjectMeta{Name: "md", UID: "md"}, Spec: clusterv1.MachineDeploymentSpec{Replicas: new(int32(3))}}}
	p.RunsInPlace = func(*clusterv1.Machine, *clusterv1.MachineSet) bool { return true }
	p.Storage = p.verdict
	p.addSet("old", "1", 3, ago(10))

	for i, name := range []string{"a", "b", "c"} {
		m := clusterv1.Machine{ObjectMeta: metav1.ObjectMeta{
			Name: name, CreationTimestamp: ago(9 - i), OwnerReferences: controlledBy("MachineSet", "old"),
			Labels:      map[string]string{clusterv1.MachineSetNameLabel: "old", clusterv1.MachineDeploymentNameLabel: "md"},
			Annotations: map[string]string{controlplanev1.StoragePreDrainHookAnnotation: "", controlplanev1.StoragePreTerminateHookAnnotation: ""},
		}}
		m.Spec.ProviderID = "sim://" + name
		m.Spec.Bootstrap.ConfigRef = clusterv1.ContractVersionedObjectReference{APIGroup: bootstrapv1.GroupVersion.Group, Kind: "TalosConfig"}
		m.Status.NodeRef.Name = name
		m.Status.Conditions = []metav1.Condition{{Type: clusterv1.MachineNodeReadyCondition, Status: metav1.ConditionTrue}}
		p.Machines = append(p.Machines, m)
	}

	return p
}

func (p *pool) addSet(name, revision string, replicas int32, created metav1.Time) {
	p.Sets = append(p.Sets, clusterv1.MachineSet{
		ObjectMeta: metav1.ObjectMeta{
			Name: name, CreationTimestamp: created, OwnerReferences: controlledBy("MachineDeployment", "md"),
			Labels:      map[string]string{clusterv1.MachineDeploymentNameLabel: "md"},
			Annotations: map[string]string{clusterv1.RevisionAnnotation: revision, clusterv1.MaxReplicasAnnotation: "4"},
		},
		Spec: clusterv1.MachineSetSpec{Replicas: &replicas, Selector: metav1.LabelSelector{MatchLabels: map[string]string{clusterv1.MachineSetNameLabel: name}}},
	})
}

func (p *pool) verdict(m *clusterv1.Machine, leaving []string) storage.Verdict {
	switch {
	case p.unreadable:
		return storage.NodeVerdict(m.Name, storage.ResultUnknown, storage.ReasonVolumesUnreadable, "unreadable").Immovable()
	case slices.Contains(p.volumes, m.Name):
		return storage.NodeVerdict(m.Name, storage.ResultBlocked, storage.ReasonLocalVolume, "a local volume").Immovable()
	case len(leaving) >= p.spareNodes:
		return storage.NodeVerdict(m.Name, storage.ResultBlocked, storage.ReasonNoNodeLeft, "no node left").Immovable()
	default:
		return storage.Permit(m.Name)
	}
}

func (p *pool) machine(name string) *clusterv1.Machine { return &p.Machines[name[0]-'a'] }

func (p *pool) setFalse(name, reason string, conditions ...string) {
	for _, condition := range conditions {
		meta.SetStatusCondition(&p.machine(name).Status.Conditions, metav1.Condition{Type: condition, Status: metav1.ConditionFalse, Reason: reason})
	}
}

type edit func(*pool)

func scaleTo(replicas int32) edit   { return func(p *pool) { p.Sets[0].Spec.Replicas = &replicas } }
func volumeOn(nodes ...string) edit { return func(p *pool) { p.volumes = nodes } }
func spare(nodes int) edit          { return func(p *pool) { p.spareNodes = nodes } }
func unreadable(p *pool)            { p.unreadable = true }

func notReady(name string) edit {
	return func(p *pool) { p.setFalse(name, "Down", clusterv1.MachineNodeReadyCondition) }
}

func dead(name string) edit {
	return func(p *pool) {
		p.setFalse(name, "Down", clusterv1.MachineNodeReadyCondition, clusterv1.MachineHealthCheckSucceededCondition, clusterv1.MachineOwnerRemediatedCondition)
	}
}

func annotate(name, key, value string) edit {
	return func(p *pool) { p.machine(name).Annotations[key] = value }
}

func deleted(name string) edit {
	return func(p *pool) { p.machine(name).DeletionTimestamp = new(ago(1)) }
}

func setAside(name string) edit {
	return func(p *pool) { p.machine(name).OwnerReferences = controlledBy(clusterv1.ClusterKind, "cluster") }
}

func rollout(p *pool) {
	p.addSet("new", "2", 1, ago(1))
	scaleTo(2)(p)
}

func windowClosed(p *pool) {
	p.ControlPlane.Spec.NodeOperations.Windows = []controlplanev1.MaintenanceWindow{{Name: "leap-day", Cron: "0 0 29 2 *", DurationMinutes: 1}}
}

func onHosts(p *pool) {
	for i := range p.Sets {
		p.Sets[i].Spec.Template.Spec.InfrastructureRef.Kind = infrastructurev1.TalosHostMachineTemplateKind
	}
}

// describe leaves out the Machines that are only guarded.
func describe(p *pool) map[string]string {
	decisions := replacement.Decide(&p.Input)
	described := map[string]string{}

	for set, replicas := range decisions.Replicas {
		described[set] = fmt.Sprint(replicas, " replicas")
	}

	for _, m := range p.Machines {
		d := decisions.Machines[m.Name]
		words := []string{d.Hold.Reason}

		for word, applies := range map[string]bool{
			"released": !d.Guarded && m.DeletionTimestamp.IsZero(), "chosen": d.Chosen, "skipped": d.HeldForData,
			"aside": d.SetAside, "returns": d.ReturnTo != nil, "delete": d.Delete,
		} {
			if applies {
				words = append(words, word)
			}
		}

		if text := strings.TrimSpace(strings.Join(slices.Sorted(slices.Values(words)), " ")); text != "" {
			described[m.Name] = text
		}
	}

	return described
}

type want = map[string]string

type cases map[string]struct {
	edits []edit
	want  want
}

func (all cases) run(t *testing.T) {
	t.Helper()

	for name, test := range all {
		t.Run(name, func(t *testing.T) {
			p := newPool()
			for _, edit := range test.edits {
				edit(p)
			}

			NewWithT(t).Expect(describe(p)).To(Equal(test.want))
		})
	}
}

const (
	chosen  = "chosen released"
	blocked = controlplanev1.StorageEvacuationBlockedReason
	window  = controlplanev1.OutsideWindowReason
)

func TestScaleDownTakesTheMachinesThatHoldNoImmovableData(t *testing.T) {
	newestFirst := func(p *pool) { p.Sets[0].Spec.Deletion.Order = clusterv1.NewestMachineSetDeletionOrder }
	setDeleted := func(p *pool) { p.Sets[0].DeletionTimestamp = new(ago(1)) }
	clusterDeleted := func(p *pool) { p.ControlPlane = nil }
	pending := func(p *pool) {
		p.machine("c").Spec.ProviderID = ""
		p.machine("c").Status = clusterv1.MachineStatus{}
	}
	justMoved := func(p *pool) {
		p.Sets[0].Annotations[clusterv1.MachineSetReceiveMachinesFromMachineSetsAnnotation] = "older"
		annotate("a", clusterv1.PendingAcknowledgeMoveAnnotation, "")(p)
	}

	cases{
		"nothing is wanted":                 {want: want{}},
		"in Cluster API's order":            {edits: []edit{scaleTo(2)}, want: want{"a": chosen}},
		"in the MachineSet's order":         {edits: []edit{scaleTo(2), newestFirst}, want: want{"c": chosen}},
		"outside a window too":              {edits: []edit{scaleTo(2), windowClosed}, want: want{"a": chosen}},
		"a pending Machine is marked too":   {edits: []edit{scaleTo(2), pending}, want: want{"c": chosen}},
		"a volume is passed over":           {edits: []edit{scaleTo(2), volumeOn("a")}, want: want{"b": chosen}},
		"only those wanted report":          {edits: []edit{scaleTo(1), volumeOn("a", "b")}, want: want{"a": blocked, "c": chosen}},
		"the user's choice is not replaced": {edits: []edit{scaleTo(2), volumeOn("b"), annotate("b", clusterv1.DeleteMachineAnnotation, "")}, want: want{"b": blocked}},
		"a choice alone deletes nothing":    {edits: []edit{annotate("b", clusterv1.DeleteMachineAnnotation, "")}, want: want{}},
		"Ichor's choice stays":              {edits: []edit{scaleTo(2), annotate("c", clusterv1.DeleteMachineAnnotation, replacement.Mark)}, want: want{"c": chosen}},
		"a deletion under way counts":       {edits: []edit{scaleTo(2), deleted("c")}, want: want{}},
		"a move in place does not":          {edits: []edit{scaleTo(2), justMoved}, want: want{}},
		"replicas can spare only one node":  {edits: []edit{scaleTo(1), spare(1)}, want: want{"a": chosen, "b": controlplanev1.StorageWaitingForLeaseReason}},
		"replicas can spare none":           {edits: []edit{scaleTo(2), spare(0)}, want: want{"a": controlplanev1.StorageWaitingForCapacityReason}},
		"unknown is no pass":                {edits: []edit{scaleTo(2), unreadable}, want: want{"a": controlplanev1.StorageUnknownReason}},
		"a deleted MachineSet":              {edits: []edit{setDeleted, volumeOn("a")}, want: want{"a": blocked, "b": "released", "c": "released"}},
		"a deleted Cluster":                 {edits: []edit{clusterDeleted, volumeOn("a")}, want: want{"a": "released", "b": "released", "c": "released"}},
	}.run(t)
}

func TestRolloutWaitsForItsWindowAndErasesNoHostNeedlessly(t *testing.T) {
	const inPlace = controlplanev1.PlanInPlaceImpossibleReason

	reverted := func(p *pool) { p.Sets[1].CreationTimestamp = ago(20) }
	moves := func(p *pool) { p.Sets[0].Annotations[clusterv1.MachineSetMoveMachinesToMachineSetAnnotation] = "new" }
	needsReset := func(p *pool) { p.RunsInPlace = func(*clusterv1.Machine, *clusterv1.MachineSet) bool { return false } }
	otherHosts := func(p *pool) { p.Sets[1].Spec.Template.Spec.InfrastructureRef.Name = "other" }
	talosWaits := func(p *pool) { p.HeldImages.Reason = controlplanev1.WaitingForStageReason }
	restarted := func(p *pool) { p.Deployments[0].Spec.Rollout.After = ago(2) }
	complete := func(p *pool) { p.Sets[1].Spec.Replicas = new(int32(3)) }
	controlPlaneUpgrades := func(p *pool) {
		p.ControlPlane.Status.Version = "v1.35.4"
		p.ControlPlane.Spec.Version = "v1.36.1"
	}
	currentAgain := func(desired string) edit {
		return func(p *pool) {
			p.Sets[0].Annotations[clusterv1.RevisionAnnotation] = "3"
			p.Sets[0].Annotations[clusterv1.DesiredReplicasAnnotation] = desired
		}
	}
	allowsOnly := func(machines string) edit {
		return func(p *pool) { p.Sets[0].Annotations[clusterv1.MaxReplicasAnnotation] = machines }
	}
	overTheLimit := func(p *pool) {
		p.setFalse("a", "Down", clusterv1.MachineNodeReadyCondition, clusterv1.MachineHealthCheckSucceededCondition)
	}
	withoutNode := func(created metav1.Time) edit {
		return func(p *pool) {
			p.machine("a").Status = clusterv1.MachineStatus{}
			p.machine("a").CreationTimestamp = created
		}
	}

	cases{
		"without a window":                      {edits: []edit{rollout}, want: want{"a": chosen}},
		"outside the window":                    {edits: []edit{rollout, windowClosed}, want: want{"a": window}},
		"a new image waits for its stage":       {edits: []edit{rollout, talosWaits, otherHosts}, want: want{"a": controlplanev1.WaitingForStageReason}},
		"the same image does not":               {edits: []edit{rollout, talosWaits}, want: want{"a": chosen}},
		"no replacement could be created":       {edits: []edit{rollout, controlPlaneUpgrades}, want: want{"a": controlplanev1.OperationQueuedReason}},
		"a revert cancels the deletion":         {edits: []edit{rollout, currentAgain("3")}, want: want{"old": "3 replicas"}},
		"but no scale-down":                     {edits: []edit{rollout, scaleTo(1), currentAgain("2")}, want: want{"old": "2 replicas", "a": chosen}},
		"a scale-down goes on":                  {edits: []edit{rollout, windowClosed, scaleTo(1), allowsOnly("2")}, want: want{"a": chosen, "b": window}},
		"an outage is no repair":                {edits: []edit{rollout, onHosts, overTheLimit}, want: want{"a": inPlace}},
		"a way back does not wait":              {edits: []edit{rollout, windowClosed, reverted}, want: want{"a": chosen}},
		"nor does a repair":                     {edits: []edit{rollout, windowClosed, dead("b")}, want: want{"b": chosen}},
		"nor a Machine that never joined":       {edits: []edit{rollout, windowClosed, withoutNode(ago(1))}, want: want{"a": chosen}},
		"a Machine that was just moved waits":   {edits: []edit{rollout, windowClosed, withoutNode(ago(0))}, want: want{"a": window}},
		"a node that reboots waits":             {edits: []edit{rollout, windowClosed, notReady("a")}, want: want{"a": window}},
		"an update in place deletes nothing":    {edits: []edit{rollout, moves}, want: want{}},
		"a host is kept":                        {edits: []edit{rollout, onHosts}, want: want{"a": inPlace}},
		"also on the way back":                  {edits: []edit{rollout, onHosts, reverted}, want: want{"a": inPlace}},
		"unless the config needs a reset":       {edits: []edit{rollout, onHosts, needsReset}, want: want{"a": chosen}},
		"unless the hosts' template differs":    {edits: []edit{rollout, onHosts, otherHosts}, want: want{"a": chosen}},
		"unless the user restarted the rollout": {edits: []edit{rollout, onHosts, restarted}, want: want{"a": chosen}},
		"unless it is surplus":                  {edits: []edit{rollout, onHosts, complete}, want: want{"a": chosen}},
	}.run(t)
}

func TestDeadWorkerIsReplacedWhileItsDataIsKept(t *testing.T) {
	setGone := func(p *pool) { p.Sets = nil }
	hookHolds := func(p *pool) { p.setFalse("a", blocked, controlplanev1.MachineStorageEvacuatedCondition) }
	neverHadData := func(p *pool) { delete(p.machine("a").Annotations, controlplanev1.StoragePreTerminateHookAnnotation) }
	inOutage := func(p *pool) {
		p.HealthChecks = []clusterv1.MachineHealthCheck{{Status: clusterv1.MachineHealthCheckStatus{
			Targets: []string{"a"}, Conditions: []metav1.Condition{{Type: clusterv1.MachineHealthCheckRemediationAllowedCondition, Status: metav1.ConditionFalse}},
		}}}
	}

	cases{
		"without data it is remediated":       {edits: []edit{dead("a"), windowClosed}, want: want{"a": "released"}},
		"also while the API server is down":   {edits: []edit{dead("a"), neverHadData, unreadable}, want: want{"a": "released"}},
		"after an outage it gets time":        {edits: []edit{dead("a"), inOutage}, want: want{"a": controlplanev1.MachineRemediationDeferredReason}},
		"with data it is set aside":           {edits: []edit{dead("a"), volumeOn("a")}, want: want{"a": blocked + " aside skipped"}},
		"which also ends a scale-down":        {edits: []edit{dead("a"), volumeOn("a"), scaleTo(2)}, want: want{"a": blocked + " aside skipped"}},
		"it stays while its data is there":    {edits: []edit{dead("a"), volumeOn("a"), setAside("a")}, want: want{"a": blocked + " skipped"}},
		"it is deleted once that is given up": {edits: []edit{dead("a"), setAside("a")}, want: want{"a": "delete"}},
		"it returns with its node":            {edits: []edit{volumeOn("a"), setAside("a")}, want: want{"a": "returns"}},
		"its data outlives its MachineSet":    {edits: []edit{volumeOn("a"), setAside("a"), setGone}, want: want{"a": blocked + " skipped"}},
		"a user's deletion is set aside too":  {edits: []edit{notReady("a"), deleted("a"), hookHolds}, want: want{"a": "aside skipped"}},
		"but not while its node is ready":     {edits: []edit{deleted("a"), hookHolds}, want: want{}},
	}.run(t)
}

func TestJoinedMachinesOfAMachineSetWithoutAVersionGetThatOfTheControlPlane(t *testing.T) {
	g := NewWithT(t)
	p := newPool()
	p.ControlPlane.Spec.Version = "v1.36.1"
	p.machine("b").Status.NodeRef.Name = ""
	p.machine("c").Spec.Version = "v1.36.1"
	g.Expect(replacement.Decide(&p.Input).Following).To(Equal(map[string]bool{"a": true}))

	p.Sets[0].Spec.Template.Spec.Version = "v1.35.4"
	g.Expect(replacement.Decide(&p.Input).Following).To(BeEmpty())
}
