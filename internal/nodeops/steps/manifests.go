// SPDX-License-Identifier: Apache-2.0

package steps

import (
	"slices"
	"time"

	"github.com/maesh-dev/ichor/internal/nodeops"
	"github.com/maesh-dev/ichor/internal/text/prose"
)

func (o *Operation) syncManifests() Decision {
	if o.mustYieldToRevert() {
		return store(o.abandon(o.State))
	}

	s := o.withManifestWorkloads(o.State)

	if unchanged := prose.Names(o.unchangedDownloads()); unchanged != "" {
		if o.Now.Sub(s.Record.Since) < downloadPeriod {
			return o.wait("waiting for Talos to download manifest %s", unchanged)
		}

		s = s.WithWarning("manifest "+unchanged+" has a new URL, but its old content", "if they differ, Talos has failed to download it")
	}

	return Decision{s, SyncManifests{}}
}

// downloadPeriod is how long Talos may take to replace the content of a manifest whose URL has changed.
const downloadPeriod = 30 * time.Second

// unchangedDownloads names the manifests that Talos may not have downloaded again. It keeps the old content until that succeeds, which
// looks the same as a new URL with equal content.
func (o *Operation) unchangedDownloads() []string {
	var names []string

	for name, digest := range o.Manifests.Downloads {
		if o.State.Record.Before.Manifests.Downloads[name] == digest {
			names = append(names, name)
		}
	}

	slices.Sort(names)

	return names
}

// withManifestWorkloads records the workloads that the manifests update, before the first attempt changes them.
func (o *Operation) withManifestWorkloads(s nodeops.State) nodeops.State {
	if !slices.ContainsFunc(s.Record.Workloads, func(w nodeops.Workload) bool { return w.InManifests }) {
		s.Record.Workloads = slices.Concat(s.Record.Workloads, o.Workloads)
	}

	return s
}
