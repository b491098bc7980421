// SPDX-License-Identifier: Apache-2.0

package configchange

import (
	"slices"

	"github.com/siderolabs/gen/xslices"
)

// NextStage returns the effective changes to apply first and the config that has only those. The stages are:
//
//  1. Try changes, if anything else restarts or reboots. Talos cannot undo what it reads at boot, and a restart can
//     outlast try mode.
//  2. All changes that are not in a later stage. They go together, because one may refer to a file from another.
//  3. The API server's image and settings, unless only images change, to another patch release. Through KubePrism, the
//     other components reach any API server, and none may be a minor version ahead of one.
//  4. The images of the other Kubernetes components, with their settings. The first of these two stages also carries
//     the images of components that do not run.
//  5. Reinstall changes.
//
// A change that alters no value has no stage of its own. It joins the first stage in which Talos accepts it.
func NextStage(running, desired Config, changes Changes) (Changes, []byte, error) {
	due := firstStage(changes, changesMinor(running, desired, changes) || configuresAPIServer(changes))
	now := xslices.Filter(changes.Effective(), due)
	live := now.Effect() < Reboot
	staged := desired

	for _, change := range changes {
		if !due(change) || (live && change.bootOnly) {
			staged = staged.with(change, running)
		}
	}

	if staged.source != nil {
		return now, staged.source, nil
	}

	encoded, err := staged.encode()

	return now, encoded, err
}

// changesMinor reports whether a component may get another minor version. A tag that is no version may hide one.
func changesMinor(running, desired Config, changes Changes) bool {
	return slices.ContainsFunc(changes, func(c Change) bool {
		if c.Component == NoComponent {
			return false
		}

		minor := minorOf(desired.Value(c))

		return minor == 0 || minor != minorOf(running.Value(c))
	})
}

// configuresAPIServer reports whether the API server's settings change along with its image. The kubelet's upgrade must
// then wait: if an undo restarted the kubelet, it would stop a broken API server pod only after reaching the API.
func configuresAPIServer(changes Changes) bool {
	return slices.ContainsFunc(changes.Effective(), func(c Change) bool { return c.Component == NoComponent && changes.upgradedWith(c) == APIServer })
}

// firstStage returns a filter for the changes of the earliest non-empty stage. NextStage lists the stages.
func firstStage(changes Changes, apiServerAlone bool) func(Change) bool {
	component := changes.NextComponent()
	interrupts := func(c Change) bool { return c.Effect == Restart || c.Effect >= Reboot }
	inUpgrade := func(c Change) bool {
		return changes.upgradedWith(c) != NoComponent || (c.unusedImage && component != NoComponent)
	}
	independent := func(c Change) bool { return c.Effect <= Reboot && !inUpgrade(c) }

	switch {
	case len(changes.With(Try)) > 0 && slices.ContainsFunc(changes, interrupts):
		return func(c Change) bool { return c.nominal == Try }
	case slices.ContainsFunc(changes.Effective(), independent):
		return independent
	case component == APIServer && apiServerAlone:
		return func(c Change) bool { return changes.upgradedWith(c) == component || c.unusedImage }
	case component != NoComponent:
		return inUpgrade
	default:
		return func(Change) bool { return true }
	}
}
