// SPDX-License-Identifier: Apache-2.0

package up

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/siderolabs/gen/xslices"

	"github.com/maesh-dev/ichor/internal/cli/upstate/consent"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// interrupted stops the managers after Ctrl-C, and returns an error that lists what is unfinished, or nil if nothing.
func (f *follower) interrupted(ctx context.Context) error {
	if f.complete {
		return nil
	}

	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), pollTimeout)
	defer cancel()

	stopErr := f.run.server.StopManagers()
	if s, err := f.run.observe(ctx); err == nil {
		f.run.latest = s
	}

	message := "interrupted: run the command again to continue"

	if left := f.run.latest.leftovers(f.started); len(left) > 0 {
		message += "\nUntil then:" + left.String()
	}

	if unfinished := f.last.pending().String(); unfinished != "" {
		message += "\nUnfinished:" + unfinished
	}

	return errors.Join(refusef("%s", message), stopErr)
}

// leftovers lists the effects of an unfinished rollout by host, except config changes that had succeeded before since.
func (s snapshot) leftovers(since time.Time) progress {
	states := make([]nodeops.State, len(s.machines))
	failed := map[string]bool{}

	for i := range s.machines {
		states[i], _ = nodeops.StateOf(&s.machines[i]) // The plan reports an unreadable state.
		failed[states[i].Failure.Rollout] = true
	}

	var effects []string

	hostsOf := map[string][]string{}

	for i := range states {
		state := &states[i]
		record := cmp.Or(state.History.DeferredCleanup, &state.Record)

		for _, effect := range []string{configLeftover(state, failed, since), imageLeftover(state), cordonLeftover(record)} {
			if effect != "" && hostsOf[effect] == nil {
				effects = append(effects, effect)
			}

			hostsOf[effect] = append(hostsOf[effect], consent.HostOf(&s.machines[i]))
		}
	}

	return xslices.Map(effects, func(effect string) line { return line{name: prose.Names(hostsOf[effect]), detail: effect} })
}

// configLeftover describes whether a node's last config change stays or is reverted, or returns "" for no message.
func configLeftover(state *nodeops.State, failedRollouts map[string]bool, since time.Time) string {
	record := &state.Record
	trial := &state.History.Trial
	notConfirmed := state.History.Postponed != nil || (state.History.Retries.Count > 0 && !record.PassedNodeChecks)
	underTest := state.Running() && record.Work.Goal == trial.Goal && state.History.AppliedConfig == record.Work.ConfigHash

	switch {
	case record.Step == nodeops.StepTry:
		return "Talos reverts this change, unless it was confirmed just now: " + record.Work.Summary
	case record.Step == nodeops.StepUndo:
		return "Talos reverts this change: " + record.Work.Summary
	case !trial.Reversible(), record.Step == nodeops.StepRecover, record.Step == nodeops.StepRetest, record.Step == nodeops.StepCompare:
		return ""
	case failedRollouts[trial.Rollout]:
		return "this change has failed, and stays in effect: " + trial.Summary
	case underTest:
		return "this change stays in effect, although its checks have not finished: " + trial.Summary
	case trial.Time.After(since) && !notConfirmed:
		return "this change stays in effect: " + trial.Summary
	default:
		return ""
	}
}

func imageLeftover(state *nodeops.State) string {
	if installed := state.History.InstalledUpgrade; installed != nil && installed.Failed {
		return "the next boot may start Talos " + installed.Work.Target.String()
	} else if installed != nil {
		return "the next boot starts Talos " + installed.Work.Target.String()
	}

	if record := &state.Record; record.Work.Kind == nodeops.KindUpgrade && (record.Step == nodeops.StepVerify || record.PassedNodeChecks) {
		return "this upgrade stays in effect, although its checks have not finished: " + record.Work.Summary
	}

	return ""
}

func cordonLeftover(record *nodeops.Record) string {
	switch record.Step { //nolint:exhaustive // These steps run before the cordon or after the uncordon.
	case nodeops.StepPull, nodeops.StepCanaryBefore, nodeops.StepBeforeHook, nodeops.StepPrepare, nodeops.StepEvict, nodeops.StepAfterHook, nodeops.StepRetest, nodeops.StepCompare:
		return ""
	}

	if record.Cordons() && !record.Step.InService() {
		return "the Node stays cordoned"
	}

	return ""
}
