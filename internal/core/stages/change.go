// SPDX-License-Identifier: Apache-2.0

package stages

import (
	"maps"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/sets"
)

// change is a difference between the promoted and the desired state.
type change struct {
	// needs is what the earlier stage must have run. Without any, the change does not wait.
	needs []need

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
	goesBack := len(raised) == 0 && (wanted.loweredFrom(promoted) || in.Promoted.hadBefore(edit))

	c := change{promote: func(p *Promoted) {
		p.Talos = *wanted
		p.noteBefore(edit)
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

func (in *Input) patchChanges() (changes []change) {
	names := sets.KeySet(in.Desired.Patches).Union(sets.KeySet(in.Promoted.Patches))

	for _, name := range sets.List(names) {
		edit := need{Run{patchPrefix + name, in.Desired.Patches[name]}, in.Promoted.Patches[name]}
		if edit.Value == edit.from {
			continue
		}

		c := change{promote: func(p *Promoted) { p.promotePatch(edit) }}
		live := in.own().patch(name)
		retargeted := edit.Value == "" && live != nil
		inUse := edit.from == "" && (live.Object().Spec.ClusterSelector == nil || in.Promoted.has(live)) // see Apply

		if !retargeted && !inUse && !in.Promoted.hadBefore(edit) {
			c.needs = []need{edit}
		}

		changes = append(changes, c)
	}

	return changes
}

func (p *Promoted) promotePatch(edit need) {
	name := strings.TrimPrefix(edit.Name, patchPrefix)

	p.noteBefore(edit)
	delete(p.Patches, name)

	if edit.Value != "" {
		p.Patches[name] = edit.Value
	}
}

// hadBefore reports whether an edit undoes the last promotion of its object.
func (p *Promoted) hadBefore(edit need) bool {
	before, known := p.Before[edit.Name]

	return known && before == edit.Value
}

// noteBefore records the way back from an edit. There is none from a way back, or the edit could return without waiting.
func (p *Promoted) noteBefore(edit need) {
	if p.hadBefore(edit) {
		delete(p.Before, edit.Name)
	} else {
		p.Before[edit.Name] = edit.from
	}
}

// copy returns a record whose maps may be changed.
func (p *Promoted) copy() *Promoted {
	next := &Promoted{State: p.State, Before: map[string]string{}}
	next.Patches = map[string]string{}

	maps.Copy(next.Patches, p.Patches)
	maps.Copy(next.Before, p.Before)

	return next
}
