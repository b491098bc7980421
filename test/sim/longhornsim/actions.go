// SPDX-License-Identifier: Apache-2.0

package longhornsim

import (
	"context"
	"fmt"
	"path"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	lh "github.com/maesh-dev/ichor/test/sim/longhornsim/api/v1beta2"
	"github.com/maesh-dev/ichor/test/sim/longhornsim/model"
)

// SetFaults changes the injected faults: s.SetFaults(ctx, func(f *model.Faults) { f.RebuildStalls["data"] = true }).
func (s *Sim) SetFaults(ctx context.Context, change func(*model.Faults)) error {
	return s.act(ctx, func() { change(&s.reality.Faults) })
}

// act runs a function that changes simulated hardware, such as a disk or a machine's power, and then reconciles so that Longhorn's objects
// reflect the change.
func (s *Sim) act(ctx context.Context, act func()) error {
	s.mu.Lock()
	act()
	s.mu.Unlock()

	return s.Settle(ctx)
}

// PowerOff stops a node's machine and everything on it. The Kubernetes Node is updated separately; see SetReady.
func (s *Sim) PowerOff(ctx context.Context, node string) error {
	return s.act(ctx, func() { s.reality.Power(node, false) })
}

// PowerOn starts a node's machine again.
func (s *Sim) PowerOn(ctx context.Context, node string) error {
	return s.act(ctx, func() { s.reality.Power(node, true) })
}

// CrashInstanceManager kills a node's instance manager with all its engines and replicas. Its pod fails.
func (s *Sim) CrashInstanceManager(ctx context.Context, node string, engine lh.DataEngine) error {
	pod := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: s.options.Namespace, Name: model.InstanceManagerName(node, engine)}}
	if err := s.user.Get(ctx, client.ObjectKeyFromObject(pod), pod); err != nil {
		return err
	}

	pod.Status.Phase = corev1.PodFailed
	if err := s.user.Status().Update(ctx, pod); err != nil {
		return err
	}

	return s.Settle(ctx)
}

// FailReplica kills the process of a volume's replica on a node.
func (s *Sim) FailReplica(ctx context.Context, volume, node string) error {
	return s.change(ctx, func(state *model.State) error {
		for name, r := range state.Replicas {
			if r.Spec.VolumeName == volume && r.Spec.NodeID == node {
				s.reality.Kill(name)

				return nil
			}
		}

		return fmt.Errorf("volume %s has no replica on node %s", volume, node)
	})
}

// FillDisk sets how many bytes non-Longhorn data occupies on a node's disk.
func (s *Sim) FillDisk(ctx context.Context, node, at string, bytes int64) error {
	return s.act(ctx, func() { s.reality.Fill(node, at, bytes) })
}

// WipeDisk erases a disk, as a reinstall does. It gets a new UUID, and its replicas are lost.
func (s *Sim) WipeDisk(ctx context.Context, node, at string) error {
	return s.act(ctx, func() { s.reality.Wipe(node, at) })
}

// PullDisk removes a disk until PutDisk is called.
func (s *Sim) PullDisk(ctx context.Context, node, at string) error {
	return s.act(ctx, func() { s.reality.Pull(node, at, true) })
}

// PutDisk reinserts a disk that PullDisk removed.
func (s *Sim) PutDisk(ctx context.Context, node, at string) error {
	return s.act(ctx, func() { s.reality.Pull(node, at, false) })
}

// SetDisk sets the size of the disk at a path on a node. Zero means no disk.
func (s *Sim) SetDisk(node, at string, size int64) {
	s.sizes.Store(node+":"+path.Clean(at), size)
}

// SetWebhookDown makes the webhook drop every connection, as during a rollout of longhorn-manager.
func (s *Sim) SetWebhookDown(down bool) {
	s.hook.mu.Lock()
	defer s.hook.mu.Unlock()

	s.hook.down = down
}

// RefuseAsSyncing makes the webhook reject the given number of updates to Longhorn nodes, with Longhorn's retryable error that the node's
// disks are still syncing.
func (s *Sim) RefuseAsSyncing(times int) {
	s.hook.mu.Lock()
	defer s.hook.mu.Unlock()

	s.hook.syncing = times
}

// SetSetting changes one of Longhorn's settings, as a user does.
func (s *Sim) SetSetting(ctx context.Context, name, value string) error {
	setting := &lh.Setting{ObjectMeta: metav1.ObjectMeta{Namespace: s.options.Namespace, Name: name}}
	if err := s.user.Get(ctx, client.ObjectKeyFromObject(setting), setting); err != nil {
		return err
	}

	setting.Value = value
	if err := s.user.Update(ctx, setting); err != nil {
		return err
	}

	return s.Settle(ctx)
}

// PatchNode changes the spec of a Longhorn node, as a user does.
func (s *Sim) PatchNode(ctx context.Context, node string, change func(*lh.NodeSpec)) error {
	n := &lh.Node{ObjectMeta: metav1.ObjectMeta{Namespace: s.options.Namespace, Name: node}}
	if err := s.user.Get(ctx, client.ObjectKeyFromObject(n), n); err != nil {
		return err
	}

	patch := client.MergeFromWithOptions(n.DeepCopy(), client.MergeFromWithOptimisticLock{})
	change(&n.Spec)

	if err := s.user.Patch(ctx, n, patch); err != nil {
		return err
	}

	return s.Settle(ctx)
}

// EvictNode disables scheduling on a node and requests eviction, as Longhorn's documentation describes.
func (s *Sim) EvictNode(ctx context.Context, node string) error {
	return s.PatchNode(ctx, node, func(spec *lh.NodeSpec) { spec.AllowScheduling, spec.EvictionRequested = false, true })
}

// Cordon marks a Kubernetes Node as unschedulable, or as schedulable.
func (s *Sim) Cordon(ctx context.Context, node string, unschedulable bool) error {
	return s.patchKubeNode(ctx, node, func(kube *corev1.Node) { kube.Spec.Unschedulable = unschedulable })
}

func (s *Sim) patchKubeNode(ctx context.Context, node string, change func(*corev1.Node)) error {
	kube := &corev1.Node{}
	if err := s.user.Get(ctx, client.ObjectKey{Name: node}, kube); err != nil {
		return err
	}

	patch := client.MergeFrom(kube.DeepCopy())
	change(kube)

	if err := s.user.Patch(ctx, kube, patch); err != nil {
		return err
	}

	return s.Settle(ctx)
}

// SetReady sets a Kubernetes Node's Ready condition, for tests without a kubelet. Unknown means that the node is down; False means that it
// runs but is unhealthy.
func (s *Sim) SetReady(ctx context.Context, node string, ready corev1.ConditionStatus) error {
	kube := &corev1.Node{}
	if err := s.user.Get(ctx, client.ObjectKey{Name: node}, kube); err != nil {
		return err
	}

	patch := client.MergeFrom(kube.DeepCopy())
	for i := range kube.Status.Conditions {
		if kube.Status.Conditions[i].Type == corev1.NodeReady {
			kube.Status.Conditions[i].Status = ready
			kube.Status.Conditions[i].LastTransitionTime = metav1.Now()
		}
	}

	if err := s.user.Status().Patch(ctx, kube, patch); err != nil {
		return err
	}

	return s.Settle(ctx)
}

// Reboot gives a Kubernetes Node a new boot ID, for tests without a kubelet. Its processes end.
func (s *Sim) Reboot(ctx context.Context, node string) error {
	kube := &corev1.Node{}
	if err := s.user.Get(ctx, client.ObjectKey{Name: node}, kube); err != nil {
		return err
	}

	patch := client.MergeFrom(kube.DeepCopy())
	kube.Status.NodeInfo.BootID += "+"

	if err := s.user.Status().Patch(ctx, kube, patch); err != nil {
		return err
	}

	return s.Settle(ctx)
}

// DeleteKubeNode deletes a Kubernetes Node, as Cluster API does once its machine is gone.
func (s *Sim) DeleteKubeNode(ctx context.Context, node string) error {
	if err := s.user.Delete(ctx, &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: node}}); err != nil {
		return err
	}

	return s.Settle(ctx)
}

// EvictPod evicts a pod through the eviction API, as a drain does, subject to disruption budgets.
func (s *Sim) EvictPod(ctx context.Context, namespace, name string) error {
	pod := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: name}}
	if err := s.user.SubResource("eviction").Create(ctx, pod, &policyv1.Eviction{}); err != nil {
		return err
	}

	return s.Settle(ctx)
}

// UpgradeLonghorn simulates a Longhorn upgrade, after which the running engines and replicas stay in the instance managers of the previous
// release.
func (s *Sim) UpgradeLonghorn(ctx context.Context) error {
	return s.change(ctx, func(state *model.State) error {
		state.UpgradeLonghorn()

		return nil
	})
}
