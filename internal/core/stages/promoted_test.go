// SPDX-License-Identifier: Apache-2.0

package stages_test

import (
	"strconv"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	"github.com/siderolabs/gen/xslices"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
	"github.com/maesh-dev/ichor/internal/core/stages"
)

// The render must be right before the scheduler has seen any of the edits.
func TestMachineIsRenderedFromWhatHasBeenPromoted(t *testing.T) {
	w := newWorld(t, "prod")
	w.setPatch(w.prod, "mine", "7", bootstrapv1.ClusterTargeting{ClusterName: "prod"})
	w.passes()

	copies := []*machineconfig.Patch{w.of(w.prod).Patches[0]}

	w.setPatch(w.prod, "shared", "2", everyCluster)
	w.setPatch(w.prod, "new", "3", everyCluster)
	w.setPatch(w.prod, "own", "4", bootstrapv1.ClusterTargeting{ClusterName: "prod"})
	w.setPatch(w.prod, "ref", "5", bootstrapv1.ClusterTargeting{})
	w.setPatch(w.prod, "mine", "7", everyCluster)

	live := w.of(w.prod).Patches
	w.Expect(w.promoted.Held(live)).To(ConsistOf("shared"))

	applied := xslices.Map(w.promoted.Apply(live, copies, []bootstrapv1.PatchReference{{Name: "ref"}}), func(patch *machineconfig.Patch) string {
		return patch.Object().Name + "=" + patch.Object().Spec.Documents[0].SysctlConfig.Params["vm.swappiness"]
	})
	w.Expect(applied).To(ConsistOf("shared=1", "own=4", "ref=5", "mine=7"))
}

func TestStoredRecordOpens(t *testing.T) {
	const stored = `{"kubernetes":"v1.35.4","talos":{"version":"v1.14.1"},"patches":{"shared":"08592b17b94ca386"}}`

	w := newWorld(t, "prod")
	w.Expect(w.promoted.Encode()).To(Equal(stored))

	w.prod.Cluster.Annotations[controlplanev1.PromotedAnnotation] = `{"own":{"a":"1"},"before":{"TalosConfigPatch b":{"value":"2","until":"2027-01-01T00:00:00Z"}}}`
	w.Expect(stages.Of(w.prod.Cluster)).To(Equal(&stages.Promoted{
		State: stages.State{Own: map[string]string{"a": "1"}}, Before: map[string]stages.WayBack{"TalosConfigPatch b": {Value: "2", Until: w.now}},
	}))

	w.prod.Cluster.Annotations[controlplanev1.PromotedAnnotation] = stored[1:]
	w.Expect(stages.Of(w.prod.Cluster)).Error().To(MatchError(ContainSubstring("of Cluster prod is invalid; correct it")))
}

func TestRunsStayBoundedAndKeepTheVersions(t *testing.T) {
	w := newWorld(t, "prod")
	w.setTalos(newTalos, w.staging)

	for i := range 200 {
		w.setPatch(w.staging, strconv.Itoa(i), "2", everyCluster)
		w.setPatch(w.staging, strconv.Itoa(i-1), "", everyCluster)
		w.stagingIs(stages.Settled, time.Minute)
	}

	runs := w.staging.ControlPlane.Status.NodeOperations.Runs
	w.Expect(len(runs)).To(BeNumerically("<", 70))
	w.Expect(runs).To(ContainElement(HaveField("Value", oldTalos)))

	w.stagingIs(stages.Settled, time.Minute)
	w.Expect(w.staging.ControlPlane.Status.NodeOperations.Runs).To(Equal(runs), "an idle cluster writes nothing")
}
