// SPDX-License-Identifier: Apache-2.0

package local

import (
	"os"
	"path/filepath"
	"testing"

	. "github.com/onsi/gomega"
)

// Save writes a temporary file and renames it. With that file linked to /dev/full, the save must fail with an
// explanation and leave the earlier record readable.
func TestSaveOnAFullDiskKeepsThePreviousStateAndReportsTheCause(t *testing.T) {
	if _, err := os.Stat("/dev/full"); err != nil {
		t.Skip("the system has no /dev/full")
	}

	g := NewWithT(t)
	state := &State{Dir: t.TempDir(), Record: Record{Created: true}}
	g.Expect(state.Save()).To(Succeed())
	g.Expect(os.Symlink("/dev/full", state.Path(recordFile+".new"))).To(Succeed())

	g.Expect(state.Explain(state.Save())).To(MatchError(ContainSubstring("is full")))
	g.Expect(state.read()).To(Succeed())
	g.Expect(state.Created).To(BeTrue())
}

func TestOnlyLargeLogsAreRotated(t *testing.T) {
	g := NewWithT(t)
	state := &State{Dir: t.TempDir()}
	large := filepath.Join(state.Path(LogDirectory), "large.log")
	small := filepath.Join(state.Path(LogDirectory), "small.log")

	g.Expect(os.Mkdir(state.Path(LogDirectory), 0o700)).To(Succeed())
	g.Expect(os.WriteFile(large, make([]byte, maxLogSize+1), 0o600)).To(Succeed())
	g.Expect(os.WriteFile(small, []byte("kept"), 0o600)).To(Succeed())

	state.RotateLogs()
	g.Expect(os.ReadFile(large)).To(BeEmpty())
	g.Expect(os.Stat(large + ".1")).To(HaveField("Size()", int64(maxLogSize+1)))
	g.Expect(os.ReadFile(small)).To(BeEquivalentTo("kept"))
}
