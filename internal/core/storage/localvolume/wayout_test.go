// SPDX-License-Identifier: Apache-2.0

package localvolume_test

import (
	"fmt"
	"strings"
	"testing"

	. "github.com/onsi/gomega"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/consents"
	"github.com/maesh-dev/ichor/internal/core/storage"
	"github.com/maesh-dev/ichor/internal/core/storage/localvolume"
	"github.com/maesh-dev/ichor/test/framework/storagetest"
)

// stubborn is a storage system that holds every deletion, and knows no volumes.
type stubborn struct{ storage.Systems }

func (stubborn) Delete(request storage.Request) storage.Verdict {
	return storage.NodeVerdict(request.Node, storage.ResultBlocked, storage.ReasonOSDNotEmpty, "not empty").Immovable()
}

func TestWayOutOfAHoldNamesEveryClaimAndACommandThatEndsIt(t *testing.T) {
	const (
		annotate    = "run in the management cluster: kubectl annotate -n team machines.cluster.x-k8s.io m "
		removeHooks = annotate + controlplanev1.StoragePreDrainHookAnnotation + "- " + controlplanev1.StoragePreTerminateHookAnnotation + "-"
	)

	machine := &clusterv1.Machine{ObjectMeta: metav1.ObjectMeta{Namespace: "team", Name: "m", DeletionTimestamp: new(metav1.Now())}}

	f := newFixture()
	f.request.AcceptedLosses = []string{"pv-db"}

	for i := range 6 {
		volume, claim := storagetest.LocalVolume(fmt.Sprint(i), "a")
		f.Objects = append(f.Objects, volume, claim)
	}

	local := localvolume.New(&f.Source, controlplanev1.StorageChecks{})
	loss := "To end the wait and give up this node's data of default/0, default/1, default/2, default/3, default/4, default/5"
	question := consents.Question{Kind: consents.DataLoss, Machine: "m", Subjects: strings.Fields("pv-0 pv-1 pv-2 pv-3 pv-4 pv-5")}

	for name, test := range map[string]struct {
		systems storage.Systems
		want    string
	}{
		"consent ends it": {
			systems: storage.Systems{local},
			want:    loss + " [pv-0 pv-1 pv-2 pv-3 pv-4 pv-5], run 'clusterctl ichor accept " + question.ID() + " --namespace team'",
		},
		"consent does not end it": {systems: storage.Systems{local, stubborn{}}, want: loss + " without a further check, " + removeHooks},
		"no volume is the cause":  {systems: storage.Systems{stubborn{}}, want: "To end the wait and give up any data on this node unchecked, " + removeHooks},
	} {
		t.Run(name, func(t *testing.T) {
			NewWithT(t).Expect(storage.WayOut(machine, test.systems, f.request)).To(Equal(test.want))
		})
	}
}

func TestWayOutRemovesTheHooksOnlyOnceTheMachineIsDeleted(t *testing.T) {
	machine := &clusterv1.Machine{ObjectMeta: metav1.ObjectMeta{Namespace: "team", Name: "m"}}

	NewWithT(t).Expect(storage.UncheckedWayOut(machine)).To(ContainSubstring(": kubectl delete -n team machines.cluster.x-k8s.io m --wait=false && kubectl annotate "))
}

func TestBriefHoldHasAllOfTheWayOutOrNone(t *testing.T) {
	g := NewWithT(t)
	machine := &clusterv1.Machine{ObjectMeta: metav1.ObjectMeta{Namespace: "team", Name: "m", DeletionTimestamp: new(metav1.Now())}}
	wayOut := ". " + storage.UncheckedWayOut(machine)
	cause := strings.Repeat("x", 700)

	g.Expect(storage.BriefHold(machine, "short"+wayOut)).To(Equal("short" + wayOut))
	g.Expect(storage.BriefHold(machine, cause+wayOut)).To(Equal(cause + ". For the rest, run in the management cluster: kubectl describe -n team machines.cluster.x-k8s.io m"))
	g.Expect(len(storage.BriefHold(machine, cause+cause+wayOut))).To(BeNumerically("<", 1024))

	offer := storage.WayOut(machine, localvolume.New(&newFixture().Source, controlplanev1.StorageChecks{}), newFixture().request)
	g.Expect(storage.BriefHold(machine, cause+cause+". "+offer)).To(And(HaveSuffix("x... "+offer), ContainSubstring("ichor accept"), HaveLen(900)))
}
