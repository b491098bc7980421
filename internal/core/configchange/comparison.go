// SPDX-License-Identifier: Apache-2.0

package configchange

import (
	"reflect"
	"slices"
	"sync"

	"github.com/siderolabs/gen/xslices"
	"github.com/siderolabs/talos/pkg/machinery/config/config"
	"github.com/siderolabs/talos/pkg/machinery/config/container"

	"github.com/maesh-dev/ichor/internal/core/version"
)

// comparison holds two configs, both as they are written and as Talos reads them.
type comparison struct {
	running, desired Config
	talos            version.Talos
	node             Node

	// before and after are nil if machinery cannot load the config, for example because a field is newer than this build.
	before, after config.Config

	// values returns what Talos reads in each config, or nil twice unless both load. Many changes do not need them.
	values func() (before, after values)

	// installChanges returns the install settings that differ, if both configs load. Like values, it is a field so that the
	// table of notes does not refer to reflection on methods, for which the linker keeps every method of every program.
	installChanges func() []string

	// mayMove is false if nothing is removed. It saves the search for moved settings.
	mayMove bool
}

const clusterName = "/K8sClusterConfig/ClusterName"

func newComparison(running, desired Config, talos version.Talos, node Node) *comparison {
	c := &comparison{running: running, desired: desired, talos: talos, node: node, before: running.load(), after: desired.load()}
	c.values = sync.OnceValues(c.readValues)
	c.installChanges = func() []string { return installValuesOf(c.before).differences(installValuesOf(c.after)) }

	return c
}

func (c *comparison) readValues() (before, after values) {
	if !c.loaded() {
		return nil, nil
	}

	before = c.valuesOf(c.before)
	after = c.valuesOf(c.after)

	// A worker only displays the cluster's name, which configs from before Talos 1.8 lack.
	if c.running.isWorker() && before[clusterName] == "" {
		after[clusterName] = ""
	}

	return before, after
}

// valuesOf returns the values that Talos reads. A worker reads no control-plane keys, though shared templates set them.
func (c *comparison) valuesOf(loaded config.Config) values {
	v := valuesOf(loaded, c.talos)

	if c.running.isWorker() && c.desired.isWorker() {
		v.drop("/K8sAggregatorCAConfig", "/K8sServiceAccountConfig", encryptionDocument)
	}

	return v
}

// ReadDifferently returns the accessors whose values differ between two configs, such as "/K8sNodeConfig/Taints/gpu".
func ReadDifferently(a, b Config, talos version.Talos) []string {
	before, after := newComparison(a, b, talos, Node{}).values()

	return slices.Compact(slices.Sorted(slices.Values(before.differences(after))))
}

func (c *comparison) loaded() bool { return c.before != nil && c.after != nil }

// load parses the config with Talos' machinery. It returns nil if that fails, or if there is no machine section.
func (c Config) load() config.Config {
	documents := xslices.Map(c.documents, (*document).load)
	if slices.Contains(documents, nil) {
		return nil
	}

	loaded, err := container.New(documents...)
	if err != nil || loaded.Machine() == nil {
		return nil
	}

	return loaded
}

// matters reports whether a change really has the effect of rule r. Most do only if they alter an accessor's value. The
// accessors miss some Immediate settings, so those count unless they are only respelled or moved to another document.
func (c *comparison) matters(change Change, r rule) bool {
	if r.effect != Immediate || r.byValue {
		return c.alters(change)
	}

	running := c.running.respelled(change.Kind, c.before)
	desired := c.desired.respelled(change.Kind, c.after)

	return len(compare(nil, change, running.Value(change), desired.Value(change))) > 0 && !c.onlyMoves(change)
}

// onlyMoves reports whether a change only moves a setting between a legacy field and its document: the change alone
// would alter values that Talos reads, but with the other changes they are equal in both configs.
func (c *comparison) onlyMoves(change Change) bool {
	if !c.mayMove || !c.loaded() {
		return false
	}

	affected, known := c.affected(change)

	return known && len(affected) > 0 && !slices.ContainsFunc(affected, c.differs)
}

// respelled returns the config's documents of a kind in Talos' own encoding, given the result of load. It returns the
// config itself if machinery cannot load it.
func (c Config) respelled(kind string, loaded config.Config) Config {
	if loaded == nil {
		return c
	}

	ofKind := xslices.Filter(c.documents, func(d *document) bool { return d.kind == kind })

	return Config{documents: xslices.Map(ofKind, (*document).respell)}
}

// alters reports whether a change makes Talos read different values, and returns true if that is unknown. Spelling out
// a default alters nothing. Nor does moving a field, because the removal and the addition cancel out.
func (c *comparison) alters(change Change) bool {
	// A pinned image may equal machinery's default, yet differ from the default of the node's Talos release.
	pinsImage := change.under("/cluster/etcd/image", "/cluster/coreDNS/image", "KubeCoreDNSConfig/image")

	if !c.loaded() || pinsImage || change.Type == Reordered {
		return true
	}

	affected, known := c.affected(change)

	return !known || slices.ContainsFunc(affected, c.differs)
}

// affected returns the paths of the values that depend on a change. It makes the change alone in the running config,
// and undoes it alone in the desired one. known is false if Talos cannot load either result.
func (c *comparison) affected(change Change) (paths []string, known bool) {
	made := c.running.with(change, c.desired).load()
	undone := c.desired.with(change, c.running).load()

	if made == nil || undone == nil {
		return nil, false
	}

	before, after := c.values()

	return slices.Concat(before.differences(c.valuesOf(made)), after.differences(c.valuesOf(undone))), true
}

func (c *comparison) differs(path string) bool {
	before, after := c.values()

	return !reflect.DeepEqual(before[path], after[path])
}

func (c *comparison) lists(change Change) (before, after []any) {
	before, _ = c.running.Value(change).([]any)
	after, _ = c.desired.Value(change).([]any)

	return before, after
}

func containsValue(list []any, value any) bool {
	return slices.ContainsFunc(list, func(item any) bool { return reflect.DeepEqual(item, value) })
}
