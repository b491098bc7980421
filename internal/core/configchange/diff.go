// SPDX-License-Identifier: Apache-2.0

package configchange

import (
	"cmp"
	"reflect"
	"slices"
	"strings"

	"github.com/siderolabs/gen/xslices"

	"github.com/maesh-dev/ichor/internal/core/machineconfig/merge"
	"github.com/maesh-dev/ichor/internal/core/storage/volumes"
	"github.com/maesh-dev/ichor/internal/core/version"
)

// Type is the way in which a document or field differs.
type Type string

// Types of changes.
const (
	Added     Type = "Added"
	Removed   Type = "Removed"
	Modified  Type = "Modified"
	Reordered Type = "Reordered"
)

// Change is one difference between two configs. A list is compared as a whole.
type Change struct {
	// Kind and Name identify the document.
	Kind, Name string

	// Path is the field, or empty for the whole document.
	Path []string

	Type   Type
	Effect Effect

	// Component is the Kubernetes component whose image changes, if that component runs.
	Component Component

	// nominal is the effect that the change would have if it altered a value.
	nominal Effect

	// obstacle is an Impossible change's cause and remedy. note names the Kubernetes objects that a change leaves alone.
	obstacle, note string

	// erases is as in rule.
	erases bool

	// unusedImage is true for the image of a component that is disabled or does not run on the node.
	unusedImage bool

	// bootOnly is true for a change that Talos may reject without a reboot, even if it alters no value.
	bootOnly bool
}

// String returns the location in the form that the explain command accepts: "SysctlConfig:/params/vm.swappiness".
func (c Change) String() string {
	location := c.Kind
	if c.Name != "" {
		location += "/" + c.Name
	}

	if len(c.Path) > 0 {
		location += ":" + c.pointer()
	}

	return location
}

func (c Change) pointer() string { return merge.JoinPointer(c.Path) }

// under reports whether the change is at or below one of the locations. A location is a document kind, a kind with a
// pointer, or a pointer into the v1alpha1 document. An asterisk stands for any key.
func (c Change) under(locations ...string) bool {
	own := append([]string{c.Kind}, c.Path...)
	matches := func(want, key string) bool { return want == key || want == "*" }

	return slices.ContainsFunc(locations, func(location string) bool {
		keys := strings.Split(location, "/")
		keys[0] = cmp.Or(keys[0], legacyKind)

		return len(keys) <= len(own) && slices.EqualFunc(keys, own[:len(keys)], matches)
	})
}

// Changes are the differences between two configs.
type Changes []Change

// Effect returns the strongest effect of the changes.
func (c Changes) Effect() Effect {
	effect := None
	for _, change := range c {
		effect = max(effect, change.Effect)
	}

	return effect
}

// With returns the changes that have the given effect.
func (c Changes) With(effect Effect) Changes {
	return slices.DeleteFunc(slices.Clone(c), func(change Change) bool { return change.Effect != effect })
}

// Effective returns the changes that alter a value.
func (c Changes) Effective() Changes {
	return slices.DeleteFunc(slices.Clone(c), func(change Change) bool { return change.Effect == None })
}

// Touch reports whether an effective change is at or below one of the locations, or adds or removes its document.
func (c Changes) Touch(locations ...string) bool {
	return slices.ContainsFunc(c.Effective(), func(change Change) bool {
		inDocument := func(location string) bool { return strings.HasPrefix(location, change.Kind+"/") }

		return change.under(locations...) || (len(change.Path) == 0 && slices.ContainsFunc(locations, inDocument))
	})
}

// Paths returns the locations of the changes.
func (c Changes) Paths() []string { return xslices.Map(c, Change.String) }

// Node holds the facts about a node that the effect of a change depends on. The zero value means that none is known.
type Node struct {
	// UKI is true if the node booted a unified kernel image, whose command line is part of the image.
	UKI bool

	// FailedKeySyncs maps each volume where Talos failed to enroll or remove a key this boot to the slot that opened it.
	FailedKeySyncs map[string]int

	// Volumes are the node's data volumes. Settled is true if Talos has had the time to find all that exist.
	Volumes volumes.Statuses
	Settled bool

	// GivenUp are the volumes that the user allows to be erased.
	GivenUp volumes.Known

	// Rotating are the fields of the running rotation or move of the endpoint.
	Rotating Fields

	// Disks reads the node's disks. It may be nil, or return nil.
	Disks func() []volumes.Disk
}

// Diff returns the changes from the running to the desired config, with their effects on a node of a Talos version.
func Diff(running, desired Config, talos version.Talos, node Node) Changes {
	changes := differences(running, desired)
	if len(changes) == 0 {
		return nil
	}

	c := newComparison(running, desired, talos, node)
	// Moving a setting to another document takes a removal and at least one other change.
	c.mayMove = len(changes) > 1 && slices.ContainsFunc(changes, func(change Change) bool { return change.Type == Removed })

	for i, change := range changes {
		changes[i] = c.classify(change)
	}

	return changes
}

func differences(running, desired Config) Changes {
	var changes Changes

	lastIndexOfKind := map[string]int{}

	for _, d := range desired.documents {
		i := running.index(d.kind, d.name)
		if i < 0 {
			changes = append(changes, Change{Kind: d.kind, Name: d.name, Type: Added})

			continue
		}

		// Talos evaluates authorizers in document order, and until 1.12 also link aliases.
		if i < lastIndexOfKind[d.kind] && (d.kind == "KubeAuthorizerConfig" || d.kind == "LinkAliasConfig") {
			changes = append(changes, Change{Kind: d.kind, Name: d.name, Type: Reordered})
		}

		lastIndexOfKind[d.kind] = i
		changes = compare(changes, Change{Kind: d.kind, Name: d.name}, running.documents[i].fields, d.fields)
	}

	for _, d := range running.documents {
		if desired.index(d.kind, d.name) < 0 {
			changes = append(changes, Change{Kind: d.kind, Name: d.name, Type: Removed})
		}
	}

	return changes
}

// compare appends the differences between before and after, located below at. It descends into added and removed maps,
// because the innermost field decides the effect. An empty map equals none, since Talos' encoders disagree on that.
func compare(changes Changes, at Change, before, after any) Changes {
	beforeFields, beforeIsMap := before.(map[string]any)
	afterFields, afterIsMap := after.(map[string]any)

	switch {
	case reflect.DeepEqual(before, after):
		return changes
	case (beforeIsMap || before == nil) && (afterIsMap || after == nil):
		for _, key := range keysOfBoth(beforeFields, afterFields) {
			child := at
			child.Path = append(slices.Clip(at.Path), key)
			changes = compare(changes, child, beforeFields[key], afterFields[key])
		}

		return changes
	case before == nil:
		at.Type = Added
	case after == nil:
		at.Type = Removed
	default:
		at.Type = Modified
	}

	return append(changes, at)
}
