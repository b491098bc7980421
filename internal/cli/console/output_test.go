// SPDX-License-Identifier: Apache-2.0

package console_test

import (
	"testing"

	. "github.com/onsi/gomega"

	"github.com/maesh-dev/ichor/internal/cli/console"
)

// A table may contain untrusted text, such as what a host reports about its disks. An escape sequence in a cell must be
// printed as text, so that it cannot control the terminal. The 2 is the padding between columns.
func TestTableShowsTerminalEscapesAsText(t *testing.T) {
	NewWithT(t).Expect(console.AlignColumns("disk\t\x1b[2J\n", 2)).To(Equal(`disk  \u001b[2J` + "\n"))
}
