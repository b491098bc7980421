// SPDX-License-Identifier: Apache-2.0

package configchange

import (
	"fmt"
	"slices"

	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// Effect is what it takes to apply a change to a running node. A larger value is more disruptive.
type Effect int

const (
	// None is the effect of respelling a value: as a default, in another unit, or in a legacy field's new document.
	None Effect = iota - 1

	// Immediate changes take effect without interrupting anything. They never restart a static pod or the kubelet.
	Immediate

	// Restart changes apply at once and may restart the kubelet, a static pod, the container runtime or another service.
	Restart

	// Try changes take effect at once and can cut the node off the network.
	Try

	// Reboot changes take effect at the next boot.
	Reboot

	// Reinstall changes take effect when the installer runs again.
	Reinstall

	// Impossible changes have no effect on an installed node, or would destroy its data or identity.
	Impossible
)

func (e Effect) String() string {
	return [...]string{"None", "Immediate", "Restart", "Try", "Reboot", "Reinstall", "Impossible"}[e-None]
}

// classify sets the change's effect. For an added or removed document, it is the strongest of its own and its fields'.
func (c *comparison) classify(change Change) Change {
	change.Effect = None
	change.nominal = c.ruleFor(change).effect

	for _, part := range c.partsOf(change) {
		if r := c.ruleFor(part); r.effect > change.Effect && c.matters(part, r) {
			change.Effect = r.effect
			change.nominal = r.effect
			change.obstacle = r.obstacle
			change.erases = r.erases
		}
	}

	if change.Effect == None {
		// Before 1.14, Talos may demand a reboot for an edit of such a field even if it alters no value.
		change.bootOnly = change.nominal >= Reboot && c.before114(change)

		return change
	}

	if component := componentOf(change); c.desired.runs(component) {
		change.Component = component
	} else {
		change.unusedImage = component != NoComponent
	}

	change.note = c.noteFor(change)

	return change
}

// partsOf returns the change, followed by the fields of a document that it adds or removes.
func (c *comparison) partsOf(change Change) Changes {
	if len(change.Path) > 0 {
		return Changes{change}
	}

	parts := compare(Changes{change}, change, c.running.fields(change.Kind, change.Name), c.desired.fields(change.Kind, change.Name))

	return slices.DeleteFunc(parts, func(part Change) bool {
		return len(part.Path) == 1 && slices.Contains([]string{"apiVersion", "kind", "name"}, part.Path[0])
	})
}

// Obstacle returns the cause and the remedy of the first Impossible change, or an empty string if there is none.
func (c Changes) Obstacle() string {
	impossible := c.With(Impossible)
	if len(impossible) == 0 {
		return ""
	}

	first := impossible[0].obstacle
	alike := slices.DeleteFunc(impossible, func(change Change) bool { return change.obstacle != first })

	return fmt.Sprintf("%s %s", prose.Names(alike.Paths()), first)
}

// TouchIdentity reports whether a change is to the cluster's identity, which a new Machine must share too.
func (c Changes) TouchIdentity() bool {
	return slices.ContainsFunc(c.With(Impossible), func(change Change) bool { return change.obstacle == clusterIdentity })
}

// OnlyInstallerImage reports whether only the installer image changes, which an installed node does not read again.
func (c Changes) OnlyInstallerImage() bool {
	return !slices.ContainsFunc(c.Effective(), func(change Change) bool { return !change.under(installerImages...) })
}
