// SPDX-License-Identifier: Apache-2.0

package report

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	"github.com/siderolabs/gen/xslices"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/cli-runtime/pkg/genericiooptions"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/history"
	"github.com/maesh-dev/ichor/internal/cli/console"
)

func minuteOf(minute int) metav1.Time { return metav1.Date(2027, 1, 4, 9, minute, 0, 0, time.UTC) }

// printHistory runs the command on a Cluster whose only Machine is w3, which has no entry. Host h1 has had w1 and w2.
func printHistory(t *testing.T, o HistoryOptions, since time.Time) (string, error) {
	t.Helper()

	g := NewWithT(t)
	lab := newMember("shop", "lab", controlplanev1.PlanUpToDateReason)
	c := fleetOf(t, lab)

	g.Expect(c.Create(t.Context(), &clusterv1.Machine{ObjectMeta: metav1.ObjectMeta{
		Namespace: "shop", Name: "w3", Labels: map[string]string{clusterv1.ClusterNameLabel: "lab"},
	}})).To(Succeed())
	g.Expect(history.Append(t.Context(), c, lab.cluster, []controlplanev1.HistoryEntry{
		{
			ID: "upgrade", Kind: "Upgrade", Machine: "w1", NodeName: "n1", HostName: "h1", StartTime: minuteOf(0), EndTime: minuteOf(9), DownSeconds: 108,
			Description: "upgrade Talos", Cause: "TalosClusterConfig lab", BlockedBy: "a budget", Result: "Failed", Message: "not ready\nforged",
		},
		{ID: "consent", Kind: "Consent", StartTime: minuteOf(10), RequestedBy: "admin"},
		{ID: "delete", Kind: "Delete", Machine: "w1", StartTime: minuteOf(11), EndTime: minuteOf(12), Result: "Succeeded"},
		{ID: "reboot", Kind: "Reboot", Machine: "w2", NodeName: "n2", HostName: "h1", StartTime: minuteOf(20), EndTime: minuteOf(22), Result: "Succeeded"},
	}...)).To(Succeed())

	var out strings.Builder

	o.IOStreams = genericiooptions.IOStreams{Out: &out}
	err := o.print(t.Context(), c, "shop", since)

	return out.String(), err
}

func TestHistoryPrintsARowWithDetailsForEachEntry(t *testing.T) {
	NewWithT(t).Expect(printHistory(t, HistoryOptions{}, time.Time{})).To(Equal(`START (UTC)           MACHINE   NODE   KIND      RESULT      TOOK   DOWN
2027-01-04 09:00:00   w1        n1     Upgrade   Failed      9m0s   1m48s
  What: upgrade Talos
  Cause: TalosClusterConfig lab
  Blocked by: a budget
  Result: not ready\nforged
2027-01-04 09:10:00   -         -      Consent   -           -      -
  Requested by: admin
2027-01-04 09:11:00   w1        -      Delete    Succeeded   1m0s   -
2027-01-04 09:20:00   w2        n2     Reboot    Succeeded   2m0s   -
`))
}

func TestHistorySelectsByNodeAndTime(t *testing.T) {
	for name, test := range map[string]struct {
		node  string
		since time.Time
		want  []string
	}{
		"a deleted Machine":          {node: "w1", want: []string{"upgrade", "delete"}},
		"its Node":                   {node: "n1", want: []string{"upgrade", "delete"}},
		"a host with two Machines":   {node: "h1", want: []string{"upgrade", "delete", "reboot"}},
		"a Machine without an entry": {node: "w3"},
		"since an entry was running": {since: minuteOf(5).Time, want: []string{"upgrade", "consent", "delete", "reboot"}},
		"since later":                {since: minuteOf(13).Time, want: []string{"reboot"}},
	} {
		t.Run(name, func(t *testing.T) {
			g := NewWithT(t)

			out, err := printHistory(t, HistoryOptions{Node: test.node, Output: console.JSON}, test.since)
			g.Expect(err).NotTo(HaveOccurred())
			g.Expect(out).To(ContainSubstring(`"entries": [`))

			var printed clusterHistory

			g.Expect(json.Unmarshal([]byte(out), &printed)).To(Succeed())
			g.Expect(xslices.Map(printed.Entries, func(entry controlplanev1.HistoryEntry) string { return entry.ID })).To(HaveExactElements(test.want))
		})
	}
}

func TestHistoryRejectsAnUnknownNode(t *testing.T) {
	_, err := printHistory(t, HistoryOptions{Node: "w9"}, time.Time{})

	NewWithT(t).Expect(err).To(MatchError(`no Machine, Node or host of Cluster lab has or had the name "w9"; omit it, or choose another: h1, w1, w3`))
}

func TestSinceIsADurationADateOrATime(t *testing.T) {
	now := minuteOf(30).Time

	for value, want := range map[string]time.Time{
		"10m": minuteOf(20).Time, "2027-01-04T10:20:00+01:00": minuteOf(20).Time, "2027-01-04 09:20:00": minuteOf(20).Time,
		"2027-01-04": minuteOf(0).Add(-9 * time.Hour),
	} {
		t.Run(value, func(t *testing.T) { NewWithT(t).Expect(parseSince(value, now)).To(BeTemporally("==", want)) })
	}

	for _, value := range []string{"7d", "-1h", "yesterday"} {
		t.Run(value, func(t *testing.T) {
			NewWithT(t).Expect(parseSince(value, now)).Error().To(MatchError(ContainSubstring("--since is %q: must be a duration", value)))
		})
	}
}
