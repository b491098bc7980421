// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"fmt"
	"runtime"
	"time"

	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/maesh-dev/ichor/internal/core/storage"
	"github.com/maesh-dev/ichor/internal/core/storage/longhorn"
)

const (
	storageVolumes  = 10_000
	storageReplicas = 3
	verdictRounds   = 9

	maxVerdictMillis    = 100
	maxVerdictMegabytes = 200
)

// measureStorage times indexing decoded Longhorn objects and running the storage checks for a reboot and a deletion. In
// the case with 4 nodes, one node holds most volumes.
func measureStorage(context.Context, sizes) ([]result, error) {
	var results []result

	for _, nodes := range []int{4, 1000} {
		var before, after runtime.MemStats

		runtime.ReadMemStats(&before)

		objects := storageObjects(nodes)
		took := make([]time.Duration, verdictRounds)
		request := storage.Request{Node: storageNode(0), Policy: storage.PolicyOf(nil)}

		for round := range took {
			begin := time.Now()
			state := longhorn.NewState(objects)
			reboot := state.Reboot(request)
			deletion := state.Delete(request)
			took[round] = time.Since(begin)

			if !reboot.OK() || deletion.Eviction != storage.EvictionFeasible {
				return nil, fmt.Errorf("unexpected verdicts: %s; %s", reboot.Message(), deletion.Message())
			}

			if round == 0 {
				runtime.ReadMemStats(&after)
			}
		}

		name := fmt.Sprintf("storage verdicts, %d volumes, %d replicas, %d nodes", len(objects.Volumes), len(objects.Replicas), nodes)
		results = append(results,
			limited(name, float64(median(took))/float64(time.Millisecond), millis, maxVerdictMillis, fmt.Sprintf("index, reboot and delete; median of %d", verdictRounds)),
			limited(name+", memory", float64(after.TotalAlloc-before.TotalAlloc)/1e6, mega, maxVerdictMegabytes, "all allocations, including the decoded objects"))
	}

	return results, nil
}

func storageNode(i int) string { return fmt.Sprintf("node-%04d", i) }

func storageObjects(nodes int) *longhorn.Objects {
	o := &longhorn.Objects{
		KubernetesNodes: make([]longhorn.KubernetesNode, nodes), Nodes: make([]longhorn.Node, nodes), InstanceManagers: make([]longhorn.InstanceManager, nodes),
		Volumes: make([]longhorn.Volume, storageVolumes), Engines: make([]longhorn.Engine, storageVolumes), Replicas: make([]longhorn.Replica, storageVolumes*storageReplicas),
		ManagerPods: make([]longhorn.ManagerPod, nodes),
	}
	healthy := longhorn.Conditions{{Type: "Ready", Status: "True"}, {Type: "Schedulable", Status: "True"}}

	for i := range nodes {
		name := storageNode(i)
		node := &o.Nodes[i]
		o.KubernetesNodes[i].Name = name
		o.KubernetesNodes[i].Status.Conditions = healthy
		o.InstanceManagers[i].Spec.NodeID = name
		o.InstanceManagers[i].Status.CurrentState = "running"
		o.ManagerPods[i].Spec.NodeName = name
		o.ManagerPods[i].Status.Conditions = []longhorn.PodCondition{{Type: "Ready", Status: "True"}}
		node.Name = name
		node.Spec.AllowScheduling = true
		node.Status.Conditions = healthy
		node.Spec.Disks = map[string]longhorn.DiskSpec{"disk": {AllowScheduling: true}}
		node.Status.DiskStatus = map[string]longhorn.DiskStatus{"disk": {UUID: name, Conditions: healthy, StorageMaximum: 1 << 46, StorageAvailable: 1 << 46}}
	}

	for i := range o.Volumes {
		v := &o.Volumes[i]
		e := &o.Engines[i]
		v.Name = fmt.Sprintf("pvc-%036d", i)
		v.Spec.NumberOfReplicas = storageReplicas
		v.Spec.Size = resource.MustParse("1Gi")
		v.Status.State = "attached"
		v.Status.CurrentNodeID = storageNode(i % nodes)
		e.Spec.VolumeName = v.Name
		e.Spec.Active = true
		e.Status.CurrentState = "running"
		e.Status.ReplicaModeMap = map[string]string{}

		for j := range storageReplicas {
			r := &o.Replicas[i*storageReplicas+j]
			node := storageNode((i + j) % nodes)
			r.Name, r.Spec.VolumeName, r.Spec.NodeID, r.Spec.DiskID = fmt.Sprintf("%s-r-%d", v.Name, j), v.Name, node, node
			r.Spec.Active = true
			r.Spec.HealthyAt = "2026-01-01T00:00:00Z"
			e.Status.ReplicaModeMap[r.Name] = "RW"
		}
	}

	return o
}
