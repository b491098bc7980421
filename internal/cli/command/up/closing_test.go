// SPDX-License-Identifier: Apache-2.0

package up

import (
	"fmt"
	"slices"
	"testing"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"

	"github.com/maesh-dev/ichor/internal/cli/load/inventory"
	"github.com/maesh-dev/ichor/internal/cli/load/manifest"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
)

const runningWorker = `---
{apiVersion: cluster.x-k8s.io/v1beta2, kind: Machine, metadata: {name: on-worker, namespace: ns},
 spec: {clusterName: lab, version: v1.35.4, bootstrap: {configRef: {apiGroup: bootstrap.ichor.maesh.dev, kind: TalosConfig, name: on-worker}}}}
---
{apiVersion: bootstrap.ichor.maesh.dev/v1alpha1, kind: TalosConfig, metadata: {name: on-worker, namespace: ns}, spec: {install: {disk: /dev/sda}}}
`

// After a failure, the run names the object and file that the change comes from. For a config change it is the patch
// that the node's previous config lacks, and for an upgrade it is the TalosClusterConfig.
func TestLastLinesNameTheEditedObjectAndItsFile(t *testing.T) {
	w := newWorld(t, 1, nil)
	objects := objectsOf(w, stored+runningWorker)

	for _, each := range objects {
		w.must(w.api.Create(t.Context(), each.DeepCopy()))
	}

	set := sideOf(objects).Findings.Set()
	for ref := range objects {
		each := set.Object(ref)
		each.File = "lab/" + each.Name + ".yaml"
		each.Line = 3
	}

	// Store the worker's previous config, rendered without the patch "tuning".
	delete(objects, manifest.Ref{Kind: "TalosConfigPatch", Namespace: "ns", Name: "tuning"})

	before := sideOf(objects)
	machine := slices.IndexFunc(before.Subjects, func(subject *inventory.Subject) bool { return subject.Ref.Name == "on-worker" })
	previous, err := inventory.NewRenderer(before.Findings.Set()).Render(before.Subjects[machine], false)
	w.must(err)
	w.must(w.api.Create(t.Context(), &corev1.Secret{ObjectMeta: inNamespace(nodeops.KeptSecretName("on-worker")), Data: map[string][]byte{"value": previous.Bytes}}))

	f := &follower{run: &run{reader: w.api, latest: healthy(), Options: Options{Folder: &Folder{Path: "lab", Set: set, Cluster: set.Clusters[0]}}}}
	m := &f.run.latest.machines[worker]
	m.Namespace = "ns"
	m.Annotations = map[string]string{}

	for kind, want := range map[nodeops.Kind]string{
		nodeops.KindConfig:  "TalosConfigPatch tuning (lab/tuning.yaml:3)",
		nodeops.KindUpgrade: "TalosClusterConfig lab (lab/lab.yaml:3)",
	} {
		t.Run(fmt.Sprint(kind), func(t *testing.T) {
			state := nodeops.State{Failure: nodeops.Failure{Kind: kind, Goal: "goal"}}
			state.History.Trial = nodeops.Trial{Goal: "goal", LastGoodConfig: nodeops.ConfigHash(previous.Hash)}
			w.must(state.Store(m.Annotations))

			w.Expect(f.explain(t.Context(), nil)).To(HavePrefix("The change comes from " + want + "\n"))
		})
	}
}
