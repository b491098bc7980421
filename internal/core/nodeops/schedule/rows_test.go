// SPDX-License-Identifier: Apache-2.0

package schedule

import (
	"strings"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/upgradepath"
)

func TestAPlanReadsBackAsItWasStored(t *testing.T) {
	g := NewWithT(t)
	at := time.Date(2026, 5, 4, 3, 2, 1, 0, time.UTC)
	summary := Summary{
		Reason: "r", Message: "m", TalosVersion: "v", UpToDate: 1, Total: 2, Path: upgradepath.Route{Hops: []upgradepath.Hop{{Talos: "t"}}, Problem: "p"},
		Unapplied: []string{"u"}, TakingBack: true, Aftermath: "a", CARotation: "c", WatchedUntil: at, InsistID: "i", EndpointDown: "e",
		Warnings: []string{"w"}, Settings: "s", Leader: "l",
	}
	row := Row{
		Machine: "m", Node: "n", Current: nodeops.System{Version: "1", Schematic: "a"}, Target: nodeops.System{Version: "2", Schematic: "b"},
		Operation: nodeops.KindUpgrade, Description: "d", Step: nodeops.StepDrain, Until: at, Blocker: nodeops.Queued("q"), Failure: "f", Recovery: "r",
	}

	g.Expect(SummaryOf(&controlplanev1.TalosControlPlane{Status: controlplanev1.TalosControlPlaneStatus{NodeOperations: summary.Status()}})).To(Equal(summary))
	g.Expect(RowsOf([]controlplanev1.TalosNode{{ObjectMeta: metav1.ObjectMeta{Name: "m"}, Status: row.Status()}, {}})).To(Equal([]Row{row}))

	row.Message = strings.Repeat("x", 2*maxText)
	g.Expect(row.Status().Message).To(HaveLen(maxText), "the API server would reject a longer one")
}

// Each changed position is a write of a TalosNode.
func TestPositionsChangeForAsFewNodesAsPossible(t *testing.T) {
	stored := map[string]int64{"a": 1, "b": 2, "c": 3, "d": 4}

	for order, want := range map[string][]int64{
		"a b c d":    {1, 2, 3, 4},
		"b c d idle": {2, 3, 4, 0},
		"d b c":      {1, 2, 3},
		"b c a":      {2, 3, 4},
		"c d new":    {3, 4, 5},
		"new a b":    {1, 2, 3},
	} {
		var rows []Row

		for name := range strings.FieldsSeq(order) {
			rows = append(rows, Row{Machine: name, Operation: map[bool]nodeops.Kind{true: nodeops.KindConfig}[name != "idle"]})
		}

		NewWithT(t).Expect(Positions(rows, func(machine string) int64 { return stored[machine] })).To(Equal(want), order)
	}
}
