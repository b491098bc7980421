// SPDX-License-Identifier: Apache-2.0

package ceph_test

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	. "github.com/onsi/gomega"

	"github.com/maesh-dev/ichor/internal/core/storage"
	"github.com/maesh-dev/ichor/internal/core/storage/ceph"
	"github.com/maesh-dev/ichor/test/framework/storagetest"
)

// flagged has the flags and keys of a Ceph, and responds as version 16.2.15 does. failing is a command that fails.
type flagged struct {
	storagetest.Source

	noout   map[string]bool
	keys    map[string]string
	failing string
}

func newFlagged(byUser ...string) *flagged {
	f := &flagged{noout: map[string]bool{}, keys: map[string]string{}}
	f.Objects = storagetest.Rook()
	f.Run = func(command []string) (storage.Output, error) { return f.respond(command[4:]), nil }

	for _, name := range byUser {
		f.noout[name] = true
	}

	return f
}

func (f *flagged) respond(words []string) storage.Output {
	var printed any

	switch command := words[0] + " " + words[1]; command {
	case f.failing:
		return storage.Output{Status: 1, Stderr: "no quorum"}
	case "osd dump":
		states := map[bool][]string{false: {"exists", "up"}, true: {"exists", "noout", "up"}}
		printed = map[string]any{
			"flags": map[bool]string{false: "sortbitwise", true: "noout,sortbitwise"}[f.noout["noout"]],
			"osds":  []any{map[string]any{"osd": 0, "state": states[f.noout["osd.0"]]}, map[string]any{"osd": 1, "state": states[f.noout["osd.1"]]}},
		}
	case "config-key dump":
		printed = f.keys
	case "config-key set":
		f.keys[words[2]] = words[3]
	case "config-key rm":
		delete(f.keys, words[2])
	case "osd set", "osd add-noout":
		f.noout[words[2]] = true
	case "osd unset", "osd rm-noout":
		delete(f.noout, words[2])
	}

	if printed == nil {
		return storage.Output{}
	}

	encoded, _ := json.Marshal(printed)

	return storage.Output{Stdout: string(encoded)}
}

func (f *flagged) keep(keep bool) (errs []string) {
	for _, err := range []error{ceph.New(f, time.Time{}).KeepOSDsIn("node-0", keep), ceph.New(f, time.Time{}).KeepOSDsIn("node-1", keep), ceph.New(f, time.Time{}).KeepAllOSDsIn(keep)} {
		if err != nil {
			errs = append(errs, err.Error())
		}
	}

	return errs
}

func TestOnlyTheFlagsThatIchorHasSetAreRemoved(t *testing.T) {
	for _, byUser := range [][]string{nil, {"osd.1"}, {"noout"}} {
		for _, failing := range []string{"", "config-key set", "osd add-noout", "osd set", "osd rm-noout", "osd unset", "config-key rm"} {
			t.Run(strings.Join(byUser, "")+" "+failing, func(t *testing.T) {
				g := NewWithT(t)
				f := newFlagged(byUser...)

				for _, keep := range []bool{true, false} {
					f.failing = failing
					g.Expect(f.keep(keep)).To(Or(BeEmpty(), HaveEach(ContainSubstring("no quorum"))))

					f.failing = ""
					g.Expect(f.keep(keep)).To(BeEmpty())

					if keep {
						g.Expect(f.noout).To(HaveLen(3))
					}
				}

				g.Expect(f.noout).To(Equal(newFlagged(byUser...).noout))
				g.Expect(f.keys).To(BeEmpty())
			})
		}
	}
}

func TestAbsenceNamesAnOSDThatHasFailedElsewhere(t *testing.T) {
	g := NewWithT(t)
	f := newFlagged()
	f.Remove("osd.0", "osd.1")

	absence := func(node string, disrupted ...string) storage.Absence {
		return ceph.New(f, time.Time{}).Absence(storage.Request{Node: node, Disrupted: disrupted})
	}

	g.Expect(absence("node-0")).To(Equal(storage.Absence{HasOSD: true, AtRisk: "The data of Ceph's osd.0 has one copy fewer", Failure: "Ceph's osd.1 is down"}))
	g.Expect(absence("node-0", "node-1").Failure).To(BeEmpty())
	g.Expect(absence("node-4")).To(BeZero())
}
