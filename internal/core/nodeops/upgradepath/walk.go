// SPDX-License-Identifier: Apache-2.0

package upgradepath

import (
	"cmp"
	"errors"
	"fmt"
	"math"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/controlplane"
	"github.com/maesh-dev/ichor/internal/core/version"
)

// walk simulates the upgrades of a path, one after another, on a copy of the nodes.
type walk struct {
	spec  *controlplanev1.TalosControlPlaneSpec
	nodes []Node
}

// leg is a candidate for the next Hop: an upgrade of either Talos or Kubernetes. The zero value is no upgrade.
type leg struct {
	Versions

	// begun is true if an API server runs or is getting the Kubernetes version.
	begun bool
}

func (l leg) exists() bool { return !l.Talos.IsZero() || !l.Kubernetes.IsZero() }

// toward returns the version that a hop gives a node. That is the desired one if the hop reaches its minor version.
// Otherwise it is the hop's, or the node's own if the node has already reached the hop's minor version.
func toward[T interface{ Minor() uint64 }](runs, wants, hop T) T {
	switch {
	case wants.Minor() <= hop.Minor():
		return wants
	case runs.Minor() < hop.Minor():
		return hop
	default:
		return runs
	}
}

func (n *Node) needsTalos() bool {
	return !n.Runs.Talos.IsZero() && n.Runs.Talos.Compare(n.Wants.Talos) < 0
}

// needsPatchRelease reports whether the node first needs a patch release, as its etcd is too old for the desired Talos.
func (n *Node) needsPatchRelease() bool {
	return n.ControlPlane && version.CheckEtcdUpgrade(n.Runs.Talos, n.Wants.Talos) != nil
}

// talosAfter returns the version that a Talos hop gives the node.
func (n *Node) talosAfter(hop version.Talos) version.Talos {
	if n.needsPatchRelease() && hop.Minor() == n.Runs.Talos.Minor() {
		return hop
	}

	return toward(n.Runs.Talos, n.Wants.Talos, hop)
}

func (n *Node) needsKubernetes() bool {
	return !n.Runs.Kubernetes.IsZero() && n.Runs.Kubernetes.Compare(n.Wants.Kubernetes) < 0
}

// after returns the versions that the node would have after one upgrade (leg), and whether they differ from now.
func (n *Node) after(l leg) (Versions, bool) {
	next := n.Runs

	switch {
	case !l.Talos.IsZero() && n.needsTalos():
		next.Talos = n.talosAfter(l.Talos)
	case l.Kubernetes.IsZero() || !n.needsKubernetes(): // the node stays as it is
	case !n.ControlPlane:
		next.Kubernetes = toward(n.Runs.Kubernetes, n.Wants.Kubernetes, l.Kubernetes)
	case n.Runs.Kubernetes.Compare(l.Kubernetes) < 0:
		next.Kubernetes = l.Kubernetes
	}

	return next, !next.Talos.Equal(n.Runs.Talos) || !next.Kubernetes.Equal(n.Runs.Kubernetes)
}

// take simulates one upgrade (leg) on the walk's nodes, and returns the nodes that it changes.
func (w *walk) take(l leg) []*Node {
	var moved []*Node

	for i := range w.nodes {
		n := &w.nodes[i]

		if next, changes := n.after(l); changes {
			n.Runs = next
			moved = append(moved, n)
		}
	}

	return moved
}

// next returns the next upgrade (leg) of the path. If there is none, the error is why the path ends before the desired
// versions. Talos goes first where its support matrix allows, because new Machines install the final Talos version.
func (w *walk) next() (leg, error) {
	talos, talosErr := w.checked(w.talosLeg())
	kubernetes, kubernetesErr := w.checked(w.kubernetesLeg())
	replacesMachines := controlplane.StrategyOf(w.spec) != controlplanev1.InPlaceRollout

	switch {
	case kubernetes.begun: // finish it first
		return kubernetes, nil
	case talos.exists():
		return talos, nil
	case kubernetes.exists() && talosErr != nil && replacesMachines:
		return leg{}, errors.New("the next Talos version needs a Kubernetes upgrade first, but that upgrade replaces the control-plane Machines, and the new ones would skip to the final " +
			"Talos version; set spec.rollout.strategy.type to InPlace")
	case kubernetes.exists():
		return kubernetes, nil
	default:
		return leg{}, cmp.Or(kubernetesErr, talosErr, w.checkNoNodeLeftBehind())
	}
}

// talosLeg returns the next Talos upgrade. It leads to the lowest minor version that any node needs next, and normally
// to the newest release of it that a node wants.
func (w *walk) talosLeg() (leg, error) {
	var needy []*Node

	minor := uint64(math.MaxUint64)

	for i := range w.nodes {
		if n := &w.nodes[i]; n.needsTalos() {
			needy = append(needy, n)
			minor = min(minor, n.Runs.Talos.Minor()+1, n.Wants.Talos.Minor())
		}
	}

	var newest version.Talos

	for _, n := range needy {
		passesThrough := n.Runs.Talos.Minor() < minor && minor < n.Wants.Talos.Minor()
		switch {
		case passesThrough: // no release of this minor version is desired, so an intermediate one is chosen
			return w.throughTalos(minor, n.Wants.Talos)
		case n.needsPatchRelease(): // its etcd must first be updated within its current minor version
			return w.throughTalos(n.Runs.Talos.Minor(), n.Wants.Talos)
		}

		if n.Wants.Talos.Minor() == minor && n.Wants.Talos.Compare(newest) > 0 {
			newest = n.Wants.Talos
		}
	}

	return leg{Versions: Versions{Talos: newest}}, nil
}

// throughTalos returns the upgrade to the release of a minor version that nodes pass through on their way to the desired version.
func (w *walk) throughTalos(minor uint64, wants version.Talos) (leg, error) {
	talos, err := version.IntermediateTalos(minor, w.spec.NodeOperations.UpgradePath.TalosVersions)
	if err != nil {
		return leg{}, fmt.Errorf("%w; set one in spec.nodeOperations.upgradePath.talosVersions", err)
	}

	if err := version.CheckEtcdUpgrade(talos, wants); err != nil {
		return leg{}, fmt.Errorf("spec.nodeOperations.upgradePath.talosVersions: %w", err)
	}

	return leg{Versions: Versions{Talos: talos}}, nil
}

// oldestControlPlane returns the oldest Kubernetes version that a control-plane node runs, or zero if none is known.
func (w *walk) oldestControlPlane() version.Kubernetes {
	var oldest version.Kubernetes

	for i := range w.nodes {
		runs := w.nodes[i].Runs.Kubernetes
		older := oldest.IsZero() || runs.Compare(oldest) < 0

		if w.nodes[i].ControlPlane && !runs.IsZero() && older {
			oldest = runs
		}
	}

	return oldest
}

// kubernetesLeg returns the next Kubernetes upgrade. Workers catch up with the control plane before it begins another upgrade.
func (w *walk) kubernetesLeg() (leg, error) {
	controlPlane, err := w.controlPlaneLeg()
	if controlPlane.begun {
		return controlPlane, nil
	}

	// Workers follow a version that the API servers already run, so this upgrade counts as begun.
	catchUp := leg{Versions: Versions{Kubernetes: w.oldestControlPlane()}, begun: true}

	for i := range w.nodes {
		if _, behind := w.nodes[i].after(catchUp); behind {
			return catchUp, nil
		}
	}

	return controlPlane, err
}

// controlPlaneLeg returns the control plane's next Kubernetes upgrade, by at most one minor version. It may have begun.
func (w *walk) controlPlaneLeg() (leg, error) {
	reached := w.oldestControlPlane()

	target, err := version.ParseKubernetes(w.spec.Version)
	if err != nil || reached.IsZero() || target.Compare(reached) <= 0 {
		return leg{}, err
	}

	if minor := reached.Minor() + 1; minor < target.Minor() {
		target, err = version.IntermediateKubernetes(minor, w.spec.NodeOperations.UpgradePath.KubernetesVersions)
		if err != nil {
			return leg{}, fmt.Errorf("%w; set one in spec.nodeOperations.upgradePath.kubernetesVersions", err)
		}
	}

	l := leg{Versions: Versions{Kubernetes: target}}

	for i := range w.nodes {
		entering := w.nodes[i].NewestComponent
		l.begun = l.begun || (entering.Compare(reached) > 0 && entering.Minor() >= target.Minor())
	}

	return l, nil
}

// checked returns the leg if it keeps every node inside Talos' support matrix and the version skew policy, and
// otherwise an error. It takes the results of talosLeg or kubernetesLeg, and passes their error on.
func (w *walk) checked(l leg, err error) (leg, error) {
	if err != nil || !l.exists() {
		return leg{}, err
	}

	upgradesAPIServers := l.Kubernetes.Compare(w.oldestControlPlane()) > 0

	for i := range w.nodes {
		n := &w.nodes[i]
		next, changes := n.after(l)

		if next.Kubernetes.IsZero() {
			continue
		}

		if changes && !next.Talos.IsZero() {
			err = version.CheckKubernetes(next.Talos, next.Kubernetes)
		}

		if upgradesAPIServers && next.Kubernetes.Minor() < l.Kubernetes.Minor() {
			err = cmp.Or(err, version.CheckSkew(l.Kubernetes, next.Kubernetes))
		}

		if err != nil {
			return leg{}, fmt.Errorf("a hop would leave %s on unsupported versions (%w); change the Talos or Kubernetes version that you specify for it", n.Name, err)
		}
	}

	return l, nil
}

// checkNoNodeLeftBehind returns an error for a worker that specifies a newer Kubernetes version than the control plane.
// The result is valid only when no upgrade remains, because it reports any node that still needs one.
func (w *walk) checkNoNodeLeftBehind() error {
	for i := range w.nodes {
		if n := &w.nodes[i]; n.needsKubernetes() {
			return fmt.Errorf("%s: Kubernetes %s is newer than that of the control plane; raise spec.version of the TalosControlPlane", n.Name, n.Wants.Kubernetes)
		}
	}

	return nil
}
