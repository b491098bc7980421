// SPDX-License-Identifier: Apache-2.0

package storage_test

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/longhorn"
	"github.com/maesh-dev/ichor/internal/storage"
	"github.com/maesh-dev/ichor/test/sim/longhornsim"
	lh "github.com/maesh-dev/ichor/test/sim/longhornsim/api/v1beta2"
)

// stateOf simulates a cluster. A node named "down" is unreachable.
func stateOf(t *testing.T, nodes string, volumes ...*longhornsim.VolumeBuilder) *storage.State {
	t.Helper()

	model, err := longhornsim.Offline(strings.Fields(nodes), volumes...)
	if err != nil {
		t.Fatal(err)
	}

	if node := model.KubeNodes["down"]; node != nil {
		node.Status.Conditions[0].Status = corev1.ConditionUnknown
	}

	data, err := longhornsim.Dump(model)
	if err != nil {
		t.Fatal(err)
	}

	var dump longhorn.Dump
	if err := dump.Read(bytes.NewReader(data)); err != nil {
		t.Fatal(err)
	}

	return dump.State()
}

func TestPlanDeletions(t *testing.T) {
	state := stateOf(t, "a b c empty local down",
		longhornsim.NewVolume("ab").On("a", "b"), longhornsim.NewVolume("c").On("c"), longhornsim.NewVolume("lost").On("down"),
		longhornsim.NewVolume("local").On("local").Locality(lh.DataLocalityStrictLocal))

	type (
		deletion = storage.Deletion
		holders  = map[string]storage.Holder
	)

	const evict, queued, blocked = "Evict Evacuating +lease", "Wait WaitingForDisruptionLease", "Wait EvacuationBlocked"

	accept := func(value string) func(*deletion) {
		return func(d *deletion) {
			d.Request = d.Request.WithAnnotations(map[string]string{bootstrapv1.AcceptDataLossAnnotation: value})
		}
	}

	for name, test := range map[string]struct {
		nodes   string
		change  func(*deletion)
		holders holders
		want    []string
	}{
		"one at a time":                  {"a b c", nil, nil, []string{evict, queued, queued}},
		"budget of two":                  {"a c b", func(d *deletion) { d.Request.Policy.MaxConcurrentDisruptions = 2 }, nil, []string{evict, evict, queued}},
		"a blocked deletion is passed":   {"local a", nil, nil, []string{blocked, evict}},
		"a blocked holder yields":        {"local", nil, holders{"local": {Node: "local", Evacuating: true}}, []string{"Yield EvacuationBlocked"}},
		"an upgrade uses the budget":     {"a", nil, holders{"c": {Node: "c"}}, []string{queued}},
		"an upgrade without data":        {"a", nil, holders{"empty": {Node: "empty"}}, []string{evict}},
		"its own upgrade is replaced":    {"a", nil, holders{"a": {Node: "a"}}, []string{evict}},
		"an evacuated holder counts":     {"a", nil, holders{"empty": {Node: "empty", Evacuating: true}}, []string{queued}},
		"an empty worker skips the line": {"a empty", nil, nil, []string{evict, "AllowDrain Evacuated"}},
		"one control-plane entry":        {"a", func(d *deletion) { d.ControlPlane = true }, holders{"empty": {Node: "empty", ControlPlane: true}}, []string{queued}},
		"pre-terminate evicts too":       {"a empty", func(d *deletion) { d.Terminating = true }, nil, []string{evict, "AllowTermination Evacuated"}},
		"no Node":                        {"a", func(d *deletion) { d.Request.Node = "" }, nil, []string{"AllowTermination Evacuated"}},
		"strategy None":                  {"c", func(d *deletion) { d.Request.Policy.Delete.Strategy = "None" }, nil, []string{"AllowTermination Evacuated"}},
		"true accepts no loss":           {"down", accept("true"), nil, []string{blocked}},
		"loss accepted by name":          {"c down", accept("c, lost"), nil, []string{evict, "AllowDrain Evacuated"}},
		"WaitHealthy never releases both copies": {"a b", func(d *deletion) {
			d.Request.Policy.Delete.Strategy, d.Request.Policy.MaxConcurrentDisruptions = "WaitHealthy", 2
		}, nil, []string{"AllowDrain Evacuated +lease", queued}},
	} {
		t.Run(name, func(t *testing.T) {
			var (
				deletions []deletion
				got       []string
			)

			for node := range strings.FieldsSeq(test.nodes) {
				d := deletion{Machine: node, Request: storage.Request{Node: node, Policy: storage.PolicyOf(nil)}}
				if test.change != nil {
					test.change(&d)
				}

				deletions = append(deletions, d)
			}

			for _, step := range state.PlanDeletions(deletions, test.holders) {
				got = append(got, fmt.Sprintf("%s %s%s", step.Action, step.Reason, map[bool]string{true: " +lease"}[step.Acquire]))
			}

			if diff := cmp.Diff(test.want, got); diff != "" {
				t.Error(diff)
			}
		})
	}
}

func TestRebootWithDowntime(t *testing.T) {
	local := func() *longhornsim.VolumeBuilder {
		return longhornsim.NewVolume("data").On("a").Locality(lh.DataLocalityStrictLocal)
	}
	attached, detached, alone := stateOf(t, "a b", local().AttachedTo("a")), stateOf(t, "a b", local()), stateOf(t, "a", local())
	allow := storage.Policy{Reboot: bootstrapv1.StorageRebootPolicy{StrictLocal: bootstrapv1.StrictLocalAllowWithAcknowledgement}}
	data := []string{"data"}

	for name, test := range map[string]struct {
		state   *storage.State
		request storage.Request
		want    bool
	}{
		"acknowledged but not allowed": {detached, storage.Request{Acknowledged: data}, false},
		"allowed but not acknowledged": {detached, storage.Request{Policy: allow}, false},
		"attached before the drain":    {attached, storage.Request{Policy: allow, Acknowledged: data}, true},
		"attached after the drain":     {attached, storage.Request{Policy: allow, Acknowledged: data, Drained: true}, false},
		"detached after the drain":     {detached, storage.Request{Policy: allow, Acknowledged: data, Drained: true}, true},
		"downtime of the only node":    {alone, storage.Request{AllowDowntime: true, Drained: true}, true},
		"downtime of one of two nodes": {detached, storage.Request{AllowDowntime: true}, false},
		"strategy None":                {attached, storage.Request{Policy: storage.Policy{Reboot: bootstrapv1.StorageRebootPolicy{Strategy: "None"}}}, true},
	} {
		test.request.Node = "a"
		if verdict := test.state.Reboot(test.request); verdict.OK() != test.want {
			t.Errorf("%s: got %s: %s", name, verdict.Result, verdict.Message())
		}
	}
}
