// SPDX-License-Identifier: Apache-2.0

package process_test

import (
	"os/exec"
	"testing"

	. "github.com/onsi/gomega"

	"github.com/maesh-dev/ichor/internal/adapter/process"
)

// A watchdog process kills a child when its pipe from the parent closes, so that no child outlives a parent that was
// killed. release closes that pipe.
func TestWatchdogKillsTheChildWhenItsInputCloses(t *testing.T) {
	g := NewWithT(t)
	child := exec.Command("sleep", "600")

	release, err := process.StartWatched(child)
	g.Expect(err).NotTo(HaveOccurred())

	release()
	g.Expect(child.Wait()).To(MatchError(ContainSubstring("killed")))
}
