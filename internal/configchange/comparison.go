// SPDX-License-Identifier: Apache-2.0

package configchange

import (
	"reflect"
	"slices"

	"github.com/siderolabs/talos/pkg/machinery/config/config"
	"github.com/siderolabs/talos/pkg/machinery/config/configloader"

	"github.com/maesh-dev/ichor/internal/version"
)

// comparison holds two configs, both as they are written and as Talos reads them.
type comparison struct {
	running, desired Config
	talos            version.Talos
	node             Node

	// before and after are nil if machinery cannot load the config, for example because a field is newer than this build.
	before, after config.Config

	beforeValues, afterValues values
}

func newComparison(running, desired Config, talos version.Talos, node Node) *comparison {
	c := &comparison{running: running, desired: desired, talos: talos, node: node, before: running.load(), after: desired.load()}
	if c.loaded() {
		c.beforeValues, c.afterValues = valuesOf(c.before, talos), valuesOf(c.after, talos)
	}

	return c
}

func (c *comparison) loaded() bool { return c.before != nil && c.after != nil }

// load returns the config as Talos reads it, or nil.
func (c Config) load() config.Config {
	encoded, err := c.encode()
	if err != nil {
		return nil
	}

	loaded, err := configloader.NewFromBytes(encoded)
	if err != nil || loaded.Machine() == nil {
		return nil
	}

	return loaded
}

// alters reports whether a change contributes to a difference in what Talos reads. It makes the change alone in the running config, and
// undoes it alone in the desired one, to find the values that depend on it. Spelling out a default affects no value. Each half of a moved
// field affects some, but those are equal in both configs.
func (c *comparison) alters(change Change) bool {
	// Machinery's default images are those of its own release, not the node's.
	pinsImage := change.under("/cluster/etcd/image", "/cluster/coreDNS/image", "KubeCoreDNSConfig/image")

	if !c.loaded() || pinsImage || change.Type == Reordered {
		return true
	}

	return c.affectsDifference(c.beforeValues, c.running.with(change, c.desired)) ||
		c.affectsDifference(c.afterValues, c.desired.with(change, c.running))
}

// affectsDifference reports whether a variant of a config departs from it in a value that differs between the running and desired ones.
func (c *comparison) affectsDifference(original values, variant Config) bool {
	loaded := variant.load()
	if loaded == nil {
		return true
	}

	return slices.ContainsFunc(original.differences(valuesOf(loaded, c.talos)), func(path string) bool {
		return !reflect.DeepEqual(c.beforeValues[path], c.afterValues[path])
	})
}

// lists returns both states of a field that is a list.
func (c *comparison) lists(change Change) (before, after []any) {
	before, _ = c.running.Value(change).([]any)
	after, _ = c.desired.Value(change).([]any)

	return before, after
}

func containsValue(list []any, value any) bool {
	return slices.ContainsFunc(list, func(item any) bool { return reflect.DeepEqual(item, value) })
}
