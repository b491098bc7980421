// SPDX-License-Identifier: Apache-2.0

package reboots_test

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"testing"

	. "github.com/onsi/gomega"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/test/framework/bubble"
	"github.com/maesh-dev/ichor/test/framework/nodeopstest"
)

// The keys of the operation record in the release built from commit be2f60d.
const (
	releasedRecordKeys  = "id work step since message stuck before unconfirmed harmed verified storage storageNamespace evicting reverted"
	releasedBeforeKeys  = "system bootID ready etcdStorage"
	releasedHistoryKeys = "last verified upgraded rebooted armed postponed"
)

// storeAsReleased rewrites the Machine's annotations in the earlier release's format, with the given keys set in the record.
func storeAsReleased(c *bubble.Cluster, machine string, set map[string]any) {
	keep := func(object map[string]any, keys string) {
		maps.DeleteFunc(object, func(key string, _ any) bool { return !slices.Contains(strings.Fields(keys), key) })
	}

	rewrite := func(annotation string, change func(map[string]any)) {
		if stored, found := c.Machine(machine).Annotations[annotation]; found {
			var object map[string]any

			bubble.Must(json.Unmarshal([]byte(stored), &object))
			change(object)
			c.Annotate(machine, annotation, string(nodeopstest.Must(json.Marshal(object))))
		}
	}

	rewrite(controlplanev1.OperationHistoryAnnotation, func(history map[string]any) { keep(history, releasedHistoryKeys) })
	rewrite(controlplanev1.OperationAnnotation, func(record map[string]any) {
		before, _ := record["before"].(map[string]any)
		keep(before, releasedBeforeKeys)
		keep(record, releasedRecordKeys)
		maps.Copy(record, set)
	})
}

// resumeAt rewrites the record at each of the steps.
func resumeAt(c *bubble.Cluster, machine, steps string) {
	c.T.Helper()

	for step := range strings.FieldsSeq(steps) {
		c.RunTo(machine, nodeops.Step(step))
		storeAsReleased(c, machine, nil)
	}
}

// resumeAfterApply confirms a tried config by hand, because the earlier release used try mode only in step Try.
func resumeAfterApply(c *bubble.Cluster, machine string, step nodeops.Step) {
	c.T.Helper()
	c.Patch("firewall", machine, bubble.Firewall)
	c.RunTo(machine, nodeops.StepTry)
	c.RunFor(bubble.Tick)
	c.KillManager()
	c.ApplyByHand(machine, c.Node(machine).ActiveConfig())
	storeAsReleased(c, machine, map[string]any{"step": step})
	c.StartManager()
}

// resumption is an operation whose record the earlier release has written.
type resumption struct {
	run     func(c *bubble.Cluster, machine string)
	reboots int
}

var resumptions = map[string]resumption{
	"each step of an upgrade": {reboots: 1, run: func(c *bubble.Cluster, machine string) {
		c.InstallLonghorn(map[string]string{"cp1": "w1", "w1": "cp1"}[machine], []string{machine})
		c.SetTalos(machine, bubble.TalosNext)
		resumeAt(c, machine, "Pull Prepare EvictReplicas Drain StopStorage Install Recheck Reboot Verify Restore Heal")
		c.Upgraded(machine)
	}},
	"Apply and Try": {run: func(c *bubble.Cluster, machine string) {
		c.Patch("firewall", machine, bubble.Firewall)
		resumeAt(c, machine, "Apply Try")
	}},
	"Apply after the call":    {run: func(c *bubble.Cluster, machine string) { resumeAfterApply(c, machine, nodeops.StepApply) }},
	"Verify of a live change": {run: func(c *bubble.Cluster, machine string) { resumeAfterApply(c, machine, nodeops.StepVerify) }},
	"Try with harm": {run: func(c *bubble.Cluster, machine string) {
		c.Patch("harm", machine, bubble.BlockAll)
		c.RunTo(machine, nodeops.StepTry)
		storeAsReleased(c, machine, map[string]any{"harmed": true})
		c.Stops(bubble.Reverted)
		c.DeletePatch("harm")
	}},
	"Reboot and Verify of a config change": {reboots: 1, run: func(c *bubble.Cluster, machine string) {
		c.Patch("environment", machine, bubble.Environment)
		resumeAt(c, machine, "Reboot Verify")
	}},
	"Rollback and Verify after it": {reboots: 2, run: func(c *bubble.Cluster, machine string) {
		c.Node(machine).SetFaults(bubble.NeverReady)
		c.SetTalos(machine, bubble.TalosNext)
		c.RunTo(machine, nodeops.StepRollback)
		storeAsReleased(c, machine, map[string]any{"reverted": true})
		c.RunTo(machine, nodeops.StepRecover)
		storeAsReleased(c, machine, map[string]any{"step": "Verify", "reverted": true})
		c.Stops(bubble.RolledBack)
		c.SetTalos(machine, bubble.TalosFirst)
	}},
}

// Each entry of resumptions leaves a Machine in the middle of an operation, recorded as an earlier release of Ichor
// did. The current manager must finish that one operation with the expected number of reboots.
func TestOperationsRecordedByAnEarlierReleaseResume(t *testing.T) {
	t.Parallel()

	for name, test := range resumptions {
		for _, machine := range []string{"cp1", "w1"} {
			t.Run(name+" on "+machine, func(t *testing.T) {
				bubble.EvictsReplicas.Run(t, func(c *bubble.Cluster) {
					test.run(c, machine)
					c.Converge()
					c.Expect(c.Node(machine).Boots()).To(Equal(1 + test.reboots))
					c.Expect(c.Order()).To(ConsistOf(machine))

					c.RunFor(bubble.Tick)
					c.Expect(c.History()).To(ConsistOf(And(
						HaveField("Machine", machine), HaveField("Result", BeElementOf("Succeeded", "Failed")),
						HaveField("StartTime.Time", BeTemporally(">", bubble.CertificateTime)),
					)))
				})
			})
		}
	}
}
