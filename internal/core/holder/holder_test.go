// SPDX-License-Identifier: Apache-2.0

package holder

import (
	"testing"

	"github.com/google/go-cmp/cmp"
)

var (
	first    = Manager{ID: "1", Lineage: "1"}
	moved    = Manager{ID: "2", Lineage: "1"}
	restored = Manager{ID: "3", Lineage: "1"}
	adopter  = Manager{ID: "4", Lineage: "4"}
)

func heldInTurn(managers ...Manager) (r Record) {
	for _, m := range managers {
		r = r.HeldBy(m)
	}

	return r
}

func paused(r Record) Record {
	r.Paused = true

	return r
}

// Only one manager, the holder, may change a cluster. Another may replace it after a move or restore from a paused
// holder, after a release, or if the user names the current term ("term-" and the holder's ID) in takeOver. The
// managers first (ID 1), moved (2) and restored (3) have copies of the same objects, and adopter (4) has its own.
// heldInTurn lists the holders from oldest to current, and want is whether the manager may become or stay the holder.
func TestAdmits(t *testing.T) {
	for name, test := range map[string]struct {
		record   Record
		manager  Manager
		takeOver string
		want     bool
	}{
		"a cluster from before the record":       {record: Record{}, manager: adopter, takeOver: "", want: true},
		"the holder":                             {heldInTurn(first), first, "", true},
		"the target of a move":                   {record: paused(heldInTurn(first)), manager: moved, takeOver: "", want: true},
		"a copy of a holder that may be live":    {record: heldInTurn(first), manager: restored, takeOver: "", want: false},
		"an adoption during a pause":             {record: paused(heldInTurn(first)), manager: adopter, takeOver: "", want: false},
		"a restore of a backup before a move":    {record: paused(heldInTurn(first, moved)), manager: restored, takeOver: "", want: true},
		"the original after a restore":           {record: paused(heldInTurn(first, restored)), manager: first, takeOver: "", want: false},
		"an original that was never the holder":  {record: paused(heldInTurn(restored)), manager: first, takeOver: "", want: false},
		"a second adoption":                      {heldInTurn(first), adopter, "", false},
		"an adoption after the Cluster's end":    {record: Record{Manager: first, Released: true}, manager: adopter, takeOver: "", want: true},
		"a take-over":                            {heldInTurn(first), adopter, "term-1", true},
		"a take-over that was itself taken over": {record: heldInTurn(first, adopter, first), manager: adopter, takeOver: "term-1", want: false},
		"a restore after a take-over":            {record: paused(heldInTurn(first, adopter)), manager: restored, takeOver: "", want: false},
		"an earlier holder that takes it back":   {record: heldInTurn(first, adopter), manager: first, takeOver: "term-2", want: true},
	} {
		t.Run(name, func(t *testing.T) {
			if got := test.record.Admits(test.manager, test.takeOver) || test.record.Yields(test.manager); got != test.want {
				t.Errorf("%s: admitted is %t, want %t", name, got, test.want)
			}
		})
	}
}

// A manager that was rejected once must not become the holder again by itself, even if the record is empty or released.
// The user must request a take-over that names the record's current term.
func TestRefusedManagerReturnsOnlyByATakeOver(t *testing.T) {
	released := heldInTurn(first, adopter)
	released.Released = true

	for _, record := range []Record{{}, released, heldInTurn(moved)} {
		if record.Readmits(first, "") || !record.Readmits(first, record.Term()) {
			t.Errorf("%+v must readmit only with its term", record)
		}
	}
}

// The holder record also describes a run of the up command. HeldBy keeps that for the same holder. For a new holder
// (moved) it drops the run, and lists the previous holder (first, with ID "1") in Earlier.
func TestOnlyANewHolderDropsTheRunOfUp(t *testing.T) {
	record := Record{Manager: first, Run: Run{Version: Version{Number: 7}}}

	if diff := cmp.Diff(record, record.HeldBy(first)); diff != "" {
		t.Error(diff)
	}

	if diff := cmp.Diff(Record{Manager: moved, Earlier: []string{"1"}}, record.HeldBy(moved)); diff != "" {
		t.Error(diff)
	}
}
