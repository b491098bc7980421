// SPDX-License-Identifier: Apache-2.0

package configchange

import (
	"reflect"
	"slices"
	"strings"

	"github.com/siderolabs/gen/xslices"

	"github.com/maesh-dev/ichor/internal/core/version"
)

// Revert returns the config that takes a running node back to a previous config as far as possible, and the changes
// that it leaves out: irreversible ones, and those that would change a component's Kubernetes minor version.
func Revert(running, previous Config, talos version.Talos, node Node) (Config, Changes) {
	changes := Diff(running, previous, talos, node)

	// Never bring back a removed encryption key: it may have been removed because it was compromised.
	keyRemoved := len(VolumesLosingKeys(previous, running, talos)) > 0

	var minorUpgrades []Component

	for _, change := range changes {
		if change.Component != NoComponent && minorOf(running.Value(change)) != minorOf(previous.Value(change)) {
			minorUpgrades = append(minorUpgrades, change.Component)
		}
	}

	staying := xslices.Filter(changes, func(change Change) bool {
		irreversible := change.Effect >= Reinstall || (keyRemoved && change.under(volumeKeys...))

		return irreversible || slices.Contains(minorUpgrades, changes.upgradedWith(change))
	})

	for _, change := range staying {
		previous = previous.with(change, running)
	}

	return previous, staying
}

// minorOf returns the Kubernetes minor version in an image's tag, or 0.
func minorOf(image any) uint64 { return versionOf(image).Minor() }

// versionOf returns the Kubernetes version in an image's tag, or the zero value.
func versionOf(image any) version.Kubernetes {
	reference, _, _ := strings.Cut(stringOf(image), "@")
	tag, _, _ := strings.Cut(reference[strings.LastIndex(reference, ":")+1:], "-")

	parsed, _ := version.ParseKubernetes(tag)

	return parsed
}

// Restore reports whether the changes, which lead to desired, do nothing but put back values that previous had. A
// running node does not read the installer image, so its change is ignored, and alone restores nothing.
func (c Changes) Restore(desired, previous Config) bool {
	differsFromPrevious := func(change Change) bool {
		if change.Type == Reordered {
			return slices.ContainsFunc(differences(previous, desired), func(other Change) bool { return other.Type == Reordered })
		}

		return !change.under(installerImages...) && !reflect.DeepEqual(desired.Value(change), previous.Value(change))
	}

	return !c.OnlyInstallerImage() && !slices.ContainsFunc(c.Effective(), differsFromPrevious)
}
