// SPDX-License-Identifier: Apache-2.0

package docs_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	. "github.com/onsi/gomega"
)

// The test runs the shell probes of docs/how-to/pooled-storage.md with a fake wget. Each must succeed only if the
// response shows all replicas as healthy. The responses follow Mayastor's v0_api_spec.yaml and LINSTOR's
// PrometheusBuilder.java, and an empty one stands for a failed request.
func TestDocumentedProbesPassOnlyWhileAllReplicasAreHealthy(t *testing.T) {
	mayastor := func(volume, replica string) string {
		return `{"entries":[{"spec":{"status":"Created"},"state":{"status":"` + volume + `","replica_topology":{"r":{"state":"` + replica + `"}}}}]}`
	}
	linstor := func(second string) string {
		return "linstor_resource_state{node=\"a\"} -1.0\nlinstor_volume_state{node=\"a\"} 1.0\nlinstor_volume_state{node=\"b\"} " + second + "\n"
	}

	for name, test := range map[string]struct {
		response string
		passes   bool
	}{
		"Mayastor/online":                      {response: mayastor("Online", "Online"), passes: true},
		"Mayastor/rebuilding":                  {response: mayastor("Degraded", "Online")},
		"Mayastor/a detached volume's replica": {response: mayastor("Online", "Unknown")},
		"Mayastor/unreachable":                 {},
		"LINSTOR/up to date":                   {response: linstor("1.0"), passes: true},
		"LINSTOR/a tiebreaker":                 {response: linstor("4.0"), passes: true},
		"LINSTOR/inconsistent":                 {response: linstor("5.0")},
		"LINSTOR/outdated or offline":          {response: linstor("-1.0")},
		"LINSTOR/unreachable":                  {},
	} {
		t.Run(name, func(t *testing.T) {
			g := NewWithT(t)
			dir := t.TempDir()
			system, _, _ := strings.Cut(name, "/")

			found := regexp.MustCompile("(?s)### " + system + ".*?```sh\n(.*?)```").FindStringSubmatch(page(t, "how-to/pooled-storage.md"))
			g.Expect(found).To(HaveLen(2))

			const fakeWget = `wget() { test -n "$RESPONSE" && printf %s "$RESPONSE" >"$2"; }` + "\n"

			probe := exec.CommandContext(t.Context(), "sh", "-ec", fakeWget+strings.ReplaceAll(found[1], "/tmp/state", filepath.Join(dir, "state")))
			probe.Env = append(os.Environ(), "RESPONSE="+test.response)
			g.Expect(probe.Run() == nil).To(Equal(test.passes))
		})
	}
}
