// SPDX-License-Identifier: Apache-2.0

package model_test

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"testing"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/nodeops"
)

// The keys of the operation record in the release built from commit be2f60d.
const (
	releasedRecordKeys  = "id work step since message stuck before unconfirmed harmed verified storage storageNamespace evicting reverted"
	releasedBeforeKeys  = "system bootID ready etcdStorage"
	releasedHistoryKeys = "last verified upgraded rebooted armed postponed"
)

// storeAsReleased rewrites the Machine's annotations in the earlier release's format, with the given keys set in the record.
func (n *node) storeAsReleased(set map[string]any) {
	keep := func(object map[string]any, keys string) {
		maps.DeleteFunc(object, func(key string, _ any) bool { return !slices.Contains(strings.Fields(keys), key) })
	}

	rewrite := func(annotation string, change func(map[string]any)) {
		if stored, found := n.annotations[annotation]; found {
			var object map[string]any

			must(0, json.Unmarshal([]byte(stored), &object))
			change(object)
			n.annotations[annotation] = string(must(json.Marshal(object)))
		}
	}

	rewrite(controlplanev1.OperationHistoryAnnotation, func(history map[string]any) { keep(history, releasedHistoryKeys) })
	rewrite(controlplanev1.OperationAnnotation, func(record map[string]any) {
		before, _ := record["before"].(map[string]any)
		keep(before, releasedBeforeKeys)
		keep(record, releasedRecordKeys)
		maps.Copy(record, set)
	})
	n.load()
}

// An upgrade of Ichor in the middle of an operation neither repeats a reboot nor loses the outcome.
func TestOperationsRecordedByAnEarlierReleaseResume(t *testing.T) {
	type resumption struct {
		change func(*cluster, string)
		step   nodeops.Step
		set    map[string]any

		reboots int
		fails   bool
	}

	toImage := func(image string) func(*cluster, string) {
		return func(c *cluster, machine string) { c.setImage(machine, image) }
	}
	toFirewall := func(value string) func(*cluster, string) {
		return func(c *cluster, machine string) { c.setFirewall(machine, value) }
	}
	withReboot := func(c *cluster, machine string) { c.setFiles(machine, "a") }
	reverted := map[string]any{"reverted": true}

	tests := map[string]resumption{
		"Apply":                     {change: toFirewall("a"), step: nodeops.StepApply},
		"Apply after the call":      {change: toFirewall("a"), step: nodeops.StepTry, set: map[string]any{"step": "Apply"}},
		"Try":                       {change: toFirewall("a"), step: nodeops.StepTry},
		"Try with harm":             {change: toFirewall(harmful), step: nodeops.StepTry, set: map[string]any{"harmed": true}, fails: true},
		"Verify of a live change":   {change: toFirewall("a"), step: nodeops.StepTry, set: map[string]any{"step": "Verify"}},
		"Reboot of a config change": {change: withReboot, step: nodeops.StepReboot, reboots: 1},
		"Verify of a config change": {change: withReboot, step: nodeops.StepVerify, reboots: 1},
		"Rollback":                  {change: toImage(neverReady), step: nodeops.StepRollback, set: reverted, reboots: 2, fails: true},
		"Verify after a rollback": {
			change: toImage(neverReady), step: nodeops.StepRecover, set: map[string]any{"step": "Verify", "reverted": true}, reboots: 2, fails: true,
		},
	}

	for step := range strings.FieldsSeq("Pull Prepare EvictReplicas Drain StopStorage Install Recheck Reboot Verify Restore Heal") {
		tests[step+" of an upgrade"] = resumption{change: toImage(goodImage), step: nodeops.Step(step), reboots: 1}
	}

	for name, test := range tests {
		for _, machine := range []string{"cp2", "w1"} {
			c := newCluster()
			c.rebootStrategy = bootstrapv1.StorageStrategyEvict
			c.nextCall("Install", killedAfterCall) // only then does the step outlast a reconcile

			n := c.node(machine)
			test.change(c, machine)
			c.runTo(machine, test.step)

			// If the case rewrites step Try to another step, end try mode on the node: the earlier release used try mode only in step Try.
			if test.step == nodeops.StepTry && test.set["step"] != nil {
				n.apply(n.active)
			}

			n.storeAsReleased(test.set)
			c.settle()

			finished := test.fails && !n.cordoned && n.healthy() || c.converged()
			if len(c.violations) > 0 || !finished || n.boot != test.reboots || n.state.Failed() != test.fails {
				t.Errorf("%s on %s: %d reboots, want %d:\n%s", name, machine, n.boot, test.reboots, strings.Join(c.transcript, "\n"))
			}
		}
	}
}
