// SPDX-License-Identifier: Apache-2.0

package nodeoperations_test

import (
	"bytes"
	"cmp"
	"encoding/json"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/cli-runtime/pkg/genericiooptions"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/cli"
	"github.com/maesh-dev/ichor/internal/cli/command/report"
	"github.com/maesh-dev/ichor/internal/cli/inspect/analysis"
	"github.com/maesh-dev/ichor/test/framework/scenario"
	"github.com/maesh-dev/ichor/test/framework/tier"
)

var (
	firstSeed = flag.Uint64("seed", 0, "the seed of the first series of random edits")
	seeds     = flag.Uint64("seeds", 0, "the number of random sequences (the default depends on the test and the tier)")
)

const (
	controlPlaneGroup, workerGroup = "TalosControlPlane", "MachineDeployment"

	isRejected, changesInPlace, grows, staysTheSame = "is rejected", "changes in place", "grows", "stays the same"
)

// outcomes says what an edit does to each group.
type outcomes map[string]string

func loses(machines int) string { return fmt.Sprintf("loses %d Machines", machines) }

// For each random edit of a cluster's manifests, comparePreview runs diff, applies the edit, and requires that the
// controllers do what diff predicted. A seed selects the plain template or the ClusterClass, whether the runtime
// extension is registered, and the edits.
func TestDiffPredictsWhatTheControllersDoAfterRandomEdits(t *testing.T) {
	if !tier.Virtual {
		t.Skip("it waits for many rollouts, which needs virtual time")
	}

	for seed := *firstSeed; seed < *firstSeed+cmp.Or(*seeds, tier.Pick[uint64](2, 8)); seed++ {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			if seed == 0 {
				tier.OnlyLong(t) // CI has seed 1, and the plain template in TestDiffPredictsRollouts.
			}

			s := suite.New(t)
			s.Watch.Allow(4) // Cluster API does not make workers wait for the control plane.

			withClass := seed%2 == 1
			withExtension := (seed+1)%4 >= 2
			files := generateRepository(t, s, rand.New(rand.NewPCG(seed, 0)), withClass)
			s.Expect(files.apply(repository{})).To(Succeed())

			c := await(t, s, shape{controlPlanes: 1, workers: 2})
			if withExtension {
				c.awaitExtension()
				files.add(`{apiVersion: v1, kind: Namespace, metadata: {name: %s, labels: {controlplane.ichor.maesh.dev/in-place-updates: Enabled}}}`, s.Namespace)
			}

			names := slices.Sorted(maps.Keys(randomEdits))
			files.Shuffle(len(names), func(i, j int) { names[i], names[j] = names[j], names[i] })

			for _, name := range names[:tier.Pick(6, len(names))] {
				edited := files.clone()
				edited.pickStrategies()
				randomEdits[name](&edited)

				c.Step(name, func() { files = c.comparePreview(name, files, edited) })
			}

			s.DeleteCluster()
		})
	}
}

// comparePreview returns the files that the nodes run afterwards. diff assumes that they run all of them, so a pending
// edit is reverted.
func (c *cluster) comparePreview(edit string, files, edited repository) repository {
	predicted, text := c.predict(files, edited)
	before := c.runningConfigs()

	if err := edited.apply(files); err != nil {
		c.t.Logf("%s: rejected", edit)
		c.Expect(apierrors.IsInvalid(err)).To(BeTrue(), "%v", err)
		c.Expect(predicted).To(ContainElement(isRejected), "%v\n%s", err, text)

		return files
	}

	blocked, pending := c.awaitRest()
	after := c.runningConfigs()
	observed := outcomes{}

	for group := range before {
		observed[group] = cmp.Or(blocked[group], outcomeOf(before[group], after[group]))
	}

	c.t.Logf("%s: %v", edit, observed)

	if !maps.Equal(predicted, observed) {
		c.t.Errorf("%s: diff predicted %v:\n%s", edit, predicted, text)
	}

	if !pending {
		return edited
	}

	reverted := files.withStrategiesOf(edited)
	c.Expect(reverted.apply(edited)).To(Succeed())
	c.awaitRest()

	return reverted
}

func (c *cluster) predict(files, edited repository) (outcomes, string) {
	streams, _, out, errOut := genericiooptions.NewTestIOStreams()
	exit := cli.Main([]string{"clusterctl-ichor", "diff", "--from", files.write(c.t), "-f", edited.write(c.t), "-o", "json"}, "test", streams)
	c.Expect(exit).To(BeZero(), errOut.String())

	var result report.DiffResult

	c.Expect(json.Unmarshal(out.Bytes(), &result)).To(Succeed())

	predicted := outcomes{}

	for _, diff := range result.Machines {
		lost := loses(diff.Replaced + diff.Deleted)
		predicted[diff.Object.Kind] = cmp.Or(outcomes{
			analysis.EffectImpossible: isRejected, analysis.EffectReplaced: lost, analysis.EffectDeleted: lost, analysis.EffectCreated: grows,
			analysis.EffectUnchanged: staysTheSame, analysis.EffectNewMachinesOnly: staysTheSame, analysis.EffectUnknown: "is unknown",
		}[diff.Effect], changesInPlace)
	}

	return predicted, result.Text()
}

func groupOf(machine *clusterv1.Machine) string {
	if util.IsControlPlaneMachine(machine) {
		return controlPlaneGroup
	}

	return workerGroup
}

// runningConfigs returns each node's Talos version and config, by group and Machine.
func (c *cluster) runningConfigs() map[string]map[string][]byte {
	configs := map[string]map[string][]byte{controlPlaneGroup: {}, workerGroup: {}}

	for _, machine := range scenario.List(c, &clusterv1.MachineList{}).Items {
		node := c.Node(machine.Name)
		configs[groupOf(&machine)][machine.Name] = append([]byte(node.Version()), node.ActiveConfig()...)
	}

	return configs
}

func outcomeOf(before, after map[string][]byte) string {
	lost := slices.DeleteFunc(slices.Collect(maps.Keys(before)), func(name string) bool { return after[name] != nil })

	switch {
	case len(lost) > 0:
		return loses(len(lost))
	case len(after) > len(before):
		return grows
	case maps.EqualFunc(before, after, bytes.Equal):
		return staysTheSame
	default:
		return changesInPlace
	}
}

// awaitRest waits until no controller has anything left that it can do. pending is true if a Machine is still outdated.
func (c *cluster) awaitRest() (blocked outcomes, pending bool) {
	c.Eventually(func(g Gomega) {
		blocked = outcomes{}
		tcp := c.ControlPlane()
		workers := scenario.List(c, &clusterv1.MachineDeploymentList{}).Items[0]
		machines := scenario.List(c, &clusterv1.MachineList{}).Items
		plan := c.plan()

		g.Expect(tcp.Status.ObservedGeneration).To(Equal(tcp.Generation))
		g.Expect(tcp.Status.Plan.Reason).To(BeElementOf(
			controlplanev1.PlanUpToDateReason, controlplanev1.PlanInPlaceImpossibleReason, controlplanev1.ConfigNotApplicableReason))
		g.Expect(workers.Status.ObservedGeneration).To(Equal(workers.Generation))
		g.Expect(workers.Status.AvailableReplicas).To(Equal(workers.Spec.Replicas))
		g.Expect(workers.Spec.Template.Spec.Version).To(Equal(tcp.Spec.Version))
		g.Expect(len(machines)).To(BeEquivalentTo(*tcp.Spec.Replicas + *workers.Spec.Replicas))

		outdated := *workers.Status.UpToDateReplicas != *workers.Spec.Replicas
		if outdated {
			g.Expect(workers.Spec.Rollout.Strategy.Type).To(Equal(clusterv1.OnDeleteMachineDeploymentStrategyType))
		}

		if tcp.Status.Plan.Reason == controlplanev1.PlanInPlaceImpossibleReason {
			blocked[controlPlaneGroup] = isRejected
		}

		settled := plan.UpToDate

		for _, row := range plan.Nodes {
			if row.Reason == controlplanev1.ConfigNotApplicableReason {
				blocked[groupOf(c.machine(row.Machine))] = isRejected
				settled++
			}
		}

		g.Expect(settled).To(Equal(len(machines)))

		pending = outdated || len(blocked) > 0
	}).WithPolling(2*time.Second).WithTimeout(15*time.Minute).MustPassRepeatedly(5).Should(Succeed(), func() string { return c.run("plan") })

	return blocked, pending
}
