// SPDX-License-Identifier: Apache-2.0

package longhorn_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/maesh-dev/ichor/internal/core/storage/longhorn"
	"github.com/maesh-dev/ichor/test/framework/check"
)

func wiped(on string) change { return diskConditions(on, notReady("DiskFilesystemChanged")) }

// newDisk makes Longhorn accept another file system in place of the node's disk.
func newDisk(on string) change {
	return diskStatus(on, func(d *longhorn.DiskStatus) { d.UUID = on + "/new" })
}

func reinstalled(on string) change {
	return node(on, func(n *longhorn.Node) { n.Annotations.PreviousDisks = on + "/disk" })
}

func offlineRebuilding(value string) change {
	return edit(func(v *longhorn.Volume) { v.Spec.OfflineRebuilding = value })
}

func describeRecovery(recovery longhorn.Recovery) string {
	var words []string

	for _, v := range recovery.Rebuild {
		words = append(words, "rebuild "+v.Name)
	}

	for _, v := range recovery.Rebuilt {
		words = append(words, "rebuilt "+v.Name)
	}

	for _, r := range recovery.Replicas {
		words = append(words, "delete "+r.Name)
	}

	for _, d := range recovery.Disks {
		words = append(words, "forget "+d.Node+"/"+d.Disk)
	}

	for node, uuids := range recovery.PreviousDisks {
		words = append(words, fmt.Sprintf("annotate %s=%s", node, uuids))
	}

	if recovery.Pending {
		words = append(words, "pending")
	}

	return strings.Join(words, ", ")
}

func TestRecoveryRemovesOnlyDispensableRecordsOfAKnownPreviousDisk(t *testing.T) {
	three := all(data("a b c"), offlineRebuilding("ignored"))
	returned := all(reinstalled("a"), wiped("a"))
	marked := edit(func(v *longhorn.Volume) { v.Annotations.Rebuild = "true" })
	unidentified := diskStatus("a", func(d *longhorn.DiskStatus) { *d = longhorn.DiskStatus{} })

	for name, test := range map[string]struct {
		given given
		want  string
	}{
		"empty disk":           {given{three, returned}, "delete replica-0, forget a/disk, pending"},
		"attached":             {given{three, attached("b"), failed("a"), returned}, "delete replica-0, forget a/disk, pending"},
		"never attached":       {given{data("a b"), empty("a"), empty("b"), returned}, "delete replica-0, forget a/disk, pending"},
		"added again by hand":  {given{three, reinstalled("a"), newDisk("a")}, "delete replica-0, pending"},
		"records are removed":  {given{data("b c"), reinstalled("a"), newDisk("a")}, "annotate a=, pending"},
		"a replica is missing": {given{data("b c"), wants(3), offlineRebuilding("ignored"), reinstalled("a"), newDisk("a")}, "rebuild data, annotate a=, pending"},
		"disk kept its data":   {given{three, reinstalled("a")}, "annotate a=, pending"},
		"but missed writes":    {given{three, failed("a"), reinstalled("a")}, "rebuild data, annotate a=, pending"},
		"disk is not readable": {given{data("a b"), reinstalled("a"), diskConditions("a", notReady("NoDiskInfo"))}, "pending"},
		"disk is unidentified": {given{data("a b"), reinstalled("a"), unidentified}, "pending"},

		"not reinstalled":       {given{three, wiped("a")}, ""},
		"another disk was":      {given{data("a b"), wiped("a"), node("a", func(n *longhorn.Node) { n.Annotations.PreviousDisks = "other" })}, "annotate a=, pending"},
		"the Node is gone":      {given{three, returned, deleted("a")}, ""},
		"the node is not ready": {given{three, returned, down("a")}, "pending"},
		"its manager is new":    {given{three, returned, managerReadyFor("a", time.Second)}, "pending"},

		"only replica":          {given{data("a"), returned}, "pending"},
		"only replica, failed":  {given{data("a"), failed("a"), returned}, "pending"},
		"only replica, empty":   {given{data("a"), empty("a"), returned}, "pending"},
		"only replica, later":   {given{data("a"), reinstalled("a"), newDisk("a")}, "pending"},
		"the other has failed":  {given{data("a b"), failed("b"), returned}, "pending"},
		"the other is wiped":    {given{data("a b"), wiped("b"), returned}, "pending"},
		"the other is down":     {given{data("a b"), down("b"), returned}, "pending"},
		"the status is too old": {given{data("a b"), attached("c"), managerDown("c"), returned}, "pending"},

		"volume opts out": {given{three, offlineRebuilding("disabled"), failed("a"), reinstalled("a")}, "annotate a=, pending"},
		"setting is on":   {given{three, setting("offline-replica-rebuilding", "true"), failed("a"), reinstalled("a")}, "annotate a=, pending"},
		"rebuilding":      {given{data("b c"), wants(3), marked}, "pending"},
		"too few nodes":   {given{three, wants(20), marked}, "rebuilt data"},
		"rebuilt":         {given{three, marked}, "rebuilt data"},
	} {
		check.EqualIn(t, name, test.want, describeRecovery(test.given.build().state().PlanRecovery()))
	}
}

func TestLostDiskBlocksWithItsRemedy(t *testing.T) {
	const (
		changed        = "blocked DiskChanged"
		deleteReplicas = "kubectl -n longhorn-system delete replicas.longhorn.io -l longhorndiskuuid=b/disk"
		forgetDisk     = ` && kubectl -n longhorn-system patch nodes.longhorn.io b --subresource=status --type=merge -p '{"status":{"diskStatus":{"disk":{"diskUUID":""}}}}'`
	)

	checkVerdicts(t, (*longhorn.State).Reboot, map[string]verdictCase{
		"wiped":            {given{data("a b"), wiped("b")}, changed, deleteReplicas + forgetDisk},
		"wiped, failed":    {given{data("a b"), attached("a"), failed("b"), wiped("b")}, changed, deleteReplicas + forgetDisk},
		"added again":      {given{data("a b"), newDisk("b")}, changed, deleteReplicas + "\n"},
		"Ichor recovers":   {given{data("a b"), wiped("b"), reinstalled("b")}, changed, "wait for Ichor to remove"},
		"a last replica":   {given{data("a b"), volume("only", "b"), wiped("b")}, changed, "last replica on it: only\n"},
		"other is deleted": {given{data("b c"), volume("own", "a b"), wiped("b"), deleted("c")}, changed, "last replica on it: data\n"},
		"on the own node":  {given{data("a"), newDisk("a")}, changed, "last replica on it: data\n"},
		"not needed":       {given{data("a b"), wiped("a")}, "ok", ""},
	})
	checkVerdicts(t, (*longhorn.State).Delete, map[string]verdictCase{
		"Longhorn evicts nothing from it": {given{data("a b"), newDisk("a")}, changed + " Infeasible", "longhorndiskuuid=a/disk"},
	})
}
