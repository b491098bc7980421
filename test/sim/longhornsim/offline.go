// SPDX-License-Identifier: Apache-2.0

package longhornsim

import (
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/apiutil"

	lh "github.com/maesh-dev/ichor/test/sim/longhornsim/api/v1beta2"
	"github.com/maesh-dev/ichor/test/sim/longhornsim/model"
)

// Offline returns a settled model without an API server. Each node has one disk of 100 GiB.
func Offline(nodes []string, volumes ...*VolumeBuilder) (*model.State, error) {
	reality := model.NewReality(model.Pace{RebuildBytes: defaultRebuildRate},
		func(string, string) (string, int64, bool) { return "", defaultDiskSize, true })
	state := model.NewState(DefaultNamespace, reality, time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC))

	for _, name := range nodes {
		state.KubeNodes[name] = &corev1.Node{
			ObjectMeta: metav1.ObjectMeta{Name: name},
			Status:     corev1.NodeStatus{Conditions: []corev1.NodeCondition{{Type: corev1.NodeReady, Status: corev1.ConditionTrue}}},
		}
	}

	state.Settle()

	return state, AddVolumes(state, volumes...)
}

// AddVolumes adds volumes to a model without an API server, and settles it.
func AddVolumes(state *model.State, volumes ...*VolumeBuilder) error {
	for _, b := range volumes {
		if err := state.AddVolume(b.spec); err != nil {
			return err
		}

		state.Claims[b.spec.Name] = lh.KubernetesStatus{Namespace: b.claim.namespace, PVCName: b.claim.name}
	}

	if !state.Settle() {
		return errors.New("longhornsim: the model does not settle")
	}

	return nil
}

// Dump returns the Nodes, Longhorn objects and pods of a model in the format of kubectl get -o json.
func Dump(state *model.State) ([]byte, error) {
	state = state.Clone()

	settings := map[string]*lh.Setting{}
	for name, value := range state.Settings {
		settings[name] = &lh.Setting{ObjectMeta: metav1.ObjectMeta{Name: name, Namespace: state.Namespace}, Value: value}
	}

	items := slices.Concat(byName(state.KubeNodes), byName(state.Nodes), byName(state.Volumes), byName(state.Replicas), byName(state.Engines),
		byName(state.InstanceManagers), byName(state.BackingImages), byName(state.Shards), byName(state.ShardGroups),
		byName(state.ShareManagers), byName(state.VolumeAttachments), byName(settings), byName(state.Pods))

	for _, item := range items {
		gvk, err := apiutil.GVKForObject(item, scheme())
		if err != nil {
			return nil, err
		}

		item.GetObjectKind().SetGroupVersionKind(gvk)
	}

	return json.Marshal(map[string]any{"apiVersion": "v1", "kind": "List", "items": items})
}

func byName[T client.Object](all map[string]T) []client.Object {
	objects := make([]client.Object, 0, len(all))
	for _, name := range slices.Sorted(maps.Keys(all)) {
		objects = append(objects, all[name])
	}

	return objects
}
