// SPDX-License-Identifier: Apache-2.0

package prose_test

import (
	"encoding/json"
	"os/exec"
	"strings"
	"testing"

	. "github.com/onsi/gomega"

	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// Users paste the commands that Ichor prints, so quoting must keep a shell from interpreting them. Each string goes
// through a real sh, as a word and as a key in a JSON patch, and must come out unchanged.
func TestShellPassesTheArgumentsOfACommandOnUnchanged(t *testing.T) {
	for _, text := range []string{"plain", "two words", "it's", `"quoted"`, "x'$(echo ran)'", "`echo ran`; echo", `back\slash`, "*", "", `{"a": "$(echo ran)"}`, `{"a'$(echo ran)`} {
		t.Run(text, func(t *testing.T) {
			g := NewWithT(t)

			output, err := exec.CommandContext(t.Context(), "sh", "-c", `printf '%s\n' `+prose.ShellWords(text, prose.Patch(nil, "spec", text))).Output()
			g.Expect(err).NotTo(HaveOccurred())

			word, patch, _ := strings.Cut(string(output), "\n")
			want, _ := json.Marshal(map[string]any{"spec": map[string]any{text: nil}})

			g.Expect(word).To(Equal(text))
			g.Expect(patch).To(MatchJSON(want))
		})
	}
}
