// SPDX-License-Identifier: Apache-2.0

package upgradepath

import (
	"cmp"
	"slices"
	"strings"

	"github.com/siderolabs/gen/xslices"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
	"github.com/maesh-dev/ichor/internal/core/version"
)

// Versions are those of one node. Either is zero if it is unknown or unspecified.
type Versions struct {
	Talos      version.Talos
	Kubernetes version.Kubernetes
}

// Node is what the upgrade path needs to know about one node.
type Node struct {
	Name         string
	ControlPlane bool

	Runs, Wants Versions

	// NewestComponent is the newest Kubernetes version that a component of a control-plane node runs or is getting.
	NewestComponent version.Kubernetes

	// Unreported is true if the node exists, and its versions are not known.
	Unreported bool

	// TalosUnverified is true if the upgrade to Runs.Talos is still running or has failed. ConfigUnverified is true if the
	// upgrade of a Kubernetes component is running, or a config change has failed.
	TalosUnverified, ConfigUnverified bool
}

// Hop is one upgrade of an upgrade path. Exactly one of its fields is set.
type Hop struct {
	Talos      string `json:"talos,omitempty"`
	Kubernetes string `json:"kubernetes,omitempty"`
}

func (h Hop) String() string {
	if h.Talos != "" {
		return "Talos " + h.Talos
	}

	return "Kubernetes " + h.Kubernetes
}

// Route is the part of a Path that the user sees.
type Route struct {
	// Hops are those that remain. The first is the current one.
	Hops []Hop `json:"hops,omitempty"`

	// Problem is why the hops end before the desired versions.
	Problem string `json:"problem,omitempty"`
}

// String lists all hops, and the problem. It is empty if there is neither.
func (r Route) String() string {
	parts := xslices.Map(r.Hops, Hop.String)
	if r.Problem != "" {
		parts = append(parts, "blocked: "+r.Problem)
	}

	return strings.Join(parts, " -> ")
}

// Path leads a cluster to its desired versions, one minor version at a time. It is derived from the nodes, so nothing
// has to advance it. The zero value is that of a cluster that has not opted in, and limits nothing.
type Path struct {
	Route

	enabled bool

	// waitReason is why the current hop must not proceed.
	waitReason string

	// The newest versions that nodes may get now. talos is zero unless the current hop upgrades Talos.
	talos                 version.Talos
	controlPlane, workers version.Kubernetes

	// limit is the promoted Kubernetes version while spec.version waits for an earlier stage, and otherwise zero. It also
	// applies to a cluster that has not opted in.
	limit version.Kubernetes

	// controlPlaneLags is true while controlPlane is older than spec.version.
	controlPlaneLags bool

	stops     map[string][]Versions
	leftShort map[string]bool
}

// New computes the upgrade path for the nodes of a Cluster. It notes which versions the nodes may get now (the first
// hop), and then simulates one hop after another, until all nodes have their desired versions or no hop is possible.
func New(spec *controlplanev1.TalosControlPlaneSpec, nodes []Node) Path {
	if !spec.NodeOperations.UpgradePath.Enabled() {
		return Path{}
	}

	w := &walk{spec: spec, nodes: slices.Clone(nodes)}
	p := Path{enabled: true, controlPlane: w.oldestControlPlane(), workers: w.oldestControlPlane(), stops: map[string][]Versions{}, leftShort: map[string]bool{}}

	// A Kubernetes upgrade that has begun stays allowed even if another hop is now first, to downgrade no API server.
	if next, err := w.controlPlaneLeg(); err == nil && next.begun {
		p.controlPlane = next.Kubernetes
	}

	next, err := w.next()
	p.permit(next, nodes)
	p.controlPlaneLags = p.ControlPlaneSpec(spec, "") != spec // it returns a copy only if it lowers the version

	for ; next.exists(); next, err = w.next() {
		p.Hops = append(p.Hops, Hop{Talos: next.Talos.String(), Kubernetes: next.Kubernetes.String()})

		for _, moved := range w.take(next) {
			p.stops[moved.Name] = append(p.stops[moved.Name], moved.Runs)
		}
	}

	if err != nil {
		p.Problem = err.Error()
	}

	for i := range w.nodes {
		if n := &w.nodes[i]; n.needsTalos() || n.needsKubernetes() {
			p.leftShort[n.Name] = true
		}
	}

	return p
}

// CheckLateWorkers replaces the path with a blocked one if it depends on upgrading the workers named in late, which
// Cluster API upgrades only after the control plane has reached its spec.version.
func (p *Path) CheckLateWorkers(spec *controlplanev1.TalosControlPlaneSpec, nodes []Node, late []string) {
	nodes = slices.Clone(nodes)

	for i := range nodes {
		if n := &nodes[i]; slices.Contains(late, n.Name) {
			n.Wants.Kubernetes = n.Runs.Kubernetes // compute the path as if it stayed where it is
		}
	}

	if actual := New(spec, nodes); p.Problem == "" && actual.Problem != "" {
		*p = actual
		p.Problem += ". Cluster API does not upgrade all workers before the control plane has reached its spec.version, so upgrade all Machines to " +
			"the last hop first, and continue with a second edit"
	}
}

// permit allows nodes to get the version of the current hop. If a node may not have finished the previous hop, it sets
// p.waitReason to the reason instead.
func (p *Path) permit(current leg, nodes []Node) {
	if current.begun {
		return // New has already allowed the version
	}

	var unreported, unverified []string

	for i := range nodes {
		n := &nodes[i]
		// An unverified Talos upgrade blocks only later hops, not the one that it belongs to.
		hopIsLater := current.Talos.IsZero() || current.Talos.Minor() > n.Runs.Talos.Minor()

		switch {
		case n.Unreported:
			unreported = append(unreported, n.Name)
		case n.ConfigUnverified, n.TalosUnverified && hopIsLater:
			unverified = append(unverified, n.Name)
		}
	}

	switch {
	case len(unreported) > 0:
		p.waitReason = "the versions of Machine " + prose.Names(unreported) + " are unknown"
	case len(unverified) > 0:
		p.waitReason = "the operation on Machine " + prose.Names(unverified) + " has not succeeded"
	case !current.Talos.IsZero():
		p.talos = current.Talos
	case !current.Kubernetes.IsZero():
		p.controlPlane = current.Kubernetes
	}
}

// TalosFor returns the Talos version that a node is to get now. waits is true if the node keeps its version until a later hop.
func (p *Path) TalosFor(running version.Talos, desired string, controlPlane bool) (target string, waits bool) {
	wants, _ := version.ParseTalos(desired) // an invalid version is reported by the upgrade
	if !p.enabled || wants.Compare(running) <= 0 {
		return desired, false
	}

	node := Node{ControlPlane: controlPlane, Runs: Versions{Talos: running}, Wants: Versions{Talos: wants}}
	next := node.talosAfter(p.talos)

	return next.String(), next.Equal(running)
}

// ControlPlaneSpec returns spec, or a shallow copy with the older Kubernetes version that the path allows now. current
// is a Machine's spec.version, which is never lowered, or empty for a new Machine.
func (p *Path) ControlPlaneSpec(spec *controlplanev1.TalosControlPlaneSpec, current string) *controlplanev1.TalosControlPlaneSpec {
	wants, _ := version.ParseKubernetes(spec.Version)
	has, _ := version.ParseKubernetes(current)

	limit := slices.MaxFunc([]version.Kubernetes{has, p.controlPlane}, version.Kubernetes.Compare)
	if p.controlPlane.IsZero() || wants.Compare(limit) <= 0 {
		return spec
	}

	limited := *spec
	limited.Version = limit.String()

	return &limited
}

// KubeletFor returns the Kubernetes version that a worker is to get now: none that an API server has not reached, and
// none that its Talos does not support.
func (p *Path) KubeletFor(runs Versions, desired string) string {
	wants, _ := version.ParseKubernetes(desired)
	if p.AwaitsStage() && wants.Compare(p.limit) > 0 && wants.Compare(runs.Kubernetes) > 0 {
		wants = slices.MaxFunc([]version.Kubernetes{p.limit, runs.Kubernetes}, version.Kubernetes.Compare)
		desired = wants.String()
	}

	if p.workers.IsZero() || runs.Kubernetes.IsZero() || wants.Compare(runs.Kubernetes) <= 0 {
		return desired
	}

	switch next := toward(runs.Kubernetes, wants, p.workers); {
	case version.CheckKubernetes(runs.Talos, next) != nil:
		return runs.Kubernetes.String()
	case next.Equal(wants):
		return desired
	default:
		return next.String()
	}
}

// AwaitsStage reports whether spec.version waits for an earlier stage.
func (p *Path) AwaitsStage() bool { return !p.limit.IsZero() }

// OldestAPIServer returns the Kubernetes version that the whole control plane runs. It is empty without the opt-in.
func (p *Path) OldestAPIServer() string { return p.workers.String() }

// Revise adds the Kubernetes versions that the path allows now to a revision, because configs are rendered from them.
func (p *Path) Revise(revision nodeops.Revision) nodeops.Revision {
	if !p.enabled {
		return revision
	}

	return revision.With(p.controlPlane.String(), p.workers.String())
}

// TalosHop returns the Talos version of the hop that may proceed now, or the empty string.
func (p *Path) TalosHop() string { return p.talos.String() }

// Stops returns a node's versions after each hop that changes them.
func (p *Path) Stops(node string) []Versions { return p.stops[node] }

// EndsShort reports whether the hops leave a node short of its desired versions. Problem is then the cause.
func (p *Path) EndsShort(node string) bool { return p.leftShort[node] }

// Waiting returns why a node without work is not up to date, or the zero value if the path has nothing more for it.
func (p *Path) Waiting(node string) nodeops.Blocker {
	switch {
	case len(p.stops[node]) > 0:
		return nodeops.Queued("the upgrade path is at %s: %s", p.Hops[0], cmp.Or(p.waitReason, "all nodes must finish that hop"))
	case p.leftShort[node]:
		return nodeops.Blocked(controlplanev1.UpgradeUnsupportedReason, "the upgrade path is blocked: %s", p.Problem)
	default:
		return nodeops.Blocker{}
	}
}

// ReleasesAhead returns the Talos releases that a node is to be upgraded to: its target, and those on its upgrade path.
func ReleasesAhead(current, target nodeops.System, stops []Versions) []version.Talos {
	running, _ := version.ParseTalos(current.Version) // the assessment reports an invalid version
	last, _ := version.ParseTalos(target.Version)

	var releases []version.Talos

	for _, stop := range append(slices.Clone(stops), Versions{Talos: last}) {
		if stop.Talos.Compare(running) > 0 && !slices.ContainsFunc(releases, stop.Talos.Equal) {
			releases = append(releases, stop.Talos)
		}
	}

	return releases
}

// LostWorkersWarning explains how to replace unavailable workers, if the path keeps Cluster API from doing that.
func (p *Path) LostWorkersWarning(lost []string) string {
	if len(lost) == 0 || !p.controlPlaneLags {
		return ""
	}

	return "Cluster API replaces no worker until the control plane has reached its spec.version. To replace " + prose.Names(lost) +
		" now, set the Kubernetes version of the control plane, and of any MachineDeployment that is ahead, to " + p.controlPlane.String() +
		", delete the Machine, and raise the versions again once its replacement has joined"
}
