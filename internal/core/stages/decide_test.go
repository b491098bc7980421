// SPDX-License-Identifier: Apache-2.0

package stages_test

import (
	"regexp"
	"testing"
	"time"

	. "github.com/onsi/gomega"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/admission"
	"github.com/maesh-dev/ichor/internal/core/consents"
	"github.com/maesh-dev/ichor/internal/core/stages"
)

func TestVersionWaitsUntilStagingHasBeenHealthyWithoutABreak(t *testing.T) {
	w := newWorld(t, "prod")

	w.setTalos(newTalos, w.prod) // its edit arrives first
	w.holds("Waiting to roll out Talos v1.14.7: Cluster staging has not run Talos v1.14.7 with all nodes healthy yet. To skip")
	w.Expect(w.promoted.ClusterConfig(w.config(w.prod)).Spec.Talos.Version).To(Equal(oldTalos))
	w.Expect(w.promoted.HoldsNewImages(w.config(w.prod)).Reason).To(Equal(controlplanev1.WaitingForStageReason))

	w.setTalos(newTalos, w.staging)
	w.stagingIs(stages.Changing, 2*time.Hour)
	w.holds("has not run")

	w.stagingIs(stages.Settled, 59*time.Minute)
	w.holds("Cluster staging must stay healthy with Talos v1.14.7 until 2027-01-01T03:00:00Z")
	w.Expect(w.decide().Until).To(Equal(w.now.Add(time.Minute)))

	w.staging.ControlPlane.Status.NodeOperations.Reason = controlplanev1.OperationFailedReason
	w.stagingIs(stages.Troubled, time.Hour)
	w.holds("and reports OperationFailed")

	w.stagingIs(stages.Settled, 30*time.Minute)
	w.stagingIs(stages.Changing, 29*time.Minute) // other work is no break
	w.holds("must stay healthy")

	w.stagingIs(stages.Settled, time.Minute)
	w.passes()
	w.Expect(w.promoted.HoldsNewImages(w.config(w.prod))).To(BeZero())
}

// A status that nobody keeps current proves nothing, and a failure before prod's window must still hold the change.
func TestChangeThatStagingHasRunStillWaits(t *testing.T) {
	for message, change := range map[string]func(*world){
		"is paused":                func(w *world) { w.staging.Cluster.Spec.Paused = new(true) },
		"has not been checked":     func(w *world) { w.staging.Unchecked = true },
		"has no TalosControlPlane": func(w *world) { w.staging.ControlPlane = nil },
		"opens on Saturday":        func(w *world) { w.window = admission.Blocked(controlplanev1.OutsideWindowReason, "opens on Saturday") },
		"matches no Cluster":       func(w *world) { w.staging.Cluster.Labels = nil },
		"has not run Talos v1.14.7": func(w *world) {
			w.setTalos(oldTalos, w.staging) // it has gone back
			w.stagingIs(stages.Settled, time.Hour)
		},
	} {
		t.Run(message, func(t *testing.T) {
			w := newWorld(t, "prod")
			w.setTalos(newTalos, w.staging, w.prod)
			w.stagingIs(stages.Settled, time.Hour)
			change(w)
			w.holds(message)
			w.Expect(w.promoted.Talos.Version).To(Equal(oldTalos))
		})
	}
}

func TestVersionThatStagingHasLeftBehindPassesOnlyIfItRanLongEnough(t *testing.T) {
	for ran, passes := range map[time.Duration]bool{time.Hour: true, 59 * time.Minute: false} {
		w := newWorld(t, "prod")
		w.setTalos(newTalos, w.staging, w.prod)
		w.stagingIs(stages.Settled, ran)
		w.setTalos(newestTalos, w.staging)
		w.stagingIs(stages.Troubled, time.Hour)
		w.Expect(w.decide().Hold.Blocks()).To(Equal(!passes), "after %s", ran)
	}
}

func TestKubernetesWaitsForTheVersionOfTheTopology(t *testing.T) {
	w := newWorld(t, "prod")

	for _, m := range []*stages.Member{w.staging, w.prod} {
		m.Cluster.Spec.Topology.Version = "v1.37.0"
		m.ControlPlane.Spec.Version = "v1.36.3"
	}

	w.holds("Kubernetes v1.37.0")
	w.Expect(w.promoted.KubernetesLimit("v1.36.3")).To(Equal("v1.35.4"))

	w.stagingIs(stages.Settled, time.Hour)
	w.passes()
	w.Expect(w.promoted.KubernetesLimit("v1.36.3")).To(BeEmpty())
}

func TestWhichChangesWait(t *testing.T) {
	own, onlyProd := bootstrapv1.ClusterTargeting{ClusterName: "prod"}, bootstrapv1.ClusterTargeting{ClusterSelector: named("prod")}
	byReference := bootstrapv1.ClusterTargeting{}
	edit := func(name, value string, targeting bootstrapv1.ClusterTargeting) func(*world) {
		return func(w *world) { w.setPatch(w.prod, name, value, targeting) }
	}
	shareConfig := func(w *world) {
		w.of(w.prod).ClusterConfigs = w.of(w.prod).ClusterConfigs[:1]
		w.of(w.prod).ClusterConfigs[0].Spec.ClusterTargeting = everyCluster
	}
	schematic := func(w *world) { w.config(w.prod).Spec.Talos.SchematicID = "abc" }
	talos := func(version string) func(*world) { return func(w *world) { w.setTalos(version, w.staging, w.prod) } }

	// Staging runs each step but the last for long enough.
	for name, tc := range map[string]struct {
		steps []func(*world)
		waits string
	}{
		"an edit":                      {[]func(*world){edit("shared", "2", everyCluster)}, "the edit of TalosConfigPatch shared"},
		"a new patch":                  {[]func(*world){edit("new", "2", everyCluster)}, "TalosConfigPatch new"},
		"a deletion":                   {[]func(*world){edit("shared", "", everyCluster)}, "the deletion of TalosConfigPatch shared"},
		"an edit that both reference":  {[]func(*world){edit("ref-both", "2", byReference), edit("ref-both", "3", byReference)}, "the edit of TalosConfigPatch ref-both"},
		"an edit that prod references": {steps: []func(*world){edit("ref", "2", byReference), edit("ref", "3", byReference)}},
		"a new reference":              {steps: []func(*world){edit("ref-both", "2", byReference)}},
		"an own patch":                 {steps: []func(*world){edit("own", "2", own), edit("own", "3", own), edit("own", "", own)}},
		"a selector for prod alone":    {steps: []func(*world){edit("p", "2", onlyProd), edit("p", "3", onlyProd)}},
		"its deletion":                 {steps: []func(*world){edit("p", "2", onlyProd), edit("p", "3", onlyProd), edit("p", "", onlyProd)}},
		"an own patch becomes shared":  {steps: []func(*world){edit("own", "2", own), edit("own", "2", everyCluster)}},
		"a shared copy of an own one":  {steps: []func(*world){edit("own", "2", own), edit("copy", "2", everyCluster)}},
		"a patch leaves prod":          {steps: []func(*world){edit("shared", "1", bootstrapv1.ClusterTargeting{ClusterSelector: named("staging")})}},
		"a revert":                     {steps: []func(*world){edit("shared", "2", everyCluster), edit("shared", "1", everyCluster)}},
		"the deletion of a new patch":  {steps: []func(*world){edit("new", "2", everyCluster), edit("new", "", everyCluster)}},
		"an edit after its revert": {
			[]func(*world){edit("shared", "2", everyCluster), edit("shared", "1", everyCluster), edit("shared", "2", everyCluster)}, "the edit of TalosConfigPatch shared",
		},
		"an own schematic":          {steps: []func(*world){schematic}},
		"a shared schematic":        {[]func(*world){shareConfig, schematic}, "the edit of TalosClusterConfig staging"},
		"an older Talos":            {steps: []func(*world){shareConfig, talos(newestTalos), talos(newTalos)}},
		"an older Kubernetes":       {steps: []func(*world){func(w *world) { w.prod.ControlPlane.Spec.Version = "v1.35.1" }}},
		"a pool's version":          {[]func(*world){setPool(newTalos)}, "Talos " + newTalos},
		"a pool that catches up":    {steps: []func(*world){setPool("v1.13.9"), setPool(oldTalos)}},
		"an upgrade after way back": {[]func(*world){talos(newTalos), talos(oldTalos), talos(newTalos)}, "Talos " + newTalos},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, "prod")

			for i, step := range tc.steps {
				step(w)

				if i == len(tc.steps)-1 {
					w.Expect(w.decide().Waiting).To(Equal(tc.waits), "before staging has seen the change")
					w.stagingIs(stages.Settled, 0)
					w.Expect(w.decide().Waiting).To(Equal(tc.waits))

					if tc.waits == "" || name == "a pool's version" { // staging has no such pool
						return
					}
				}

				w.stagingIs(stages.Settled, time.Hour)
				w.passes()
			}
		})
	}
}

func setPool(version string) func(*world) {
	return func(w *world) {
		w.config(w.prod).Spec.Talos.Pools = []bootstrapv1.TalosPool{{Name: "gpu", Version: version}}
	}
}

// Before staging has published anything, as after a move, nothing can be told from a change of prod alone.
func TestDeletionWaitsWhileStagingIsUnknown(t *testing.T) {
	w := newWorld(t, "prod")
	w.staging.ControlPlane.Status = controlplanev1.TalosControlPlaneStatus{}
	w.setPatch(w.prod, "shared", "", everyCluster)
	w.holds("the deletion of TalosConfigPatch shared")
}

func TestAnotherNamespaceShowsOnlyWhetherItIsDone(t *testing.T) {
	const message = "Waiting to roll out the edit of TalosConfigPatch shared: a Cluster of namespace test has not run the edit of TalosConfigPatch shared for long enough. To"

	w := newWorld(t, "test")
	w.setPatch(w.prod, "shared", "2", everyCluster)
	w.holds(message)

	w.setPatch(w.staging, "shared", "2", everyCluster)
	w.staging.ControlPlane.Status.NodeOperations.Reason = controlplanev1.OperationFailedReason
	w.stagingIs(stages.Troubled, time.Hour)
	w.holds(message)

	w.stagingIs(stages.Settled, 30*time.Minute)
	w.holds(message)
	w.Expect(w.decide().Until).To(BeZero())

	w.stagingIs(stages.Settled, 30*time.Minute)
	w.staging.Cluster.Annotations[controlplanev1.FollowersAnnotation] = "production"
	w.holds("matches no Cluster of namespace test that lists prod in its annotation")

	w.staging.Cluster.Annotations[controlplanev1.FollowersAnnotation] = "qa, prod"
	w.passes()
}

func TestConsentSkipsOnlyTheChangesThatWereShown(t *testing.T) {
	w := newWorld(t, "prod")
	accept := func() {
		id := regexp.MustCompile(`skip-stage-\w+`).FindString(w.decide().Hold.Message)
		consents.Add(w.prod.ControlPlane, consents.Entry{Kind: consents.SkipStage, ID: id}, w.now)
	}

	w.setTalos(newTalos, w.prod)
	accept()
	w.setPatch(w.prod, "shared", "2", everyCluster)
	w.holds("Talos v1.14.7, the edit of TalosConfigPatch shared")

	accept()
	w.passes()
}

// A commit that replaces a patch must never leave the cluster with both, or with neither.
func TestPatchAndItsReplacementPassTogether(t *testing.T) {
	w := newWorld(t, "prod")
	replace := func(old, name, value string) {
		w.setPatch(w.prod, old, "", everyCluster)
		w.setPatch(w.prod, name, value, everyCluster)
	}

	replace("shared", "renamed", "1")
	w.passes()

	replace("renamed", "other", "2") // by itself, this deletion would be a way back
	w.holds("TalosConfigPatch other")
	w.Expect(w.promoted.Patches).To(And(HaveKey("renamed"), HaveLen(1)))

	w.stagingIs(stages.Settled, time.Hour)
	w.passes()

	w.setPatch(w.prod, "other", "", everyCluster)
	w.passes()
	w.setPatch(w.prod, "other", "2", everyCluster) // a tool has replaced the object
	w.stagingIs(stages.Troubled, 0)
	w.passes()
}

func TestRevertAfterAWeekIsNoWayBack(t *testing.T) {
	w := newWorld(t, "prod")
	w.setPatch(w.prod, "new", "2", everyCluster)
	w.stagingIs(stages.Settled, time.Hour)
	w.passes()

	w.stagingIs(stages.Settled, 7*24*time.Hour)
	w.setPatch(w.prod, "new", "", everyCluster)
	w.holds("the deletion of TalosConfigPatch new")
}

func TestDeferredWorkersHoldOnlyTheKubernetesVersion(t *testing.T) {
	w := newWorld(t, "prod")
	w.setTalos(newTalos, w.staging, w.prod)
	w.staging.ControlPlane.Spec.Version = "v1.36.3"
	w.prod.ControlPlane.Spec.Version = "v1.36.3"
	w.stagingIs(stages.SettledButForKubernetes, time.Hour)
	w.Expect(w.decide().Waiting).To(Equal("Kubernetes v1.36.3"))
}

func TestVersionThatTheTopologyNoLongerWantsIsWithdrawn(t *testing.T) {
	w := newWorld(t, "prod")
	w.prod.ControlPlane.Spec.Version = "v1.36.1"

	for topology, withdrawn := range map[string]bool{"": false, "v1.36.1": false, "v1.37.0": false, "v1.36.2": true, "v1.35.4": true} {
		w.prod.Cluster.Spec.Topology.Version = topology
		w.Expect(w.promoted.Withdraws(w.prod.Cluster, w.prod.ControlPlane)).To(Equal(withdrawn), topology)
	}
}

func TestMessageStaysTheSameWhileOtherClustersOfTheStageFinish(t *testing.T) {
	w := newWorld(t, "prod")
	slow := member("prod", "z", "")
	slow.Cluster.Labels = w.staging.Cluster.Labels
	w.others = []stages.Member{*slow}

	w.setTalos(newTalos, w.staging, w.prod)
	first := w.decide().Hold
	w.Expect(first.Message).To(ContainSubstring("Cluster z has not run"))

	w.stagingIs(stages.Settled, time.Minute)
	w.Expect(w.decide().Hold).To(Equal(first))
}

func TestTimeCountsFromTheEndOfTheWatch(t *testing.T) {
	w := newWorld(t, "prod")
	w.setPatch(w.prod, "shared", "2", everyCluster)
	w.watchedUntil = w.now.Add(5 * time.Minute)
	w.stagingIs(stages.Settled, time.Hour)
	w.holds("until 2027-01-01T01:05:00Z")

	w.stagingIs(stages.Settled, 5*time.Minute)
	w.passes()
}
