// SPDX-License-Identifier: Apache-2.0

package consents

import (
	"encoding/json"
	"slices"
	"time"

	"github.com/siderolabs/gen/xslices"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
)

// Lifetime is how long a consent for a Machine may stay unused.
const Lifetime = 7 * 24 * time.Hour

// unwantedLifetime is that of DataLoss while nothing is about to delete the Machine.
const unwantedLifetime = time.Hour

// Entry is one yes. It answers the question with its ID, and any question of its kind about only its subjects.
type Entry struct {
	Kind     Kind     `json:"kind"`
	ID       string   `json:"id,omitempty"`
	Subjects []string `json:"subjects,omitempty"`

	// Command names the command that has asked ahead of time, before the question had an ID.
	Command string `json:"command,omitempty"`

	// Time is when it was recorded. It is zero until a retired annotation has been converted.
	Time time.Time `json:"time,omitzero"`
}

// Record holds the unused consents of a Machine, a control plane or a Cluster.
type Record []Entry

// stored is the value of ConsentsAnnotation.
type stored struct {
	Entries Record `json:"entries,omitempty"`

	// Converted has the retired annotations that are still set although Entries has taken them over.
	Converted map[string]string `json:"converted,omitempty"`
}

// Read returns the consents in an object's annotations. It includes the retired annotations that await their
// conversion, so that an upgrade of Ichor leaves no gap. An unreadable record allows nothing.
func Read(annotations map[string]string) Record {
	var s stored

	if value, set := annotations[controlplanev1.ConsentsAnnotation]; set && json.Unmarshal([]byte(value), &s) != nil {
		s = stored{}
	}

	for _, retired := range RetiredIn(annotations) {
		if value, converted := s.Converted[retired.Key]; !converted || value != retired.Value {
			s.Entries = append(s.Entries, retired.entries()...)
		}
	}

	return s.Entries
}

// Store writes the record, which must come from Read. Any retired annotation then counts as converted.
func (r Record) Store(annotations map[string]string) {
	s := stored{Entries: r, Converted: map[string]string{}}
	for _, retired := range RetiredIn(annotations) {
		s.Converted[retired.Key] = retired.Value
	}

	delete(annotations, controlplanev1.ConsentsAnnotation)

	if len(s.Entries) > 0 || len(s.Converted) > 0 {
		encoded, _ := json.Marshal(s) // It has only plain values.
		annotations[controlplanev1.ConsentsAnnotation] = string(encoded)
	}
}

// Add records a consent on an object, in the place of an earlier one for the same question.
func Add(object metav1.Object, entry Entry, now time.Time) {
	annotations := object.GetAnnotations()
	if annotations == nil {
		annotations = map[string]string{}
	}

	others := slices.DeleteFunc(Read(annotations), func(e Entry) bool {
		return e.Kind == entry.Kind && e.ID == entry.ID && slices.Equal(e.Subjects, entry.Subjects)
	})

	entry.Time = now.UTC().Truncate(time.Second)
	append(others, entry).Store(annotations)
	object.SetAnnotations(annotations)
}

// Remove drops the entries of a kind for which spent is true. It changes nothing if there are none.
func Remove(annotations map[string]string, kind Kind, spent func(Entry) bool) {
	record := Read(annotations)

	if kept := xslices.Filter(record, func(e Entry) bool { return e.Kind != kind || !spent(e) }); len(kept) < len(record) {
		kept.Store(annotations)
	}
}

// All selects every entry, for Remove.
func All(Entry) bool { return true }

// Of returns the entries of a kind.
func (r Record) Of(kind Kind) Record {
	return xslices.Filter(r, func(e Entry) bool { return e.Kind == kind })
}

// Subjects returns all that the entries of a kind name.
func (r Record) Subjects(kind Kind) []string {
	return xslices.FlatMap(r.Of(kind), func(e Entry) []string { return e.Subjects })
}

// Covers reports whether the record answers a question.
func (r Record) Covers(q Question) bool {
	answers := func(e Entry) bool {
		fromAcceptDisks := e.Kind == LostVolume && e.ID == "" // That annotation named no volume.

		return e.ID == q.ID() || fromAcceptDisks
	}

	allNamed := len(q.Subjects) > 0 && sets.New(r.Subjects(q.Kind)...).HasAll(q.Subjects...)

	return allNamed || slices.ContainsFunc(r.Of(q.Kind), answers)
}

// Dated returns the record in which each entry that had no time has now.
func (r Record) Dated(now time.Time) Record {
	return xslices.Map(r, func(e Entry) Entry {
		if e.Time.IsZero() {
			e.Time = now.UTC().Truncate(time.Second)
		}

		return e
	})
}

// Unexpired returns the dated entries that are within their lifetime.
func (r Record) Unexpired(now time.Time, mayBeDeleted bool) Record {
	return xslices.Filter(r, func(e Entry) bool {
		if e.Kind == DataLoss && !mayBeDeleted {
			return now.Sub(e.Time) < unwantedLifetime
		}

		return now.Sub(e.Time) < Lifetime
	})
}
