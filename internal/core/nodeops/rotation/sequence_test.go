// SPDX-License-Identifier: Apache-2.0

package rotation_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/rotation"
	"github.com/maesh-dev/ichor/internal/core/nodeops/schedule"
	"github.com/maesh-dev/ichor/internal/core/secrets"
	"github.com/maesh-dev/ichor/test/framework/nodeopstest"
)

// caPair is the issuing and the accepted CA of a config, a client or a node's API.
type caPair struct{ issuing, accepted string }

func (p caPair) trusts(ca string) bool { return ca == p.issuing || ca == p.accepted }

func caPairOf(secret *corev1.Secret) caPair {
	bundle, rotation := nodeopstest.OpenBundle(secret)

	pair := caPair{issuing: secrets.Fingerprints(bundle.Certs.OS.Crt)[0]}
	if accepted := secrets.Fingerprints(rotation.Accepted); len(accepted) > 0 {
		pair.accepted = accepted[0]
	}

	return pair
}

// caNode follows Talos: the API of a control-plane node has the CAs of its config, and that of a worker those of the
// trustd that it asked.
type caNode struct {
	name               string
	controlPlane, down bool

	active, persistent caPair

	// api is empty from a boot until the node has a certificate.
	api caPair
}

func (n *caNode) serves() bool { return !n.down && n.api != caPair{} }

func (n *caNode) use(config caPair) {
	n.active = config
	if n.controlPlane {
		n.api = config
	}
}

// caWorld is a cluster during rotations. The manager keeps nothing but the Secret, so each of its passes is that of a
// new process.
type caWorld struct {
	random  *rand.Rand
	request string
	nodes   []*caNode

	secret   *corev1.Secret
	rotation secrets.Rotation

	// stored is what the Secret holds now, and cached what a stale cache may still hold.
	stored, cached, talosconfig caPair
}

func newCAWorld(secret *corev1.Secret, seed uint64) *caWorld {
	pair := caPairOf(secret)
	w := &caWorld{random: rand.New(rand.NewPCG(seed, 0)), request: "1", secret: secret, stored: pair, cached: pair, talosconfig: pair}

	for i := range 5 {
		w.nodes = append(w.nodes, &caNode{name: fmt.Sprint("m", i), controlPlane: i < 3, active: pair, persistent: pair, api: pair})
	}

	return w
}

func (w *caWorld) anyNode() *caNode { return w.nodes[w.random.IntN(len(w.nodes))] }

func (w *caWorld) machineOf(n *caNode) nodeops.Machine {
	m := nodeops.Machine{Name: n.name, ControlPlane: n.controlPlane, Leased: n.active != n.persistent, Unavailable: !n.serves()}

	switch {
	case !n.serves():
		m.Assessment.Problem = nodeops.Blocked(controlplanev1.NodesUnknownReason, "the node is unreachable")
	case n.persistent == w.stored:
		m.Assessment.InSync = true
	default:
		m.Assessment.Work = nodeops.Work{Kind: nodeops.KindConfig, Signature: "cas", Impact: nodeops.ImpactLight, Purpose: nodeops.PurposeRotateCA}
	}

	return m
}

func (w *caWorld) trust() map[string]rotation.Trust {
	all := map[string]rotation.Trust{}
	for _, n := range w.nodes {
		all[n.name] = rotation.Trust{Issuer: n.api.issuing, Accepted: []string{n.api.issuing, n.api.accepted}}
	}

	return all
}

// pass starts the granted operations in try mode, and stores the next phase if it is due.
func (w *caWorld) pass() {
	c := schedule.Input{Cluster: nodeops.Cluster{Now: nodeopstest.Now}, Checks: schedule.Checks{Safety: schedule.AssumeSafe}}
	for _, n := range w.nodes {
		c.Machines = append(c.Machines, w.machineOf(n))
	}

	for _, admission := range schedule.Admit(c) {
		if admission.Granted {
			w.nodes[slices.IndexFunc(w.nodes, func(n *caNode) bool { return n.name == admission.Machine.Name })].use(w.stored)
		}
	}

	tcp := &controlplanev1.TalosControlPlane{}
	tcp.Spec.Rotate.TalosCA = w.request
	r := &rotation.Rotation{Subjects: []secrets.Subject{secrets.TalosCA}, State: w.rotation, TalosconfigDue: w.talosconfig != w.stored, Trust: w.trust}

	if len(rotation.Candidates(&c, r, tcp)) > 0 && rotation.Decide(&c, r).Advance {
		w.secret = nodeopstest.NextCAPhase(w.secret, w.request)
		w.rotation = nodeopstest.Must(secrets.RotationOf(w.secret))
		w.cached = w.stored
		w.stored = caPairOf(w.secret)
	}
}

// doSomethingHealthy is one thing that happens in a healthy cluster.
func (w *caWorld) doSomethingHealthy() {
	n := w.anyNode()

	switch w.random.IntN(5) {
	case 0:
		w.pass()
	case 1:
		if n.serves() {
			n.persistent = n.active
		}
	case 2:
		n.down = false
		n.use(n.active)
	case 3:
		trustd := w.anyNode()
		reached := trustd.controlPlane && trustd.serves() && n.active.trusts(trustd.api.issuing)

		if reached && !n.controlPlane && !n.down {
			n.api = trustd.api
		}
	default:
		w.talosconfig, w.cached = w.stored, w.stored
	}
}

// injectFault injects one fault.
func (w *caWorld) injectFault() {
	switch n := w.anyNode(); w.random.IntN(5) {
	case 0: // The manager is away until Talos has undone every tried config.
		for _, other := range w.nodes {
			other.use(other.persistent)
		}
	case 1: // The network fails.
		n.down = true
	case 2: // The power fails.
		n.down = true
		n.active = n.persistent
		n.api = caPair{}
	case 3: // The Machine is replaced, and its bootstrap data is rendered from a stale cache.
		n.down = true
		n.active = w.cached
		n.persistent = w.cached
		n.api = caPair{}
	default: // The user requests a second rotation.
		w.request = "2"
	}
}

// lockedOut names a node that serves, and that the manager or the talosconfig Secret cannot connect to.
func (w *caWorld) lockedOut() string {
	for _, n := range w.nodes {
		for _, client := range []caPair{w.stored, w.talosconfig} {
			connects := client.trusts(n.api.issuing) && n.api.trusts(client.issuing)
			if n.serves() && !connects {
				return n.name
			}
		}
	}

	return ""
}

func (w *caWorld) finished() bool { return !w.rotation.Running() && w.rotation.Request == w.request }

// A model of a cluster rotates its Talos CA, with random faults during the first 2000 steps. Ichor must have access to
// every node after each step. In the end, every node must use the new CA, and the old one must no longer be trusted.
func TestCARotationNeverLosesAccessToANodeAndFinishes(t *testing.T) {
	const faultySteps, maxSteps = 2000, 50000

	secret := nodeopstest.NewBundleSecret()
	old := caPairOf(secret).issuing

	for seed := range uint64(100) {
		w := newCAWorld(secret, seed)

		for step := 0; !w.finished(); step++ {
			if step < faultySteps && w.random.IntN(40) == 0 {
				w.injectFault()
			} else {
				w.doSomethingHealthy()
			}

			if name := w.lockedOut(); name != "" {
				t.Fatalf("seed %d, step %d, phase %q: lost access to %s", seed, step, w.rotation.Phase, name)
			}

			if step == maxSteps {
				t.Fatalf("seed %d: still in phase %q", seed, w.rotation.Phase)
			}
		}

		for _, n := range w.nodes {
			if n.api != w.stored || n.persistent != w.stored || w.stored.trusts(old) {
				t.Fatalf("seed %d: %s does not work with the new CA alone", seed, n.name)
			}
		}
	}
}
