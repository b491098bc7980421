// SPDX-License-Identifier: Apache-2.0

package stages

import (
	"maps"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/util/sets"
)

// wayBackTime is how long after a promotion its revert counts as a way back. Later, it is a change like any other.
const wayBackTime = 7 * 24 * time.Hour

// change is a difference between the promoted and the desired state.
type change struct {
	// needs is what the earlier stage must have run. Without any, the change does not wait.
	needs []need

	// adds is true for a new patch, and removes for a deleted one.
	adds, removes bool

	promote func(*Promoted)
}

// need is a Run, and for an object also the value that it replaces.
type need struct {
	Run

	from string
}

func (n need) String() string {
	switch {
	case isVersion(n.Name):
		return n.Name + " " + n.Value
	case n.Value == "":
		return "the deletion of " + n.Name
	case n.from == "":
		return n.Name
	default:
		return "the edit of " + n.Name
	}
}

func (in *Input) changes() []change {
	return slices.Concat(in.talosChange(), in.kubernetesChange(), in.patchChanges())
}

func (in *Input) kubernetesChange() []change {
	wanted := in.Desired.Kubernetes
	if wanted == in.Promoted.Kubernetes {
		return nil
	}

	c := change{promote: func(p *Promoted) { p.Kubernetes = wanted }}
	if in.Promoted.KubernetesLimit(wanted) != "" {
		c.needs = []need{{Run: Run{kubernetesName, wanted}}}
	}

	return []change{c}
}

// talosChange needs each raised version, and any other part of the edit if the TalosClusterConfig may be shared.
func (in *Input) talosChange() []change {
	config := in.own().configOf(in.Cluster)
	wanted, promoted := &in.Desired.Talos, &in.Promoted.Talos

	if config == nil || wanted.digest() == promoted.digest() { // without its config, the cluster changes no node
		return nil
	}

	edit := need{Run{configPrefix + config.Name, wanted.digest()}, promoted.digest()}
	raised := wanted.raisedFrom(promoted)
	goesBack := len(raised) == 0 && (wanted.loweredFrom(promoted) || in.Promoted.hadBefore(edit, in.Now))

	c := change{promote: func(p *Promoted) {
		p.Talos = *wanted
		p.noteBefore(edit, in.Now)
	}}

	for _, talos := range raised {
		c.needs = append(c.needs, need{Run: Run{talosName, talos}})
	}

	rest := *wanted
	rest.Version = promoted.Version
	onlyRaises := len(raised) > 0 && rest.digest() == promoted.digest()

	if config.Spec.ClusterName == "" && !goesBack && !onlyRaises {
		c.needs = append(c.needs, edit)
	}

	return []change{c}
}

// patchChanges returns the deletions last, because they depend on whether a new patch waits.
func (in *Input) patchChanges() []change {
	var changes, deletions []change

	for _, name := range sets.List(sets.KeySet(in.Desired.Patches).Union(sets.KeySet(in.Promoted.Patches))) {
		switch edit := (need{Run{patchPrefix + name, in.Desired.Patches[name]}, in.Promoted.Patches[name]}); edit.Value {
		case edit.from:
		case "":
			deletions = append(deletions, in.patchChange(name, edit))
		default:
			changes = append(changes, in.patchChange(name, edit))
		}
	}

	return append(changes, deletions...)
}

func (in *Input) patchChange(name string, edit need) change {
	c := change{promote: func(p *Promoted) { p.promotePatch(edit, in.Now) }}
	live := in.own().patch(name)

	// None of these changes what the nodes run, or can be held: see Apply.
	retargeted := edit.Value == "" && live != nil
	inUse := edit.from == "" && (live.Object().Spec.ClusterSelector == nil || in.Promoted.has(live))
	renamed := edit.Value == "" && in.Desired.hasContent(edit.from)

	if retargeted || inUse || renamed {
		return c
	}

	c.adds = edit.from == ""
	c.removes = edit.Value == ""

	if !in.Promoted.hadBefore(edit, in.Now) {
		c.needs = []need{edit}
	}

	return c
}

func (p *Promoted) promotePatch(edit need, now time.Time) {
	name := strings.TrimPrefix(edit.Name, patchPrefix)

	p.noteBefore(edit, now)
	delete(p.Patches, name)

	if edit.Value != "" {
		p.Patches[name] = edit.Value
	}
}

// hadBefore reports whether an edit undoes a recent promotion of its object.
func (p *Promoted) hadBefore(edit need, now time.Time) bool {
	before := p.Before[edit.Name]

	return before.Value == edit.Value && now.Before(before.Until)
}

// noteBefore records the way back from an edit. There is none from a revert, or the edit could return without waiting.
// A deletion always has one, because some tools replace an object by deleting it first.
func (p *Promoted) noteBefore(edit need, now time.Time) {
	if p.hadBefore(edit, now) && edit.Value != "" {
		delete(p.Before, edit.Name)
	} else {
		p.Before[edit.Name] = WayBack{Value: edit.from, Until: now.Add(wayBackTime).UTC().Truncate(time.Second)}
	}

	maps.DeleteFunc(p.Before, func(_ string, before WayBack) bool { return !now.Before(before.Until) })
}

// copy returns a record whose maps may be changed.
func (p *Promoted) copy() *Promoted {
	next := &Promoted{State: p.State, Before: map[string]WayBack{}}
	next.Patches = map[string]string{}

	maps.Copy(next.Patches, p.Patches)
	maps.Copy(next.Before, p.Before)

	return next
}
