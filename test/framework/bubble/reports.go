// SPDX-License-Identifier: Apache-2.0

package bubble

import (
	"cmp"
	"fmt"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util/conditions"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/history"
	"github.com/maesh-dev/ichor/internal/core/configchange"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/secrets"
	"github.com/maesh-dev/ichor/internal/core/version"
	"github.com/maesh-dev/ichor/test/framework/invariants"
	"github.com/maesh-dev/ichor/test/framework/nodeopstest"
)

// This file has the invariants of what the manager reports.

// noticeTime bounds how long the manager may take to see a change on a node, which it polls.
const noticeTime = healthInterval + Tick

// checkPlan verifies that the plan never falsely reports that all nodes are up to date.
func (a *audit) checkPlan(machines []clusterv1.Machine) {
	plan := a.Plan()
	a.checkNoSecret("the plan", plan) // its rows are stored compressed

	mayBeStale := a.stopManager == nil || time.Since(a.lastByHand) < noticeTime
	if mayBeStale || plan.Reason != controlplanev1.PlanUpToDateReason {
		return
	}

	for _, machine := range machines {
		if !machine.DeletionTimestamp.IsZero() {
			continue
		}

		// A node that is off has no version.
		if a.Node(machine.Name).Version() != "" {
			lacks := a.lacks(&machine)
			a.Never(lacks != "", "the plan reports that all nodes are up to date, but %s lacks %s", machine.Name, lacks)
		}

		ready := conditions.Get(&machine, clusterv1.MachineNodeReadyCondition)
		notReady := ready != nil && ready.Status != metav1.ConditionTrue && time.Since(ready.LastTransitionTime.Time) > noticeTime
		a.Never(notReady && plan.Message == "All nodes are up to date", "the plan hides that %s is not ready", machine.Name)
	}
}

// lacks names what a Machine's node should have and does not, or returns the empty string.
func (a *audit) lacks(machine *clusterv1.Machine) string {
	node := a.Node(machine.Name)
	input := a.inputOf(machine)

	if target := nodeopstest.Must(machineconfig.TalosFor(input.ClusterConfig, machine.Labels)).Version; target != node.Version() {
		return "Talos " + target
	}

	input.Talos = nodeopstest.Must(version.ParseTalos(node.Version()))
	stored := string(node.Config())
	active := cmp.Or(string(node.ActiveConfig()), stored) // a booting node has none

	// Rendering at each tick would cost too much CPU time.
	state := nodeops.Digest(nodeopstest.Must(machineconfig.Fingerprint(input)), node.Version(), stored, active)
	if a.verified[machine.Name] == state {
		return ""
	}

	desired := nodeopstest.Must(configchange.Parse(nodeopstest.Must(machineconfig.Render(input)).Bytes))

	for _, config := range []string{stored, active} {
		changes := configchange.Diff(nodeopstest.Must(configchange.Parse([]byte(config))), desired, input.Talos, configchange.Node{})
		if changes = changes.Without(configchange.FieldsOf(secrets.TalosCA)).Effective(); len(changes) > 0 {
			return fmt.Sprint("the config at ", changes.Paths())
		}
	}

	a.verified[machine.Name] = state

	return ""
}

// secretsIn returns the origins of the bundle's secret values that a text contains.
var secretsIn = sync.OnceValue(func() func(string) []string {
	texts := invariants.Texts{}
	Must(texts.AddSecret(&corev1.Secret{Data: map[string][]byte{secrets.BundleKey: nodeopstest.Must(secrets.Encode(Bundle()))}}))

	return texts.Finder()
})

// checkNoSecret verifies that something that the manager publishes has no value of the secrets bundle.
func (a *audit) checkNoSecret(place string, content any) {
	origins := secretsIn()(fmt.Sprint(content))
	a.Never(len(origins) > 0, "%s has the secret values of %v", place, origins)
}

// checkWrite searches the annotations of an object, the data of a ConfigMap, and the statuses that hold the plan.
func (a *audit) checkWrite(object metav1.Object) {
	a.checkNoSecret("an annotation of "+object.GetName(), object.GetAnnotations())

	switch object := object.(type) {
	case *corev1.ConfigMap:
		a.checkNoSecret("ConfigMap "+object.Name, object.Data)
	case *controlplanev1.TalosNode:
		a.checkNoSecret("TalosNode "+object.Name, object.Status)
	case *controlplanev1.TalosControlPlane:
		a.checkNoSecret("TalosControlPlane "+object.Name, object.Status)
	}
}

// History returns the stored entries of the Cluster's history, oldest first.
func (c *Cluster) History() []controlplanev1.HistoryEntry {
	return nodeopstest.Must(history.List(c.Ctx, c.API, &clusterv1.Cluster{ObjectMeta: c.meta(ClusterName)}))
}
