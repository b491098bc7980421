// SPDX-License-Identifier: Apache-2.0

package consents_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/consents"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
	"github.com/maesh-dev/ichor/test/framework/consenttest"
)

func about(kind consents.Kind, subjects ...string) consents.Question {
	return consents.Question{Kind: kind, Machine: "w1", Subjects: subjects}
}

func TestYesCoversOnlyTheFactsThatWereShown(t *testing.T) {
	asked := consents.Question{Kind: consents.OverwriteDisks, Machine: "w1", Subjects: []string{"a", "b"}, Facts: []string{"holds xfs"}}
	record := consents.Read(consenttest.Accepting("run "+asked.Command(), "w1"))

	for name, test := range map[string]struct {
		change  func(*consents.Question)
		covered bool
	}{
		"the same":        {func(*consents.Question) {}, true},
		"another order":   {func(q *consents.Question) { q.Subjects = []string{"b", "a"} }, true},
		"another subject": {func(q *consents.Question) { q.Subjects = []string{"a", "c"} }, false},
		"another fact":    {func(q *consents.Question) { q.Facts = []string{"holds ext4"} }, false},
		"another Machine": {func(q *consents.Question) { q.Machine = "w2" }, false},
		"another kind":    {func(q *consents.Question) { q.Kind = consents.DropExtension }, false},
	} {
		t.Run(name, func(t *testing.T) {
			question := asked
			test.change(&question)

			NewWithT(t).Expect(record.Covers(question)).To(Equal(test.covered))
		})
	}
}

// An ID that was printed before an upgrade of Ichor, or is recorded, must still apply after it.
func TestIDIsStable(t *testing.T) {
	NewWithT(t).Expect(about(consents.DataLoss, "pv-a").ID()).To(Equal("data-loss-60c559db472ad4"))
}

func TestFindTakesOnlyTheSubjectsThatTheIDWasMadeFrom(t *testing.T) {
	question := about(consents.DataLoss, "pv-a", "pv-b")
	whole := "[other] blocks. To give up " + question.List() + ", run " + question.Command()
	machines := []string{"w0", "w1"}

	for name, test := range map[string]struct {
		id       string
		messages []string
		machines []string
		found    bool
	}{
		"offered":                   {question.ID(), []string{whole}, machines, true},
		"completed for its Cluster": {question.ID(), []string{prose.ForCluster(whole, "team", "c")}, machines, true},
		"shortened":                 {question.ID(), []string{prose.Shorten(strings.Repeat("x", 2000) + ". " + whole)}, machines, true},
		"a longer copy has no list": {question.ID(), []string{strings.Repeat("x", 200) + " run " + question.Command(), whole}, machines, true},
		"another list":              {question.ID(), []string{strings.Replace(whole, "pv-b", "pv-b pv-c", 1)}, machines, false},
		"the Machine is gone":       {question.ID(), []string{whole}, machines[:1], false},
		"not offered":               {about(consents.DataLoss, "pv-a").ID(), []string{whole}, machines, false},
		"a part of the ID":          {question.ID()[:20], []string{whole}, machines, false},
		"empty":                     {"", []string{whole}, machines, false},
	} {
		t.Run(name, func(t *testing.T) {
			g := NewWithT(t)

			offer, found := consents.Find(test.id, test.messages, test.machines)
			g.Expect(found).To(Equal(test.found))

			if found {
				g.Expect(offer.Machine).To(Equal("w1"))
				g.Expect(offer.Entry).To(Equal(consents.Entry{Kind: consents.DataLoss, ID: question.ID(), Subjects: question.Subjects}))
			}
		})
	}
}

// A retired annotation counts from the first read, and only once, even if nothing removes it.
func TestRetiredAnnotationCountsOnce(t *testing.T) {
	for key, kind := range map[string]consents.Kind{
		controlplanev1.OverwriteDisksAnnotation:     consents.OverwriteDisks,
		controlplanev1.AcceptDisksAnnotation:        consents.LostVolume,
		controlplanev1.EraseVolumesAnnotation:       consents.EraseVolumes,
		controlplanev1.InsistAnnotation:             consents.Insist,
		controlplanev1.EtcdLostAnnotation:           consents.EtcdLost,
		controlplanev1.EraseFormerMembersAnnotation: consents.FormerMember,
	} {
		t.Run(string(kind), func(t *testing.T) {
			g := NewWithT(t)
			annotations := map[string]string{key: "a, b"}
			covers := func(subjects ...string) bool { return consents.Read(annotations).Covers(about(kind, subjects...)) }

			g.Expect(covers("b", "a")).To(BeTrue())
			g.Expect(covers("a", "c")).To(Equal(kind == consents.LostVolume), "only accept-disks names no subject")

			consents.Read(annotations).Store(annotations)
			g.Expect(covers("b", "a")).To(BeTrue(), "after the conversion")

			consents.Remove(annotations, kind, consents.All)
			g.Expect(covers("a")).To(BeFalse(), "after its use")

			annotations[key] = "c"
			g.Expect(covers("c")).To(BeTrue(), "with a new value")
		})
	}
}

func TestEmptyOrUnreadableValueAllowsNothing(t *testing.T) {
	annotations := map[string]string{controlplanev1.OverwriteDisksAnnotation: "", controlplanev1.ConsentsAnnotation: `{"entries": [{"kind": "lost-volume"}, 1]}`}

	NewWithT(t).Expect(consents.Read(annotations)).To(BeEmpty())
}

func TestRecordHoldsEachYesOnceAndLeavesNothingBehind(t *testing.T) {
	g := NewWithT(t)
	object := &metav1.ObjectMeta{}
	entry := consents.Entry{Kind: consents.Insist, ID: "id"}

	consents.Add(object, entry, time.Unix(1, 0))
	consents.Add(object, entry, time.Unix(2, 0))
	consents.Remove(object.Annotations, consents.EtcdLost, consents.All)
	g.Expect(consents.Read(object.Annotations)).To(HaveExactElements(HaveField("Time", BeTemporally("==", time.Unix(2, 0)))))

	consents.Remove(object.Annotations, consents.Insist, consents.All)
	g.Expect(object.Annotations).To(BeEmpty())
}

func TestLossIsAcceptedOnlyBrieflyOnceNoDeletionIsWanted(t *testing.T) {
	g := NewWithT(t)
	given := time.Unix(0, 0)
	record := consents.Record{{Kind: consents.DataLoss, Time: given}}

	g.Expect(record.Unexpired(given.Add(time.Minute), false)).To(HaveLen(1))
	g.Expect(record.Unexpired(given.Add(time.Hour), false)).To(BeEmpty())
	g.Expect(record.Unexpired(given.Add(24*time.Hour), true)).To(HaveLen(1), "the deletion waits for its window")
}

func TestOfferForManyVolumesFitsIntoAStatus(t *testing.T) {
	question := about(consents.StrictLocal)
	for i := range 60 {
		question.Subjects = append(question.Subjects, fmt.Sprintf("pvc-%036d", i))
	}

	message := prose.ShortenForStatus(strings.Repeat("A long cause. ", 1000) + "To allow " + question.List() + ", run " + question.Command())
	offer, _ := consents.Find(question.ID(), []string{message}, []string{question.Machine})

	NewWithT(t).Expect(offer.Entry.Subjects).To(Equal(question.Subjects))
}
