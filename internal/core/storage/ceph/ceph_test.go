// SPDX-License-Identifier: Apache-2.0

package ceph_test

import (
	"errors"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/yaml"

	"github.com/maesh-dev/ichor/internal/core/consents"
	"github.com/maesh-dev/ichor/internal/core/storage"
	"github.com/maesh-dev/ichor/internal/core/storage/ceph"
	"github.com/maesh-dev/ichor/test/framework/check"
	"github.com/maesh-dev/ichor/test/framework/consenttest"
	"github.com/maesh-dev/ichor/test/framework/storagetest"
)

// fixture replays the answers of Ceph 16.2.15, with one pool of three copies on the hosts of storagetest.Rook.
type fixture struct {
	storagetest.Source

	answers  map[string]storage.Output
	request  storage.Request
	now      time.Time
	commands int
}

// replay takes the answers that a recording lacks from the healthy cluster.
func replay(t *testing.T, recording string) *fixture {
	f := &fixture{now: time.Date(2027, 1, 2, 0, 0, 0, 0, time.UTC)}

	for _, name := range []string{"healthy", recording} {
		content, err := os.ReadFile("testdata/" + name + ".yaml")
		check.NoError(t, err)
		check.NoError(t, yaml.Unmarshal(content, &f.answers))
	}

	f.Objects = storagetest.Rook()
	f.Run = func(command []string) (storage.Output, error) {
		f.commands++

		output, found := f.answers[strings.TrimPrefix(strings.Join(command, " "), "timeout 15 ceph --conf=/var/lib/rook/rook-ceph/rook-ceph.config ")]
		if !found {
			t.Errorf("no answer was recorded for %v", command)
		}

		return output, nil
	}

	return f
}

type change func(*fixture)

func withoutObjects(names ...string) change { return func(f *fixture) { f.Remove(names...) } }
func disrupted(nodes ...string) change      { return func(f *fixture) { f.request.Disrupted = nodes } }

func lossAccepted(osd string) change {
	return func(f *fixture) { f.request.AcceptedLosses = []string{osd} }
}
func allowDowntime(f *fixture)    { f.request.AllowDowntime = true }
func drained(f *fixture)          { f.request.Drained = true }
func justAfter(unix int64) change { return func(f *fixture) { f.now = time.Unix(unix+5, 0) } }

func answers(command string, output storage.Output) change {
	return func(f *fixture) { f.answers[command] = output }
}

func statusWith(old, replacement string) change {
	return func(f *fixture) {
		f.answers["status -f json"] = storage.Output{Stdout: strings.Replace(f.answers["status -f json"].Stdout, old, replacement, 1)}
	}
}

func portable(f *fixture) {
	for _, object := range f.Objects {
		if d, ok := object.(*appsv1.Deployment); ok {
			d.Spec.Template.Spec.NodeSelector = nil
		}
	}
}

// The times of the last change in the recordings "healthy" and "moving".
const recordedOSDUpSince, recordedOSDInSince = 1798823339, 1798823844

type given []change

const allowed, blocked, unknown = storage.ResultOK, storage.ResultBlocked, storage.ResultUnknown

type cases map[string]struct {
	recording, node string
	given           given
	want            storage.Result
	reason          storage.Reason // the first one, if set
	message         string         // a regular expression
}

func (c cases) run(t *testing.T, question func(storage.System, storage.Request) storage.Verdict) {
	for name, test := range c {
		f := replay(t, test.recording)
		f.request.Node = test.node

		for _, change := range test.given {
			change(f)
		}

		verdict := question(storage.Systems{ceph.New(f, f.now)}, f.request)
		wrongReason := test.reason != "" && slices.Index(verdict.Reasons, test.reason) != 0

		if verdict.Result != test.want || wrongReason || !regexp.MustCompile(test.message).MatchString(verdict.Message()) {
			t.Errorf("%s: got %s %s: %s\nwant %s %s: %s", name, verdict.Result, verdict.Reasons, verdict.Message(), test.want, test.reason, test.message)
		}
	}
}

// A node with Ceph daemons may reboot only if the others are up, no data is being recovered, and Ceph stays available
// without it. Each case replays a recording of Ceph, in which nodes 0 to 3 run the OSD of their number, and
// nodes 0 to 2 the monitors a to c. Node 4 runs the operator. "osd-down" lacks osd.3, and "monitor-down" mon.c.
func TestRebootWaitsUntilCephCanSpareTheNode(t *testing.T) {
	otherDaemonsRemoved := withoutObjects("rook-ceph-osd-1", "rook-ceph-osd-2", "rook-ceph-osd-3", "rook-ceph-mon-b", "rook-ceph-mon-c")

	cases{
		"healthy":              {recording: "healthy", node: "node-0", want: allowed},
		"an unrelated warning": {recording: "noout", node: "node-0", want: allowed},
		"rebalancing": {
			recording: "healthy", node: "node-0", given: given{statusWith("active+clean", "active+remapped+backfilling")}, want: blocked, reason: storage.ReasonCephRecovering, message: "as Rook does",
		},
		"remapped for good":         {recording: "no-spare", node: "node-0", want: blocked, message: "add OSDs or mark them in"},
		"scrubbing and trimming":    {recording: "healthy", node: "node-0", given: given{statusWith("active+clean", "active+clean+scrubbing+deep+snaptrim")}, want: allowed},
		"a node without daemons":    {recording: "osd-down", node: "node-4", given: given{withoutObjects("operator")}, want: allowed},
		"another OSD is down":       {recording: "osd-down", node: "node-0", want: blocked, reason: storage.ReasonCephDaemonDown, message: "osd.3 is down"},
		"before Ceph notices":       {recording: "healthy", node: "node-0", given: given{withoutObjects("osd.3")}, want: blocked, message: "osd.3 is down"},
		"its own OSD is down":       {recording: "osd-down", node: "node-3", want: allowed},
		"an emptied OSD is down":    {recording: "emptied", node: "node-0", given: given{withoutObjects("osd.3")}, want: allowed},
		"a monitor is down":         {recording: "monitor-down", node: "node-0", want: blocked, message: "mon.c is down"},
		"a monitor was removed":     {recording: "monitor-down", node: "node-0", given: given{withoutObjects("rook-ceph-mon-c")}, want: blocked, message: "no quorum without mon.a"},
		"recovering":                {recording: "moving", node: "node-0", want: blocked, reason: storage.ReasonCephRecovering, message: "degraded"},
		"a pool has one copy":       {recording: "one-copy", node: "node-0", given: given{allowDowntime}, want: blocked, message: "inactive without osd.0"},
		"the only node, downtime":   {recording: "one-copy", node: "node-0", given: given{otherDaemonsRemoved, allowDowntime}, want: allowed},
		"another node goes first":   {recording: "healthy", node: "node-0", given: given{disrupted("node-3")}, want: blocked, message: "operation on node node-3"},
		"harmless disruptions":      {recording: "healthy", node: "node-0", given: given{disrupted("node-0", "node-4")}, want: allowed},
		"drained with the operator": {recording: "healthy", node: "node-0", given: given{drained, withoutObjects("osd.0", "mon.a", "operator")}, want: allowed},
		"the drain skipped its OSD": {recording: "osd-down", node: "node-0", given: given{drained}, want: blocked},
	}.run(t, storage.System.Reboot)
}

// Without a current, readable response from Ceph, a reboot is neither allowed nor blocked: the verdict is unknown. Each
// case replays a recording of Ceph's responses. statusWith replaces text in the status, answers replaces a command's
// output, and justAfter sets the clock to just after a recorded change.
func TestRebootVerdictIsUnknownIfCephsResponseIsStaleOrMissing(t *testing.T) {
	cases{
		"an OSD has just started": {recording: "healthy", node: "node-0", given: given{justAfter(recordedOSDUpSince)}, want: unknown, message: "just changed"},
		"the manager hangs":       {recording: "no-manager", node: "node-0", want: unknown, message: "timed out, so check that a manager runs"},
		"no manager":              {recording: "healthy", node: "node-0", given: given{statusWith(`"available":true`, `"available":false`)}, want: unknown, message: "no manager is active"},
		"no operator":             {recording: "healthy", node: "node-0", given: given{withoutObjects("operator")}, want: unknown, message: "no pod of rook-ceph-operator"},
		"no API":                  {recording: "healthy", node: "node-4", given: given{func(f *fixture) { f.Err = errors.New("forbidden") }}, want: unknown, message: "forbidden"},
		"truncated":               {recording: "healthy", node: "node-0", given: given{statusWith("}}", "")}, want: unknown, message: "JSON"},
		"another format":          {recording: "healthy", node: "node-0", given: given{answers("osd tree -f json", storage.Output{Stdout: "{}"})}, want: unknown},
		"a closed connection":     {recording: "healthy", node: "node-0", given: given{answers("osd ok-to-stop 0", storage.Output{})}, want: unknown, message: "no answer"},
		"an error":                {recording: "healthy", node: "node-0", given: given{answers("status -f json", storage.Output{Status: 1, Stderr: "log\nno config\n"})}, want: unknown, message: "1: no config$"},
	}.run(t, storage.System.Reboot)
}

// An urgent reboot (Repair) does not wait for recovery. It is blocked only if Ceph would become unavailable without the
// node's running daemons, here osd.0 and mon.a. The recording "osd-down" lacks osd.3, "monitor-down" lacks mon.c, and
// in "moving" data is being recovered.
func TestUrgentRebootIsBlockedOnlyIfCephNeedsADaemonThatRunsOnTheNode(t *testing.T) {
	cases{
		"recovering":            {recording: "moving", node: "node-0", want: allowed},
		"its OSD is needed":     {recording: "osd-down", node: "node-0", want: blocked, message: "inactive without osd.0"},
		"its monitor is needed": {recording: "monitor-down", node: "node-0", want: blocked, message: "no quorum"},
		"nothing runs on it":    {recording: "osd-down", node: "node-0", given: given{withoutObjects("osd.0", "mon.a", "operator")}, want: allowed},
	}.run(t, storage.System.Repair)
}

// A node may be deleted or erased only if its OSDs hold no data, are portable, or are given up by the user
// (lossAccepted), and the other monitors keep a quorum. Each case replays a recording of Ceph's responses.
func TestNodeIsDeletedOrErasedOnlyOnceItsOSDsAreEmptyOrGivenUpAndTheMonitorsKeepQuorum(t *testing.T) {
	// Each node runs the OSD of its number, and the nodes 0 to 2 run a monitor.
	both := cases{
		"in use":                     {recording: "healthy", node: "node-3", want: blocked, reason: storage.ReasonOSDNotEmpty, message: ": kubectl -n rook-ceph exec deploy/rook-ceph-operator -- ceph --conf=.* osd out 3$"},
		"its Node was deleted":       {recording: "osd-down", node: "node-3", given: given{withoutObjects("node-3", "osd.3")}, want: blocked, reason: storage.ReasonOSDNotEmpty},
		"called safe too early":      {recording: "moving", node: "node-3", want: blocked, reason: storage.ReasonCephRecovering, message: "waiting until the data of osd.3 has moved"},
		"just marked out":            {recording: "moving", node: "node-3", given: given{justAfter(recordedOSDInSince)}, want: unknown, message: "just changed"},
		"emptied":                    {recording: "emptied", node: "node-3", want: allowed},
		"no spare host":              {recording: "no-spare", node: "node-2", want: blocked, reason: storage.ReasonNoNodeLeft, message: "data of osd.2, so add a node with OSDs, or give up"},
		"dead, and no spare host":    {recording: "dead-without-spare", node: "node-2", want: blocked, reason: storage.ReasonNoNodeLeft},
		"given up":                   {recording: "dead-without-spare", node: "node-2", given: given{lossAccepted("osd.2")}, want: allowed},
		"out, and then given up":     {recording: "no-spare", node: "node-2", given: given{lossAccepted("osd.2")}, want: allowed},
		"another OSD is given up":    {recording: "healthy", node: "node-3", given: given{lossAccepted("osd.2")}, want: blocked},
		"a portable OSD":             {recording: "healthy", node: "node-3", given: given{portable}, want: allowed},
		"the last two monitors":      {recording: "monitor-down", node: "node-0", given: given{lossAccepted("osd.0")}, want: blocked, message: "mon"},
		"two monitors leave at once": {recording: "healthy", node: "node-0", given: given{lossAccepted("osd.0"), disrupted("node-1")}, want: blocked},
	}
	both.run(t, storage.System.Delete)
	both.run(t, storage.System.Erase)

	cases{
		"given up, but still needed": {recording: "osd-down", node: "node-0", given: given{lossAccepted("osd.0")}, want: blocked, message: "osd.3 is down"},
	}.run(t, storage.System.Delete)
}

func TestStrandedOSDIsGivenUpByTheOfferedConsent(t *testing.T) {
	f := replay(t, "no-spare")
	f.request.Node = "node-2"
	systems := storage.Systems{ceph.New(f, f.now)}

	offer := storage.OfferLoss(consents.DataLoss, "m", systems.Delete, f.request)
	if verdict := systems.Delete(f.request.WithAnnotations(consenttest.Accepting(offer, "m"))); !verdict.OK() {
		t.Errorf("after accepting %q: %s", offer, verdict.Message())
	}
}

// If the machine no longer exists (Gone), waiting cannot save its data. Its deletion is allowed even though Ceph still
// counts on its OSD, or has no other host for that data.
func TestCephDoesNotBlockTheDeletionOfADestroyedMachine(t *testing.T) {
	gone := func(f *fixture) { f.request.Gone = true }

	cases{
		"its OSD is still in": {recording: "osd-down", node: "node-3", given: given{gone, withoutObjects("node-3", "osd.3")}, want: allowed},
		"no spare host":       {recording: "dead-without-spare", node: "node-2", given: given{gone, withoutObjects("node-2", "osd.2", "mon.c")}, want: allowed},
	}.run(t, storage.System.Delete)
}

// After one Ceph command times out, the verdicts for all further nodes are unknown without another command, so that a
// hanging Ceph costs only one timeout.
func TestCephIsNotQueriedAgainAfterATimeout(t *testing.T) {
	f := replay(t, "no-manager") // the third command times out
	system := ceph.New(f, f.now)

	for i := range 4 {
		check.Equal(t, storage.ResultUnknown, system.Reboot(storage.Request{Node: fmt.Sprint("node-", i)}).Result)
	}

	check.EqualIn(t, "commands: none follows the one that timed out", 3, f.commands)
}

// AtStake describes the data that depends on Ceph, for a warning. It names Ceph's namespace and the claims of its
// volumes, and runs no Ceph command.
func TestWarningNamesTheClaimsOnCeph(t *testing.T) {
	f := replay(t, "healthy")
	volume, _ := storagetest.LocalVolume("db", "")
	volume.Spec.CSI = &corev1.CSIPersistentVolumeSource{Driver: "rook-ceph.rbd.csi.ceph.com"}
	f.Objects = append(f.Objects, volume)

	message, err := ceph.New(f, f.now).AtStake()
	check.NoError(t, err)
	check.Contains(t, message, "namespace rook-ceph (claims: default/db)")
	check.EqualIn(t, "commands", 0, f.commands)
}

// Ceph and Rook still report node-3 as healthy, but it does not respond. Node 4 has no daemon.
func TestVerdictCountsOnlyDaemonsWhoseNodesRespond(t *testing.T) {
	var queried []string

	confirmed := func(question func(storage.System, storage.Request) storage.Verdict) func(storage.System, storage.Request) storage.Verdict {
		return func(system storage.System, request storage.Request) storage.Verdict {
			return question(storage.Confirmed{System: system, RollCall: func(nodes []string) []string {
				queried = append(queried, strings.Join(nodes, " "))

				return []string{"node-3"}
			}}, request)
		}
	}

	cases{
		"a node with an OSD":     {recording: "healthy", node: "node-0", want: unknown, message: "needs its copies on node-3"},
		"a node without daemons": {recording: "healthy", node: "node-4", want: allowed},
	}.run(t, confirmed(storage.System.Reboot))
	check.Equal(t, []string{"node-1 node-2 node-3"}, queried)

	// With osd.3 down, Ceph has refused to stop osd.0.
	refused := answers("osd ok-to-stop 0 3", replay(t, "osd-down").answers["osd ok-to-stop 0"])
	cases{
		"a repair": {recording: "healthy", node: "node-0", given: given{refused}, want: unknown, message: "needs its copies on node-3"},
	}.run(t, confirmed(storage.System.Repair))
}
