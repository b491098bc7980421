// SPDX-License-Identifier: Apache-2.0

package steps

import (
	"fmt"
	"slices"

	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// Talos falls back to the previous image by itself if a boot fails, after at most 70 minutes. It removes that fallback
// once the node is ready.

// fallbackEndangersEtcd reports whether an upgraded control-plane node is at risk from Talos' fallback. If a node never
// becomes ready, Talos boots the previous image by itself, whose etcd may not read the newer etcd's data.
func fallbackEndangersEtcd(o *Operation) bool {
	staysUnready := o.Unreachable == "" && o.Node.NotReady != "" && o.elapsed() > o.Timing.TryTimeout

	return o.VerifiesEtcdUpgrade() && staysUnready && !o.State.Record.FallbackDropped && !previousImageReadsEtcd(o)
}

// mustDropFallback reports whether to turn Talos' fallback to the previous image off now. Doing so may overwrite that
// image, so it waits for a sign that etcd has converted its data to the new version.
func mustDropFallback(o *Operation) bool {
	record := &o.State.Record
	hasNewData := func(member EtcdVersions) bool { return member.hasDataNewerThan(previousEtcd(o)) }
	onlyMemberHasRun := len(o.EtcdPeers) == 0 && (o.Etcd.Server != "" || record.EtcdWritten)
	converted := hasNewData(o.Etcd) || slices.ContainsFunc(o.EtcdPeers, hasNewData) || onlyMemberHasRun

	kept := record.FallbackKept
	due := kept.Problem == "" || (!kept.Retry.IsZero() && o.Now.After(kept.Retry)) // the first attempt, or a retry

	return fallbackEndangersEtcd(o) && converted && due
}

// dropFallback decides to turn off Talos' fallback, and forgets the previous image, so that Ichor never boots it.
func dropFallback(s nodeops.State) Decision {
	s.Record.FallbackDropped = true
	s.Record.FallbackKept = nodeops.FallbackKept{}
	s.History.ReplacedImage = nodeops.ReplacedImage{}

	return Decision{s, DropFallback{}}
}

// keptFallback records a failed DropFallback. Only a temporary failure is retried.
func keptFallback(o *Operation, result Result) nodeops.FallbackKept {
	const maxLength = 120

	kept := nodeops.FallbackKept{Problem: prose.ShortenTo(result.Error, maxLength)}
	if result.Temporary {
		kept.Retry = nodeops.Stamp(o.Now.Add(o.Timing.RetryDelay))
	}

	return kept
}

// fallbackWarning returns sentences to append while the fallback remains a danger, or "".
func fallbackWarning(o *Operation) string {
	if !fallbackEndangersEtcd(o) {
		return ""
	}

	warning := fmt.Sprintf(". If its boot has not ended after 70 minutes, Talos goes back by itself to an image that may not read etcd's data. "+
		"A reboot restarts that time. Only if the node is back on Talos %s, run %s to return to the new image",
		o.State.Record.Before.System.Version, prose.Talosctl(o.Node.Address, "rollback"))

	if problem := o.State.Record.FallbackKept.Problem; problem != "" {
		warning += ". Ichor failed to prevent that: " + problem
	}

	return warning
}
