// SPDX-License-Identifier: Apache-2.0

package longhornsim

import (
	"context"
	"slices"

	"golang.org/x/sync/errgroup"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	storagev1 "k8s.io/api/storage/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	lh "github.com/maesh-dev/ichor/test/sim/longhornsim/api/v1beta2"
	"github.com/maesh-dev/ichor/test/sim/longhornsim/model"
)

// csiDriver is the name of Longhorn's CSI driver.
const csiDriver = "driver.longhorn.io"

// objects holds the lists of all objects that the Sim reads.
type objects struct {
	backingImages lh.BackingImageList
	engines       lh.EngineList
	managers      lh.InstanceManagerList
	nodes         lh.NodeList
	replicas      lh.ReplicaList
	settings      lh.SettingList
	shareManagers lh.ShareManagerList
	volumes       lh.VolumeList
	attachments   lh.VolumeAttachmentList

	kubeNodes       corev1.NodeList
	pods            corev1.PodList
	budgets         policyv1.PodDisruptionBudgetList
	kubeVolumes     corev1.PersistentVolumeList
	kubeAttachments storagev1.VolumeAttachmentList
}

// read fetches all lists concurrently. Each consistent list waits up to 100 ms for the API server's cache, so
// sequential reads would be much slower.
func (s *Sim) read(ctx context.Context) (*objects, error) {
	o := &objects{}
	group, ctx := errgroup.WithContext(ctx)

	s.readOwn(ctx, group, o)
	s.list(ctx, group, &o.kubeNodes, client.MatchingLabels(s.options.NodeLabels))
	s.list(ctx, group, &o.pods)
	s.list(ctx, group, &o.budgets, client.InNamespace(s.options.Namespace), client.HasLabels{model.LabelManagedBy})
	s.list(ctx, group, &o.kubeVolumes)
	s.list(ctx, group, &o.kubeAttachments)

	if err := group.Wait(); err != nil {
		return nil, err
	}

	o.kubeVolumes.Items = slices.DeleteFunc(o.kubeVolumes.Items, func(pv corev1.PersistentVolume) bool { return pv.Spec.CSI == nil || pv.Spec.CSI.Driver != csiDriver })

	return o, nil
}

// readOwn starts reading the lists of Longhorn's own kinds.
func (s *Sim) readOwn(ctx context.Context, group *errgroup.Group, o *objects) {
	for _, list := range []client.ObjectList{
		&o.backingImages, &o.engines, &o.managers, &o.nodes, &o.replicas, &o.settings,
		&o.shareManagers, &o.volumes, &o.attachments,
	} {
		s.list(ctx, group, list, client.InNamespace(s.options.Namespace))
	}
}

func (s *Sim) list(ctx context.Context, group *errgroup.Group, into client.ObjectList, options ...client.ListOption) {
	group.Go(func() error { return s.client.List(ctx, into, options...) })
}

// state builds the model's State from the objects that were read from the API server.
func (s *Sim) state(o *objects) *model.State {
	state := model.NewState(s.options.Namespace, s.reality, s.options.Clock.Now())

	index(state.BackingImages, o.backingImages.Items)
	index(state.Engines, o.engines.Items)
	index(state.InstanceManagers, o.managers.Items)
	index(state.Nodes, o.nodes.Items)
	index(state.Replicas, o.replicas.Items)
	index(state.ShareManagers, o.shareManagers.Items)
	index(state.Volumes, o.volumes.Items)
	index(state.VolumeAttachments, o.attachments.Items)
	index(state.KubeNodes, o.kubeNodes.Items)
	index(state.Budgets, o.budgets.Items)

	for i := range o.pods.Items {
		pod := &o.pods.Items[i]
		if own := pod.Labels[model.LabelComponent] != "" || model.IsManagerPod(pod); own && pod.Namespace == s.options.Namespace {
			state.Pods[pod.Name] = pod.DeepCopy() // the simulated kubelet reads and modifies the originals
		}
	}

	for _, setting := range o.settings.Items {
		state.Settings[setting.Name] = setting.Value
	}

	state.Claims = claims(o)

	return state
}

// ownState returns the state of Longhorn's own objects.
func (s *Sim) ownState(ctx context.Context) (*model.State, error) {
	o := &objects{}
	group, ctx := errgroup.WithContext(ctx)
	s.readOwn(ctx, group, o)

	if err := group.Wait(); err != nil {
		return nil, err
	}

	return s.state(o), nil
}

func index[T any, P interface {
	*T
	client.Object
}](into map[string]P, items []T) {
	for i := range items {
		object := P(&items[i])
		into[object.GetName()] = object
	}
}

// claims determines which PersistentVolumeClaims use the volumes.
func claims(o *objects) map[string]lh.KubernetesStatus {
	claims := map[string]lh.KubernetesStatus{}

	for _, pv := range o.kubeVolumes.Items {
		if ref := pv.Spec.ClaimRef; ref != nil {
			claims[pv.Spec.CSI.VolumeHandle] = lh.KubernetesStatus{Namespace: ref.Namespace, PVCName: ref.Name}
		}
	}

	return claims
}

// uses reports whether a pod that has not terminated references a claim.
func uses(pod *corev1.Pod, claim string) bool {
	if pod.Status.Phase == corev1.PodSucceeded || pod.Status.Phase == corev1.PodFailed {
		return false
	}

	return slices.ContainsFunc(pod.Spec.Volumes, func(v corev1.Volume) bool {
		return v.PersistentVolumeClaim != nil && v.PersistentVolumeClaim.ClaimName == claim
	})
}
