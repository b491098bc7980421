// SPDX-License-Identifier: Apache-2.0

package longhornapi_test

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"

	"github.com/maesh-dev/ichor/internal/core/storage"
	"github.com/maesh-dev/ichor/internal/core/storage/longhorn"
	"github.com/maesh-dev/ichor/test/sim/longhornsim"
	lh "github.com/maesh-dev/ichor/test/sim/longhornsim/api/v1beta2"
	"github.com/maesh-dev/ichor/test/sim/longhornsim/model"
)

func byName[T any](objects map[string]T) []T {
	list := make([]T, 0, len(objects))
	for _, name := range slices.Sorted(maps.Keys(objects)) {
		list = append(list, objects[name])
	}

	return list
}

// liveState converts a model without the completeness checks of a dump.
func liveState(g Gomega, s *model.State) *longhorn.State {
	var settings []map[string]any
	for name, value := range s.Settings {
		settings = append(settings, map[string]any{"metadata": map[string]string{"name": name}, "value": value})
	}

	data, err := json.Marshal(map[string]any{
		"Namespace": s.Namespace, "ReadAt": s.Now, "Settings": settings,
		"KubernetesNodes": byName(s.KubeNodes), "Nodes": byName(s.Nodes), "Volumes": byName(s.Volumes), "Replicas": byName(s.Replicas),
		"Engines": byName(s.Engines), "Attachments": byName(s.VolumeAttachments), "InstanceManagers": byName(s.InstanceManagers),
		"InstanceManagerPods": slices.DeleteFunc(byName(s.Pods), func(pod *corev1.Pod) bool { return pod.Labels[model.LabelComponent] != "instance-manager" }),
		"ManagerPods":         slices.DeleteFunc(byName(s.Pods), func(pod *corev1.Pod) bool { return !model.IsManagerPod(pod) }),
	})
	g.Expect(err).NotTo(HaveOccurred())

	var objects longhorn.Objects

	g.Expect(json.Unmarshal(data, &objects)).To(Succeed())

	return longhorn.NewState(&objects)
}

// Node a is to be deleted from a simulated Longhorn cluster with nodes a, b and c. Each case gives a volume with the
// nodes of its replicas, a change to the cluster, whether the strategy is WaitHealthy instead of the default, and a
// pattern for the decision. "skip" is whether the drain leaves Longhorn's instance managers running.
func TestEvictionObstaclesAreFoundInSimulatedStates(t *testing.T) {
	on := func(nodes ...string) *longhornsim.VolumeBuilder { return longhornsim.NewVolume("data").On(nodes...) }
	unchanged := func(*model.State) {}
	missingNode := func(s *model.State) { delete(s.KubeNodes, "c") }
	drainedOwner := func(s *model.State) {
		s.Volumes["data"].Status.OwnerID = "c"
		delete(s.InstanceManagers, model.InstanceManagerName("c", lh.DataEngineV1))
	}
	noLocalDisk := func(s *model.State) {
		s.Nodes["c"].Spec.AllowScheduling = false
		s.Volumes["data"].Spec.DataLocality = lh.DataLocalityBestEffort
		s.Settle()
	}
	evicted := func(s *model.State) {
		s.Nodes["a"].Spec.AllowScheduling = false
		s.Nodes["a"].Spec.EvictionRequested = true
		s.Settle()
		s.Now = s.Now.Add(time.Hour)
		s.Settle()
	}

	for name, test := range map[string]struct {
		volume      *longhornsim.VolumeBuilder
		change      func(*model.State)
		waitHealthy bool
		want        string
	}{
		"detached, owner drained":      {on("a"), drainedOwner, false, "^Wait .*uncordon node c"},
		"attached, owner drained":      {on("a").AttachedTo("b"), drainedOwner, false, "^Evict"},
		"unscheduled local replica":    {on("a").AttachedTo("c"), noLocalDisk, false, "^Wait .*set dataLocality to disabled"},
		"never attached":               {on("a").NeverUsed(), unchanged, false, "^Evict"},
		"never attached, evicted":      {on("a").NeverUsed(), evicted, false, "^AllowDrain .*node a$"},
		"never attached, cannot start": {on("a", "c").NeverUsed(), missingNode, false, "^AllowDrain skip=false .*never attached"},
		"never attached, WaitHealthy":  {on("a").NeverUsed(), unchanged, true, "^AllowDrain .*never attached"},
		"replica on a missing Node":    {on("a", "b", "c"), missingNode, true, "^AllowDrain skip=true"},
		"failed on a missing Node":     {on("a", "b", "c").FailedOn("c"), missingNode, true, "^AllowDrain skip=false"},
	} {
		t.Run(name, func(t *testing.T) {
			g := NewWithT(t)
			s, err := longhornsim.Offline([]string{"a", "b", "c"}, test.volume)
			g.Expect(err).NotTo(HaveOccurred())
			test.change(s)

			request := storage.Request{Node: "a", Policy: storage.PolicyOf(nil)}
			if test.waitHealthy {
				request.Policy.Delete.Strategy = "WaitHealthy"
			}

			decision := liveState(g, s).Cluster().PlanDeletions([]storage.Deletion{{Machine: "a", Request: request}}, nil)[0]
			g.Expect(fmt.Sprintf("%s skip=%t %s", decision.Action, decision.SkipInstanceManagers, decision.Message)).To(MatchRegexp(test.want))
		})
	}
}
